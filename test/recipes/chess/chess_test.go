package game

import (
	"strings"
	"testing"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/roomtest"
)

func TestBoardSurvivesCrashes(t *testing.T) {
	for script, want := range map[string]string{
		"f2f3 e7e5 e1e8 e2e4 back g2g4 d8h4":      "0-1",     // with an illegal move and a takeback
		strings.Repeat("g1f3 g8f6 f3g1 f6g8 ", 4): "1/2-1/2", // by repetition
	} {
		for _, fault := range []func(*roomtest.Room){func(*roomtest.Room) {}, (*roomtest.Room).Crash, (*roomtest.Room).Restart} {
			rt := roomtest.New(t, AnalysisKind())
			ann := rt.Join("ann", nil)
			for step := range strings.FieldsSeq(script) {
				if step == "back" {
					ann.Input(TakeBack{})
				} else {
					ann.Input(ChessMove{step})
				}
				if err := ann.Failed(); (err != nil) != (step == "e1e8") {
					t.Fatalf("%s: %v", step, err)
				}
				fault(rt)
			}
			if got := roomtest.State[Analysis](rt); got.Outcome != want {
				t.Errorf("got %+v, want %s", got, want)
			}
		}
	}
}

func TestFuzz(t *testing.T) {
	roomtest.Fuzz(t, roomtest.Game{Kinds: []rooms.Kind{AnalysisKind()}, Words: []string{"e2e4", "e7e5", "g1f3", "g8f6"}})
}
