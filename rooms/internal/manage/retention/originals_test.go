package retention

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus/testutil"

	"github.com/limpet-games/limpet/rooms/internal/engine/lease"
	"github.com/limpet-games/limpet/rooms/internal/manage/copies"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/test/support/memstore"
	"github.com/limpet-games/limpet/wire"
)

func TestOriginalsExpire(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		keep := func(room wire.RoomID) wire.RoomID {
			o := snapshot.Origin{Room: room, Expires: time.Now().Add(copies.KeptFor)}
			kept, err := memstore.KeepOriginal(t.Context(), w.store, lease.Idle, o, []byte("empty"))
			if err != nil {
				t.Fatal(err)
			}
			return kept
		}
		old, unserved := keep("forever/old"), keep("unknown/old")
		w.save("hour/my~original", lease.Idle, "empty")
		stored, _ := w.store.Load(t.Context(), []wire.RoomID{"hour/my~original"})
		archive, err := snapshot.SetAside(t.Context(), w.store, stored[0].Claim, lease.Idle, "")
		if err != nil {
			t.Fatal(err)
		}
		time.Sleep(2 * time.Hour)
		recent := keep("hour/recent")
		time.Sleep(copies.KeptFor - time.Hour)
		if err := w.sweep(t.Context()); err != nil {
			t.Fatal(err)
		}
		for id, want := range map[wire.RoomID]bool{old: false, unserved: false, recent: true, archive: true} {
			if w.has(id) != want {
				t.Errorf("the store has %s: %t, want %t", id, !want, want)
			}
		}
		if n := testutil.ToFloat64(w.originals); n != 1 {
			t.Errorf("%v originals are counted, want 1", n)
		}
	})
}
