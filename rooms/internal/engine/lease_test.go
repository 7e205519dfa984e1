package engine

import (
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/test/support/memstore"
	"github.com/limpet-games/limpet/wire"
)

// joined is a host with one room and one player, on a pipe.
func joined(t *testing.T, h *node, room wire.RoomID) (*pipe, *player, heard) {
	t.Helper()
	activate(t, h.Host, room, wire.ModeJoinOrCreate, 0)
	l := newPipe(h.Host)
	p := newPlayer(l, l.ear, room, 7, 100)
	return l, p, p.attach(t, peer.WhyJoin, wire.Attach{})
}

// endLease ends a host's lease in the store, as another on proof would.
func (n *node) endLease() {
	n.memStore().endLease(n.lease.Holder())
}

func (n *node) memStore() *memStore { return n.store.memStore }

func TestLeaseIsKept(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := start(t, newMemStore(), "a#1", tallyKind())
		_, p, _ := joined(t, h, "tally/one")
		for i := range 20 {
			time.Sleep(333 * time.Millisecond)
			if !h.lease.Valid() {
				t.Fatalf("lease has run out at look %d", i)
			}
		}
		p.moves(1, 1)
		p.waitAck(t, 1, 1)
		if h.lease.Holder() != "a#1/1" {
			t.Errorf("holder is %s after 6 s", h.lease.Holder())
		}
	})
}

// A host that was paused past its lease is mute until the store has answered,
// and goes on when nobody took its room.
func TestWokenHostIsMuteUntilTheStoreAnswers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		mem := newMemStore()
		h := start(t, mem, "a#1", tickingKind())
		l, p, first := joined(t, h, "ticking/one")
		synctest.Wait()
		resume := h.store.hang()
		h.endLease()
		h.lease.SetValidFor(0) // its clock says that the lease is over
		synctest.Wait()
		l.forget()
		p.moves(1, 3)
		time.Sleep(700 * time.Millisecond)
		if got := l.list(); len(got) > 0 {
			t.Fatalf("heard from a host without a lease: %v", got)
		}
		resume()
		p.waitAck(t, 3, 3)
		if got := l.messages(7); !slices.Equal(got, numbered(1, 3)) {
			t.Errorf("messages: %q", got)
		}
		if h.lease.Holder() == "a#1/1" {
			t.Error("an ended lease was renewed")
		}
		// The claim is under the new lease: nobody takes the room over at once.
		var held *directory.HeldElsewhere
		other := start(t, mem, "b#1", tickingKind())
		synctest.Wait()
		if loc, err := other.Activate(t.Context(), "ticking/one", wire.ModeJoin, first.at.Epoch); !errors.As(err, &held) {
			t.Errorf("another host got the room: %+v, %v", loc, err)
		}
		for _, m := range l.list() {
			if m.epoch != 0 && m.epoch != first.at.Epoch {
				t.Errorf("epoch changed: %v", m)
			}
		}
	})
}

// The same, but another host took the room: the woken copy says nothing more.
func TestWokenHostThatLostItsRoomStops(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		mem := newMemStore()
		h := start(t, mem, "a#1", tickingKind())
		other := start(t, mem, "b#1", tickingKind())
		l, p, first := joined(t, h, "ticking/one")
		synctest.Wait()
		resume := h.store.hang()
		h.endLease()
		h.lease.SetValidFor(0)
		synctest.Wait()
		l.forget()
		loc := activate(t, other.Host, "ticking/one", wire.ModeJoin, first.at.Epoch)
		if loc.Epoch <= first.at.Epoch {
			t.Fatalf("taken over at epoch %d, was %d", loc.Epoch, first.at.Epoch)
		}
		p.moves(1, 3)
		resume()
		l.wait(t, "gone", isGone(7, wire.CodeNone))
		for _, m := range l.list() {
			if m.kind != peer.KindGone {
				t.Errorf("heard %v from a copy that was taken over", m)
			}
		}
		until(t, "copy is out", func() bool { return len(h.admin().List()) == 0 })
	})
}

