package engine

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math"
	"testing"
	"testing/synctest"
	"time"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/save/recentwrites"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/test/support/memstore"
	"github.com/limpet-games/limpet/test/support/wait"
	"github.com/limpet-games/limpet/wire"
)

const ledger wire.RoomID = "tally/ledger"

// briefKind is a journaled kind whose rooms are unloaded 20 ms after their last link has broken.
func briefKind() rooms.Kind {
	k := journaled(tallyKind())
	k.EmptyAfter, k.Grace = 10*time.Millisecond, 10*time.Millisecond
	return k
}

// rollbackWorld is three hosts on one store, whose heartbeats come 100 ms apart in the order of hosts.
type rollbackWorld struct {
	*testing.T
	mem   *memStore
	hosts [3]*node
	links map[*node]*pipe
	joins int
}

// inRollbackWorld runs f in virtual time, just after a heartbeat of the last host.
func inRollbackWorld(t *testing.T, name string, f func(w *rollbackWorld)) {
	t.Run(name, func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			w := &rollbackWorld{T: t, mem: newMemStore(), links: map[*node]*pipe{}}
			for i := range w.hosts {
				time.Sleep(100 * time.Millisecond)
				w.hosts[i] = start(t, w.mem, directory.NodeID(fmt.Sprintf("h%d#1", i)), briefKind())
			}
			time.Sleep(time.Second + 10*time.Millisecond)
			f(w)
		})
	})
}

// write starts the room on a host, and has it confirm an input.
func (w *rollbackWorld) write(h *node, text string) {
	w.Helper()
	activate(w.T, h.Host, ledger, wire.ModeJoinOrCreate, 0)
	w.joins++
	l := newPipe(h.Host)
	p := newPlayer(l, l.ear, ledger, 7, wire.MemberID(100+w.joins))
	p.attach(w.T, peer.WhyJoin, wire.Attach{})
	p.input(1, text)
	if w.links[h] = l; text != "close" {
		p.waitAck(w.T, 1, 1)
	}
}

func (w *rollbackWorld) unload(h *node) {
	w.Helper()
	h.gateways.linkDown(w.links[h])
	until(w.T, "the room is unloaded", func() bool { return h.table.find(ledger) == nil })
	synctest.Wait()
}

// visit writes to the room and unloads it.
func (w *rollbackWorld) visit(h *node, text string) {
	w.Helper()
	w.write(h, text)
	w.unload(h)
}

// wantStored waits until nothing changes any more, and checks the room's checkpoint.
func (w *rollbackWorld) wantStored(texts ...string) {
	w.Helper()
	time.Sleep(6 * time.Second)
	_, state, err := snapshot.Decode(w.mem.saved(ledger).Data, "tally", 0)
	for _, text := range texts {
		if err != nil || !bytes.Contains(state, []byte(text)) {
			w.Errorf("the store lacks %q: %q, %v", text, state, err)
		}
	}
}

// rollbacks are the ways in which a store loses its writes since a snapshot.
var rollbacks = map[string]func(*memStore, *memstore.Snapshot){
	"failover": (*memStore).Rollback,
	"flush":    func(s *memStore, _ *memstore.Snapshot) { s.Flush() },
	"two failovers": func(s *memStore, to *memstore.Snapshot) {
		s.Rollback(to)
		time.Sleep(700 * time.Millisecond)
		s.Rollback(to)
	},
}

// The former host repeats its last write, before or after the next host has noticed the rollback.
func TestLatestWriteWinsAfterARollback(t *testing.T) {
	for name, lose := range rollbacks {
		for first := range 2 {
			for _, live := range []bool{true, false} {
				inRollbackWorld(t, fmt.Sprintf("%s, first %d, live %t", name, first, live), func(w *rollbackWorld) {
					former, next := w.hosts[first], w.hosts[1-first]
					w.write(former, "first")
					before := w.mem.Snapshot()
					w.unload(former)
					w.write(next, "second")
					if !live {
						w.unload(next)
					}
					lose(w.mem, before)
					w.wantStored("first", "second")
					w.visit(w.hosts[2], "third")
					w.wantStored("first", "second", "third")
				})
			}
		}
	}
}

