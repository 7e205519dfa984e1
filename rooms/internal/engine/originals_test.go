package engine

import (
	"bytes"
	"testing"
	"testing/synctest"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

// The original has the changes that were only in the previous process's memory.
func TestHandoverKeepsTheOriginal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := tallyKind()
		k.Durability = rooms.Checkpoint(time.Hour)
		w := newHandedOver(t, k)
		stateless := k
		stateless.New = func() rooms.Handler { return rooms.Base{} }
		n := w.next(t, true, stateless)
		if rep, _ := n.Handover.Adoption(); rep.Shared != 1 || n.Supervisor.Failures().Lost != 1 {
			t.Errorf("adoption is %+v, with failures %+v", rep, n.Supervisor.Failures())
		}
		kept, err := n.Stored.Asides(t.Context())
		if err != nil || len(kept) != 1 {
			t.Fatalf("the archives are %+v, %v", kept, err)
		}
		stored, err := n.cfg.Store.Load(t.Context(), []wire.RoomID{kept[0].As, w.p.room})
		if err != nil || bytes.Equal(stored[0].Data, stored[1].Data) || !snapshot.IsOriginal(kept[0].As) {
			t.Fatalf("%s is only a copy of the store's checkpoint, or: %v", kept[0].As, err)
		}
		a, err := LoadStored(map[string]rooms.Kind{k.Name: *w.a.kinds[k.Name]}, kept[0].As, stored[0], nil, nil)
		if err != nil {
			t.Fatal(err)
		}
		if a.Len() != 1 || a.Sequence() < 3 {
			t.Errorf("the original has %d members and ends at message %d, want 1 and all three inputs", a.Len(), a.Sequence())
		}
	})
}
