package game

import (
	"testing"

	"github.com/limpet-games/limpet/rooms/roomtest"
)

func TestARunningMatchKeepsItsRules(t *testing.T) {
	defer func(r Rules) { currentRules = r }(currentRules)
	running := roomtest.New(t, RallyKind())
	ann := running.Join("ann", nil)
	ann.Input(Score{})
	currentRules.WinningScore = 20 // the next build
	running.Restart()
	for range 9 {
		ann.Input(Score{})
	}
	if g := roomtest.State[rally](running); !g.Won {
		t.Errorf("the running match is %+v", g)
	}
	if g := roomtest.State[rally](roomtest.New(t, RallyKind())); g.Rules.WinningScore != 20 {
		t.Errorf("a new match is %+v", g)
	}
}
