package poison

import (
	"testing"

	"github.com/limpet-games/limpet/rooms/internal/save/commit"
	"github.com/limpet-games/limpet/wire"
)

type nobody struct{}

func (nobody) Has(wire.MemberID) bool { return false }

func TestCallThatKeepsFailingIsSkippedUntilAnotherBuildRuns(t *testing.T) {
	l := NewList(false, nobody{}, new(commit.Log))
	back := func(occasion uint64) ID { return OfCall(Back, 1, "", occasion) }
	l.Add(l.Widened(back(1)))
	if !l.Skips(back(1)) || l.Skips(back(2)) {
		t.Fatalf("after one failure the list has %v", l.All())
	}
	wide := l.Widened(back(2))
	l.Pardon([]ID{wide, wide.FailedIn("v1")}, "v1", nil)
	if !l.Skips(back(3)) {
		t.Fatalf("after two failures the list has %v", l.All())
	}
	l.Pardon(nil, "v2", nil)
	if l.Skips(back(3)) || !l.Skips(back(1)) {
		t.Errorf("under another build the list has %v", l.All())
	}
}