// A host is asked for the room right after the rollback, when no host has noticed it.
func TestNoRoomStartsFromARolledBackStore(t *testing.T) {
	step := 50 * time.Millisecond
	if testing.Short() {
		step = 250 * time.Millisecond
	}
	for name, lose := range rollbacks {
		for _, age := range []time.Duration{0, 3 * time.Second} { // whether heartbeats and leases are lost too
			for phase := time.Duration(0); phase < 500*time.Millisecond; phase += step { // of the heartbeats
				inRollbackWorld(t, fmt.Sprint(name, ", ", age), func(w *rollbackWorld) {
					time.Sleep(phase)
					w.visit(w.hosts[2], "first")
					before := w.mem.Snapshot()
					time.Sleep(age)
					w.visit(w.hosts[2], "second")
					lose(w.mem, before)
					w.visit(w.hosts[0], "third")
					w.wantStored("first", "second", "third")
				})
			}
		}
	}
}

// The first host has noticed the rollback, and the last has not yet restored its room.
func TestStoredRoomIsClosedOnlyAfterItIsRestored(t *testing.T) {
	inRollbackWorld(t, "failover", func(w *rollbackWorld) {
		before := w.mem.Snapshot()
		w.visit(w.hosts[2], "first")
		time.Sleep(time.Second)
		w.mem.Rollback(before)
		until(w.T, "the rollback is noticed", func() bool {
			_, err := w.hosts[0].Health.Gate.Pass()
			return err != nil
		})
		if err := w.hosts[0].admin().CloseStoredWithoutCopy(w.Context(), because(ledger, "over")); err != nil {
			w.Fatal(err)
		}
		time.Sleep(6 * time.Second)
		if l, err := w.hosts[0].claims.LoadLatest(w.Context(), ledger); err != nil || !l.Closed {
			w.Errorf("the room has returned: %+v, %v", l.Claim, err)
		}
	})
}

// The rollback loses a live room's checkpoint but no heartbeat, and the store does not name its server.
func TestQuietRoomRepeatsItsCheckpointIfRollbacksCanGoUnnoticed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := &rollbackWorld{T: t, mem: newMemStore(), links: map[*node]*pipe{}}
		w.mem.HideServer()
		k := tallyKind()
		k.Durability = rooms.Checkpoint(100 * time.Millisecond)
		h := start(t, w.mem, "h#1", k)
		time.Sleep(time.Second + 10*time.Millisecond)
		activate(t, h.Host, ledger, wire.ModeJoinOrCreate, 0)
		before := w.mem.Snapshot()
		w.write(h, "first")
		w.mem.Rollback(before)
		w.wantStored("first")
		if !h.Health.UnchangedFor(math.MaxInt64) {
			t.Fatal("the rollback has lost a heartbeat")
		}
		last := w.mem.saved(ledger).Data
		if time.Sleep(5 * time.Second); !bytes.Equal(last, w.mem.saved(ledger).Data) {
			t.Error("the room keeps saving")
		}
	})
}

// The end of the outage lets the empty room unload, perhaps before it has learned of the rollback.
func TestRoomThatUnloadsAfterALongOutageRepeatsItsCheckpoint(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := &rollbackWorld{T: t, mem: newMemStore(), links: map[*node]*pipe{}}
		v := newView(w.mem)
		h := startWith(t, v, testConfig(v, "h#1", []rooms.Kind{tallyKind()}))
		activate(t, h.Host, ledger, wire.ModeJoinOrCreate, 0)
		before := w.mem.Snapshot()
		w.write(h, "first")
		v.fail(errors.New("connection refused"))
		time.Sleep(3 * recentwrites.Window)
		w.mem.Rollback(before)
		h.table.find(ledger).kill(errIdle)
		synctest.Wait()
		v.fail(nil)
		w.wantStored("first")
	})
}

