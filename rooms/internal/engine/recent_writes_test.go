package engine

import (
	"bytes"
	"testing"
	"testing/synctest"
	"time"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/rooms/internal/engine/lease"
	"github.com/limpet-games/limpet/wire"
)

// A repeated write does not replace what another host has written since.
func TestSupersededWriteIsNotRepeated(t *testing.T) {
	inRollbackWorld(t, "", func(w *rollbackWorld) {
		w.visit(w.hosts[0], "first")
		w.visit(w.hosts[1], "second")
		w.hosts[1].stop()
		w.mem.Rollback(w.mem.Snapshot())
		w.wantStored("first", "second")
	})
}

// A room that was unloaded and started again does not go back to its first time when the store loses everything.
func TestEarlierWriteIsNotRepeated(t *testing.T) {
	for _, then := range []string{"live", "unloaded"} {
		t.Run(then, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				k := tallyKind()
				k.EmptyAfter, k.Grace = time.Second, time.Second
				mem := newMemStore()
				h := start(t, mem, "a#1", k)
				unload := func(l *pipe) {
					h.gateways.linkDown(l)
					until(t, "the empty room is unloaded", func() bool { return h.table.find("tally/one") == nil })
				}
				l, p, _ := joined(t, h, "tally/one")
				p.moves(1, 1)
				p.waitAck(t, 1, 1)
				unload(l)
				activate(t, h.Host, "tally/one", wire.ModeJoin, 0)
				l = newPipe(h.Host)
				p = newPlayer(l, l.ear, "tally/one", 7, 101)
				p.attach(t, peer.WhyJoin, wire.Attach{})
				p.input(1, "second time")
				p.waitAck(t, 1, 1)
				if then == "unloaded" {
					unload(l)
				}
				synctest.Wait()
				mem.Flush()
				time.Sleep(2 * time.Second)
				if data := mem.saved("tally/one").Data; !bytes.Contains(data, []byte("second time")) {
					t.Errorf("stored %q", data)
				}
			})
		})
	}
}

// The store loses everything just before a room is unloaded, which learns of that from its last save.
func TestLastSaveThatFindsNoRoomIsRepeated(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := tallyKind()
		k.EmptyAfter, k.Grace = time.Second, time.Second
		mem := newMemStore()
		h := start(t, mem, "a#1", k)
		l, p, _ := joined(t, h, "tally/one")
		p.moves(1, 1)
		p.waitAck(t, 1, 1)
		h.gateways.linkDown(l)
		time.Sleep(1900 * time.Millisecond)
		if h.table.find("tally/one") == nil {
			t.Fatal("unloaded before its time")
		}
		mem.DropRooms()
		until(t, "the empty room is unloaded", func() bool { return h.table.find("tally/one") == nil })
		synctest.Wait()
		if r := mem.saved("tally/one"); !bytes.Contains(r.Data, []byte("move 1")) || !lease.IsReleased(r.Holder) {
			t.Errorf("stored %+v, want the state, at rest", r)
		}
	})
}

// A new lease takes over the claim of a room that is being unloaded. If that reaches the store last, the room must not
// stay claimed without an instance: retention would never remove it.
func TestLateRevalidationLeavesAnUnloadedRoomReleased(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := tallyKind()
		k.EmptyAfter, k.Grace = time.Second, time.Second
		mem := newMemStore()
		h := start(t, mem, "a#1", k)
		l, p, _ := joined(t, h, "tally/one")
		p.moves(1, 1)
		p.waitAck(t, 1, 1)
		r := h.table.find("tally/one")
		h.gateways.linkDown(l)
		time.Sleep(1900 * time.Millisecond)
		mem.DropRooms()
		time.Sleep(2 * time.Second)
		if err := h.audit.revalidate(t.Context(), []*room{r}, h.lease.Holder(), func(*room) {}); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Second)
		if holder := mem.saved("tally/one").Holder; !lease.IsReleased(holder) {
			t.Errorf("the room is held by %s", holder)
		}
	})
}
