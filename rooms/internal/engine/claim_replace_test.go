package engine

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/engine/claim"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

// moveIntoOutage migrates the room while an outage begins, just before or just after the store executes the hand-off.
func (w *moving) moveIntoOutage(t *testing.T, executed bool) (endOutage func()) {
	t.Helper()
	silence := sync.OnceFunc(func() { w.a.store.fail(errDown); w.b.store.fail(errDown) })
	w.a.store.onHandOff(func(before bool) {
		if before != executed {
			silence()
		}
	})
	if w.move(t) == nil {
		t.Fatal("the migration has succeeded")
	}
	return func() { w.a.store.fail(nil); w.b.store.fail(nil) }
}

// The host's new lease and the return of the claim race when the outage ends. Its length decides which is first.
func TestOutageInAMigrationLosesNothing(t *testing.T) {
	step := 1
	if testing.Short() {
		step = 5
	}
	for _, k := range []rooms.Kind{tallyKind(), fleetingKind()} {
		for i := 0; i < 24; i += step {
			outage, executed := time.Duration(i)*337*time.Millisecond, i%4 != 0
			t.Run(fmt.Sprint(k.Name, outage, executed), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					w := newMoving(t, k)
					endOutage := w.moveIntoOutage(t, executed)
					w.p.input(4, "four")
					w.gw.wait(t, "play goes on", func(heard) bool { return slices.Contains(w.gw.messages(1), "four") })
					time.Sleep(outage)
					endOutage()
					time.Sleep(5 * time.Second)

					w.gw.forget()
					if h := w.p.attach(t, peer.WhyReattach, w.at); h.at.How != wire.HowResumed || h.at.Applied != 4 {
						t.Fatalf("got %v, %v with %d inputs applied; want resumed with 4", h, h.at.How, h.at.Applied)
					}
					if holder := w.mem.saved(w.p.room).Holder; holder != w.a.lease.Holder() {
						t.Errorf("the claim names the lease %s, and the host has %s", holder, w.a.lease.Holder())
					}
				})
			})
		}
	}
}

func TestRoomThatClosesWhileItsClaimIsUndecidedEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newMoving(t, tallyKind())
		endOutage := w.moveIntoOutage(t, true)
		w.p.input(4, "close")
		time.Sleep(5 * time.Second)
		endOutage()
		w.gw.wait(t, "the close", isGone(1, wire.CodeRoomClosed))
		if !w.mem.saved(w.p.room).Closed {
			t.Error("the store has no tombstone")
		}
	})
}

func TestRoomThatIsTakenOverWhileItsClaimIsUndecidedStops(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newMoving(t, tallyKind())
		endOutage := w.moveIntoOutage(t, true)
		time.Sleep(5 * time.Second)
		w.b.store.fail(nil)
		time.Sleep(5 * time.Second)
		activate(t, w.b.Host, w.p.room, wire.ModeJoin, w.at.Epoch)
		w.a.store.onHandOff(func(bool) { time.Sleep(500 * time.Millisecond) }) // the new lease comes first
		endOutage()
		until(t, "the first host has a new lease", w.a.lease.Granted)
		w.p.input(4, "four")
		time.Sleep(2 * time.Second)
		if slices.Contains(w.gw.messages(1), "four") {
			t.Error("the first host has played on under its new lease")
		}
		if w.a.table.find(w.p.room) != nil || w.oneCopy(t, w.a, w.b).host != w.b.Host {
			t.Error("the first host has kept the room")
		}
	})
}

func TestContestedRoomPlaysOnInAnOutage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newMoving(t, tallyKind())
		endOutage := w.moveIntoOutage(t, true)
		time.Sleep(5 * time.Second)
		w.a.store.onHandOff(func(bool) { time.Sleep(time.Second) })
		endOutage()
		until(t, "the room is paused", w.a.table.find(w.p.room).awaitsVerdict)
		w.p.input(4, "four")
		w.a.store.fail(errDown)
		time.Sleep(3 * time.Second)
		if !slices.Contains(w.gw.messages(1), "four") {
			t.Error("the room is still paused")
		}
		endOutage()
	})
}

// A room without durability never saves, so nothing else would tell it that its claim is gone.
func TestClaimIsVerifiedAfterAFailedRequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newMoving(t, fleetingKind())
		release := make(chan struct{})
		w.a.store.onHandOff(func(before bool) {
			if before {
				w.a.store.fail(errDown)
			}
		})
		if w.move(t) == nil {
			t.Fatal("the migration has succeeded")
		}
		w.a.store.onHandOff(func(bool) { <-release })
		w.mem.RollbackRooms(newMemStore().Snapshot())
		w.mem.endLease(w.a.lease.Holder())
		w.a.store.fail(nil)
		time.Sleep(1500 * time.Millisecond) // the new lease finds the claim missing, which the room ignores
		close(release)
		time.Sleep(time.Second)
		if err := w.mem.check(w.a.table.find(w.p.room).claim); err != nil {
			t.Fatalf("the room's claim: %v", err)
		}
		w.resumes(t, hostA, w.a.addr)
	})
}

func TestHandoverWaitsForANewClaim(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := &handedOver{moving: newMoving(t, fleetingKind()), path: filepath.Join(t.TempDir(), "rooms")}
		w.a.store.mu.Lock()
		w.a.store.forget = 5
		w.a.store.mu.Unlock()
		r := w.a.table.find(w.p.room)
		w.mem.RollbackRooms(newMemStore().Snapshot())
		r.post(event{kind: evReclaim})
		time.Sleep(time.Millisecond)
		if err := w.mem.check(r.claim); r.claimed.State() != claim.Replacing || !errors.Is(err, snapshot.ErrFenced) {
			t.Fatalf("the claim is %v, and the store says %v", r.claimed.State(), err)
		}
		w.leave(t)
		n := w.next(t, true, fleetingKind())
		w.resumes(t, hostA, n.addr)
	})
}

func TestStalledClaimsDoNotUseUpAHandover(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const others = 100
		k := fleetingKind()
		k.EmptyAfter = time.Hour
		w := &handedOver{moving: newMoving(t, k), path: filepath.Join(t.TempDir(), "rooms")}
		for i := range others {
			activate(t, w.a.Host, wire.Room(k.Name, fmt.Sprint(i)), wire.ModeCreate, 0)
		}
		w.a.store.mu.Lock()
		w.a.store.claims = func() { time.Sleep(12 * time.Second); w.a.store.fail(errDown) }
		w.a.store.mu.Unlock()
		w.mem.RollbackRooms(newMemStore().Snapshot())
		for _, r := range w.a.table.all() {
			r.post(event{kind: evReclaim})
		}
		time.Sleep(time.Millisecond)
		w.leave(t)
		if got, _ := w.next(t, true, k).Handover.Adoption(); got.Shared != others+1 {
			t.Errorf("adoption is %+v, want all rooms from shared memory", got)
		}
	})
}