// A repeat that no heartbeat precedes can be lost together with the checkpoint.
func TestCheckpointRepeatWaitsForAHeartbeat(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newTaskCluster(t, rooms.Checkpoint(100*time.Millisecond))
		c.store.HideServer()
		h := c.start("h#1")
		time.Sleep(time.Second + 10*time.Millisecond)
		_, p, _ := joined(t, h.node, ledger)
		h.refuse("Beat")
		before := c.store.Snapshot()
		p.input(1, "first")
		p.waitAck(t, 1, 1)
		time.Sleep(3 * time.Second)
		c.store.Rollback(before)
		h.reconnect()
		time.Sleep(3 * time.Second)
		stored, _ := c.store.Room(ledger)
		if _, state, err := snapshot.Decode(stored.Data, "tally", 0); err != nil || !bytes.Contains(state, []byte("first")) {
			t.Errorf("the store lacks a durable input: %q, %v", state, err)
		}
	})
}

// One host repeats the room's last checkpoint, and another its tombstone, in either order.
func TestStoredRoomStaysClosedAfterARollback(t *testing.T) {
	for name, lose := range rollbacks {
		for closer := range 3 {
			inRollbackWorld(t, fmt.Sprint(name, ", closed by host ", closer), func(w *rollbackWorld) {
				before := w.mem.Snapshot()
				w.visit(w.hosts[1], "first")
				if err := w.hosts[closer].admin().CloseStoredWithoutCopy(w.Context(), because(ledger, "over")); err != nil {
					w.Fatal(err)
				}
				lose(w.mem, before)
				time.Sleep(6 * time.Second)
				if l, err := w.hosts[0].claims.LoadLatest(w.Context(), ledger); err != nil || !l.Closed {
					w.Errorf("the room has returned: %+v, %v", l.Claim, err)
				}
			})
		}
	}
}

// The ticket arrives before any host has noticed the rollback, while the store lacks the tombstone of its match.
func TestRollbackDoesNotRenewATicket(t *testing.T) {
	inRollbackWorld(t, "failover", func(w *rollbackWorld) {
		before := w.mem.Snapshot()
		w.visit(w.hosts[2], "first")
		if err := w.hosts[2].admin().CloseStoredWithoutCopy(w.Context(), because(ledger, "over")); err != nil {
			w.Fatal(err)
		}
		time.Sleep(time.Second)
		w.mem.Rollback(before)
		_, err := w.hosts[0].activate(w.Context(), ledger, wire.ModeCreate, 0, &directory.Made{After: 1})
		if err == nil || wire.CodeOf(err).Code != wire.CodeEnded {
			w.Errorf("the ticket of the ended match is answered %v", err)
		}
	})
}

// The ticket arrives after its host has noticed the rollback, while the store shows the ended match as running.
func TestTicketWaitsForRecovery(t *testing.T) {
	inRollbackWorld(t, "failover", func(w *rollbackWorld) {
		w.visit(w.hosts[2], "first")
		before := w.mem.Snapshot()
		if err := w.hosts[2].admin().CloseStoredWithoutCopy(w.Context(), because(ledger, "over")); err != nil {
			w.Fatal(err)
		}
		time.Sleep(time.Second)
		w.hosts[2].store.fail(errDown)
		w.mem.Rollback(before)
		until(w.T, "the rollback is noticed", func() bool {
			_, err := w.hosts[0].Health.Gate.Pass()
			return err != nil
		})
		time.AfterFunc(100*time.Millisecond, func() { w.hosts[2].store.fail(nil) })
		_, err := w.hosts[0].activate(w.Context(), ledger, wire.ModeCreate, 0, &directory.Made{After: 1})
		if err == nil || wire.CodeOf(err).Code != wire.CodeEnded {
			w.Errorf("the ticket of the ended match is answered %v", err)
		}
	})
}

