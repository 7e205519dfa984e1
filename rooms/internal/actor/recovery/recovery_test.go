package recovery

import (
	"testing"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/parttest"
)

func TestReplayedWorkWaitsForACheckpoint(t *testing.T) {
	b := parttest.New(t, rooms.Kind{Durability: rooms.Journal()}, rooms.Base{})
	p, next := New(b.Env, "v1"), New(b.Env, "v2")
	parttest.Copy(t, p, next)
	next.Replayed()
	if !next.HoldsWork() || next.Writer() != "v1" || next.OwnJournal() {
		t.Errorf("holds %t, after the build %q", next.HoldsWork(), next.Writer())
	}
	b.Store()
	if next.HoldsWork() {
		t.Error("the work is held after the checkpoint")
	}
}