// With the store unreachable rooms go on, say that durable acks pause, and
// take no new rooms.
func TestUnreachableStoreDoesNotStopRooms(t *testing.T) {
	for name, break_ := range map[string]func(*view) func(){
		"refused": func(v *view) func() { v.fail(errDown); return func() { v.fail(nil) } },
		"hanging": func(v *view) func() { return v.hang() },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				h := start(t, newMemStore(), "a#1", tickingKind())
				l, p, first := joined(t, h, "ticking/one")
				time.Sleep(2 * time.Second)
				l.forget()
				mend := break_(h.store)
				began := time.Now()
				l.wait(t, "store paused", isTold(wire.TypeStore))
				if took := time.Since(began); took > 1200*time.Millisecond {
					t.Errorf("members were told after %s", took)
				}
				time.Sleep(3 * time.Second)
				p.moves(1, 3)
				p.waitAck(t, 3, 0)
				time.Sleep(25 * time.Millisecond) // acks come with ticks: look between them
				longest, last := time.Duration(0), 0
				for range 100 {
					time.Sleep(50 * time.Millisecond)
					if n := len(l.list()); n == last {
						longest += 50 * time.Millisecond
					} else {
						last = n
					}
				}
				if longest > 100*time.Millisecond {
					t.Errorf("room was silent for %s while adrift", longest)
				}
				wantCode(t, h.Host, "ticking/two", wire.ModeCreate, wire.CodeUnavailable)
				l.forget()
				mend()
				p.waitAck(t, 3, 3)
				l.wait(t, "store runs", func(m heard) bool {
					return isTold(wire.TypeStore)(m) && m.frame[len(m.frame)-1] == 1
				})
				if got := h.admin().List(); len(got) != 1 || got[0].Epoch != first.at.Epoch {
					t.Errorf("rooms after: %+v", got)
				}
			})
		})
	}
}

// A copy whose save is fenced stops at once.
func TestFencedSaveStopsTheCopy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := start(t, newMemStore(), "a#1", tallyKind())
		l, p, _ := joined(t, h, "tally/one")
		p.moves(1, 1)
		p.waitAck(t, 1, 1)
		mem := h.memStore()
		mem.Edit("tally/one", func(r *memstore.Room) { r.Claim.Nonce, r.Claim.Epoch = r.Claim.Nonce+1, r.Claim.Epoch+5 }) // another's
		p.moves(2, 2)
		gone := l.wait(t, "gone", isGone(7, wire.CodeNone))
		p.moves(3, 3)
		synctest.Wait()
		all := l.list()
		if last := all[len(all)-1]; last.String() != gone.String() {
			t.Errorf("heard %v after the end", last)
		}
		for _, m := range all {
			if m.kind == peer.KindAcks && m.ack.Durable > 1 {
				t.Errorf("durable ack %v for what another copy never had", m)
			}
		}
		until(t, "copy is out", func() bool { return len(h.admin().List()) == 0 })
	})
}

// Members must find such a room even if the store fails right afterwards.
func TestRoomThatRestartsOnItsHostIsRegistered(t *testing.T) {
	for _, input := range []string{"panic", "after a store loss"} {
		t.Run(input, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				v, placed := newView(newMemStore()), make(chan directory.Location, 4)
				cfg := testConfig(v, "a#1", []rooms.Kind{tallyKind()})
				cfg.Placed = func(l directory.Location) { placed <- l }
				h := startWith(t, v, cfg)
				_, p, first := joined(t, h, "tally/one")
				if input != "panic" {
					h.memStore().Flush()
				}
				p.input(1, input)
				until(t, "the room is registered", func() bool { return len(placed) > 0 })
				if l := <-placed; l.Room != "tally/one" || l.Epoch <= first.at.Epoch {
					t.Errorf("registered %+v after epoch %d", l, first.at.Epoch)
				}
			})
		})
	}
}

// A store that lost its data gets the room back from memory, under the same
// incarnation.
func TestLostRoomIsGivenBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := start(t, newMemStore(), "a#1", tallyKind())
		l, p, first := joined(t, h, "tally/one")
		p.moves(1, 5)
		p.waitAck(t, 5, 5)
		h.memStore().Flush()
		p.moves(6, 6)
		l.wait(t, "gone", isGone(7, wire.CodeNone))
		loc := activate(t, h.Host, "tally/one", wire.ModeJoin, first.at.Epoch)
		if loc.Epoch <= first.at.Epoch || loc.Incarnation != first.at.Incarnation {
			t.Fatalf("given back as %+v, was %+v", loc, first.at)
		}
		a := p.attach(t, peer.WhyReattach, first.at)
		if a.at.Applied != 6 {
			t.Errorf("after the loss %+v, want 6 applied", a.at)
		}
		p.moves(7, 7)
		p.waitAck(t, 7, 7)
		mem := h.memStore()
		if r := mem.saved("tally/one"); r.Data == nil || r.Claim.Epoch != loc.Epoch {
			t.Errorf("store has %+v", r)
		}
	})
}
