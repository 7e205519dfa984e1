package engine

import (
	"context"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/limpet-games/limpet/rooms/internal/engine/lossguard"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

func wantHeld(t *testing.T, h *Host, held bool) {
	t.Helper()
	_, err := h.Activate(t.Context(), "tally/cold", wire.ModeJoinOrCreate, 0)
	if (h.Health.Loss.Check() != nil) != held || (err != nil) != held || held && wire.CodeOf(err).Code != wire.CodeRoomBroken {
		t.Errorf("the activation ends with %v, and the loss is %v; want held: %t", err, h.Health.Loss.Check(), held)
	}
}

func TestLossOfTheStoreOutlastsItsHosts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		mem := newMemStore()
		first := start(t, mem, "a#1", tallyKind())
		time.Sleep(time.Second)
		mem.Flush()
		time.Sleep(3 * time.Second)
		wantHeld(t, first.Host, true)
		first.stop()

		second, third := start(t, mem, "b#1", tallyKind()), start(t, mem, "c#1", tallyKind())
		wantHeld(t, second.Host, true)
		if err := third.Health.Loss.Accept(t.Context()); err != nil {
			t.Fatal(err)
		}
		time.Sleep(2 * lossguard.Interval)
		wantHeld(t, second.Host, false)
	})
}

func TestLossOfADisposableStoreHoldsNothingUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		mem := newMemStore()
		h := startLinkedWith(t, mem, "a#0000000000000001", func(c *Config) { c.Disposable = true }, tallyKind())
		time.Sleep(time.Second)
		mem.Flush()
		time.Sleep(3 * time.Second)
		wantHeld(t, h.Host, false)
	})
}

type emptyRedis struct{ snapshot.Store }

func (emptyRedis) Imported(context.Context) (bool, error) { return false, nil }

// The host stops during the outage from which the store returns empty.
func TestHandoverFileRevealsALoss(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := leaveWithoutStore(t, tallyKind(), filepath.Join(t.TempDir(), "rooms"))
		w.mem.Flush()
		h := startLinkedWith(t, w.mem, "a#0000000000000009", func(c *Config) { c.Shared, c.Store = w.path, emptyRedis{c.Store} }, tallyKind())
		until(t, "the adoption ends", func() bool { return isDone(h.Handover.adoption.done) })
		wantHeld(t, h.Host, true)
	})
}