// The rollback has ended the lease of a host that lives, and that takes a second longer to reach the store.
func TestRollbackIsNoReasonForATakeover(t *testing.T) {
	inRollbackWorld(t, "", func(w *rollbackWorld) {
		w.write(w.hosts[1], "first")
		before := w.mem.Snapshot()
		time.Sleep(3 * time.Second)
		w.write(w.hosts[1], "second")
		w.hosts[1].store.fail(errDown)
		time.AfterFunc(time.Second, func() { w.hosts[1].store.fail(nil) })
		w.mem.Rollback(before)
		if loc, err := w.hosts[0].Activate(w.Context(), ledger, wire.ModeJoin, 0); err == nil {
			w.Errorf("started a second copy: %+v", loc)
		}
		w.wantStored("first", "second")
	})
}

// An outage follows the rollback, or comes before it and lasts for longer than writes are kept.
func TestRollbackAndOutage(t *testing.T) {
	for _, outageFirst := range []bool{true, false} {
		inRollbackWorld(t, fmt.Sprint("outage first ", outageFirst), func(w *rollbackWorld) {
			w.visit(w.hosts[2], "first")
			before := w.mem.Snapshot()
			w.visit(w.hosts[2], "second")
			time.Sleep(time.Second)
			w.hosts[2].store.fail(errDown)
			if !outageFirst {
				w.mem.Rollback(before)
				time.Sleep(1600 * time.Millisecond)
			}
			w.hosts[0].store.fail(errDown)
			w.hosts[1].store.fail(errDown)
			time.Sleep(3 * recentwrites.Window)
			if outageFirst {
				w.mem.Rollback(before)
			}
			w.hosts[0].store.fail(nil)
			w.hosts[1].store.fail(nil)
			time.AfterFunc(time.Second, func() { w.hosts[2].store.fail(nil) })
			until(w.T, "the host has a lease", w.hosts[0].lease.Granted)
			w.visit(w.hosts[0], "third")
			w.wantStored("first", "second", "third")
		})
	}
}

// A room is unloaded as the outage begins, and its last save times out before the failover.
func TestLastSaveThatTimesOutIsRepeated(t *testing.T) {
	inRollbackWorld(t, "failover", func(w *rollbackWorld) {
		w.visit(w.hosts[1], "first")
		before := w.mem.Snapshot()
		h := w.hosts[2]
		w.write(h, "second")
		h.store.fail(errDown)
		h.gateways.linkDown(w.links[h])
		time.Sleep(3 * h.cfg.SaveTimeout)
		if h.table.find(ledger) != nil {
			w.Fatal("the room is still loaded")
		}
		w.mem.Rollback(before)
		h.store.fail(nil)
		w.wantStored("first", "second")
	})
}

// The store loses only what came after the last heartbeat, and is the same server.
func TestRollbackThatNoHeartbeatShows(t *testing.T) {
	for name, next := range map[string]func(w *rollbackWorld, seen wire.Epoch){
		"nobody asks":     func(*rollbackWorld, wire.Epoch) {},
		"its host's turn": func(w *rollbackWorld, _ wire.Epoch) { w.visit(w.hosts[2], "third") },
		"the directory has seen it": func(w *rollbackWorld, seen wire.Epoch) {
			activate(w.T, w.hosts[0].Host, ledger, wire.ModeJoin, seen)
		},
	} {
		inRollbackWorld(t, name, func(w *rollbackWorld) {
			w.visit(w.hosts[1], "first")
			back := w.mem.image()
			w.write(w.hosts[2], "second")
			seen := w.hosts[2].table.find(ledger).claim.Epoch
			w.unload(w.hosts[2])
			back()
			next(w, seen)
			w.wantStored("first", "second")
		})
	}
}

// The store loses a room's last checkpoint just before the host releases the room.
func TestRollbackBetweenLastSaveAndRelease(t *testing.T) {
	inRollbackWorld(t, "", func(w *rollbackWorld) {
		h := w.hosts[0]
		w.write(h, "first")
		back := w.mem.image()
		h.store.onHandOff(func(before bool) {
			if before {
				back()
			}
		})
		w.unload(h)
		w.wantStored("first")
	})
}

func TestLostTombstoneAndIncarnation(t *testing.T) {
	for name, lose := range rollbacks {
		for _, again := range []bool{false, true} {
			inRollbackWorld(t, fmt.Sprint(name, ", created again ", again), func(w *rollbackWorld) {
				w.visit(w.hosts[1], "first")
				before, old := w.mem.Snapshot(), w.mem.saved(ledger).Claim.Incarnation
				w.write(w.hosts[0], "close")
				until(w.T, "the room has closed", func() bool { return w.hosts[0].table.find(ledger) == nil })
				if again {
					w.write(w.hosts[2], "second")
				}
				lose(w.mem, before)
				if !again {
					wantCode(w.T, w.hosts[1].Host, ledger, wire.ModeJoin, wire.CodeNoRoom)
					return
				}
				w.wantStored("second")
				if r := w.mem.saved(ledger); r.Closed || r.Claim.Incarnation <= old {
					w.Errorf("stored %+v after incarnation %d", r, old)
				}
			})
		}
	}
}

// A host that was cut off still has a copy when the store loses the takeover. It notices first.
func TestLostTakeover(t *testing.T) {
	for name, lose := range rollbacks {
		inRollbackWorld(t, name, func(w *rollbackWorld) {
			stale, live := w.hosts[0], w.hosts[1]
			w.write(stale, "first")
			before := w.mem.Snapshot()
			stale.store.fail(errDown)
			time.Sleep(3 * time.Second)
			w.write(live, "second")
			live.store.fail(errDown)
			stale.store.fail(nil)
			lose(w.mem, before)
			time.Sleep(time.Second)
			live.store.fail(nil)
			w.wantStored("first", "second")
			if r := stale.table.find(ledger); r != nil && w.mem.check(r.claim) == nil {
				w.Error("the superseded copy holds the room")
			}
		})
	}
}

// The store loses a migration, and names the source, whose lease runs.
func TestLostMigration(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newMoving(t, journaled(tallyKind()))
		back := w.mem.image()
		if err := w.move(t); err != nil {
			t.Fatal(err)
		}
		w.resumes(t, hostB, w.b.addr)
		moved := w.oneCopy(t, w.a, w.b).claim.Epoch
		back()
		w.p.input(5, "five")
		until(t, "the target has the claim again, or has no copy", func() bool {
			r := w.b.table.find(w.p.room)
			return r == nil || r.claim.Epoch > moved
		})
		if w.b.table.find(w.p.room) == nil {
			t.Fatal("the live copy has ended")
		}
	})
}

// A process that has restarted in place continues its count of heartbeats. Otherwise they would show no rollback.
func TestHeartbeatsContinueAfterARestartInPlace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		mem := newMemStore()
		answer(mem.Beat(context.Background(), "a#1", 1000))
		h := start(t, mem, "a#1", tallyKind())
		back := mem.image()
		time.Sleep(2 * time.Second)
		back()
		time.Sleep(time.Second)
		if h.Health.StableFor(time.Minute) {
			t.Error("the rollback was not noticed")
		}
	})
}

// The response to the claim that restores a room is lost, and the host's lease ends before a retry gets one. The check of
// the old claim then finds a newer one, which is the room's own.
func TestRestoredClaimDoesNotFenceItsOwnRoom(t *testing.T) {
	inRollbackWorld(t, "", func(w *rollbackWorld) {
		h := w.hosts[1]
		w.visit(h, "first")
		before := w.mem.Snapshot()
		w.write(h, "second")
		lost := w.mem.saved(ledger).Claim.Epoch
		loseClaimResponses := func(n int) {
			h.store.mu.Lock()
			defer h.store.mu.Unlock()
			h.store.forget = n
		}
		loseClaimResponses(1000)
		w.mem.Rollback(before)
		wait.Until(w, "the claim is restored", func() bool { return w.mem.saved(ledger).Claim.Epoch > lost })
		w.mem.endLease(h.lease.Holder())
		time.Sleep(2 * time.Second)
		loseClaimResponses(0)
		w.wantStored("first", "second")
	})
}
