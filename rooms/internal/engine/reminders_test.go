package engine

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/engine/lossguard"
	"github.com/limpet-games/limpet/rooms/internal/save"
	"github.com/limpet-games/limpet/test/support/memstore"
	"github.com/limpet-games/limpet/wire"
)

// taskCluster is a store, a service, and hosts of a kind that reports to it.
type taskCluster struct {
	t       *testing.T
	store   *memstore.Store
	service *backend
	kind    rooms.Kind
}

// taskHost is a host whose calls of the store a test can intercept.
type taskHost struct {
	*node
	registry *prometheus.Registry
	around   atomic.Pointer[func(op string, do func()) error]
}

func (h *taskHost) intercept(f func(op string, do func()) error) { h.around.Store(&f) }

// refuse has the calls fail that are named, or all if none is.
func (h *taskHost) refuse(ops ...string) {
	h.intercept(func(op string, do func()) error {
		if len(ops) == 0 || slices.Contains(ops, op) {
			return errDown
		}
		do()
		return nil
	})
}

func (h *taskHost) reconnect() { h.around.Store(nil) }

// crash ends the host without a further write, and waits for its lease to expire.
func (h *taskHost) crash() {
	h.refuse()
	h.stop()
	time.Sleep(h.cfg.LeaseTTL)
}

// forDurableKinds runs a test in a bubble for each durability that stores rooms.
func forDurableKinds(t *testing.T, test func(*testing.T, *taskCluster)) {
	for name, d := range map[string]rooms.Durability{"checkpoint": rooms.Checkpoint(time.Second), "journal": rooms.Journal()} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { test(t, newTaskCluster(t, d)) })
		})
	}
}

func newTaskCluster(t *testing.T, d rooms.Durability) *taskCluster {
	service := &backend{taken: map[string]string{}}
	return &taskCluster{t: t, store: memstore.New(), service: service, kind: rooms.Kind{
		Name: "tally", New: func() rooms.Handler { return &reporter{} }, Routes: tallyRoutes, Durability: d, CreatedBy: rooms.Clients | rooms.Rooms,
		Grace: 100 * time.Millisecond, EmptyAfter: 100 * time.Millisecond, Tasks: map[string]rooms.TaskFunc{"report": service.take},
	}}
}

func (c *taskCluster) start(name directory.NodeID, changes ...func(*Config)) *taskHost {
	h := new(taskHost)
	cfg := testConfig(c.store.Connect(func(_ context.Context, op string, do func()) error {
		if around := h.around.Load(); around != nil {
			return (*around)(op, do)
		}
		do()
		return nil
	}), name, []rooms.Kind{c.kind})
	h.registry = prometheus.NewRegistry()
	cfg.Metrics = h.registry
	for _, change := range changes {
		change(&cfg)
	}
	h.node = startWith(c.t, nil, cfg)
	return h
}

// wantReported waits for long enough that all retries are over, and checks what the service took.
func (c *taskCluster) wantReported(want ...string) {
	c.t.Helper()
	time.Sleep(2 * time.Minute)
	if got := c.service.took(); !slices.Equal(got, want) {
		c.t.Errorf("the service took %q, want %q", got, want)
	}
	if left := c.store.Reminders(); len(left) > 0 {
		c.t.Errorf("reminders are left: %+v", left)
	}
}

func TestTasksSurviveRollback(t *testing.T) {
	for name, lose := range map[string]func(*taskCluster, *memstore.Snapshot){
		"once": func(c *taskCluster, to *memstore.Snapshot) { c.store.Rollback(to) },
		"twice": func(c *taskCluster, to *memstore.Snapshot) {
			c.store.Rollback(to)
			time.Sleep(time.Second)
			c.store.Rollback(to)
		},
		"everything": func(c *taskCluster, _ *memstore.Snapshot) { c.store.Flush() },
	} {
		for _, input := range []string{"end 1", "report 1"} {
			t.Run(name+"/"+input, func(t *testing.T) {
				forDurableKinds(t, func(t *testing.T, c *taskCluster) {
					h := c.start("a#1")
					l, p, _ := joined(t, h.node, "tally/one")
					c.service.leave(true)
					before := c.store.Snapshot()
					time.Sleep(time.Second)
					p.input(1, input)
					h.gateways.linkDown(l)
					until(t, "the room leaves memory", func() bool { return h.table.find("tally/one") == nil })
					synctest.Wait()
					lose(c, before)
					c.service.leave(false)
					c.wantReported("1")
					if name == "everything" {
						time.Sleep(lossguard.ComeBackWithin)
					}
					if n := h.reminders.writer.Len(); n != 0 {
						t.Errorf("%d reminders stay in memory", n)
					}
				})
			})
		}
	}
}

// The store loses the room between handing out its reminder and being asked for the room.
func TestReminderOfARoomThatTheStoreHasJustLost(t *testing.T) {
	forDurableKinds(t, func(t *testing.T, c *taskCluster) {
		h := c.start("a#1")
		before := c.store.Snapshot()
		l, p, _ := joined(t, h.node, "tally/one")
		c.service.leave(true)
		p.input(1, "report 1")
		h.gateways.linkDown(l)
		until(t, "the room leaves memory", func() bool { return h.table.find("tally/one") == nil })
		h.intercept(func(op string, do func()) error {
			if op == "Load" {
				h.reconnect()
				c.store.Rollback(before)
			}
			do()
			return nil
		})
		c.service.leave(false)
		c.wantReported("1")
	})
}

// The store loses the reminder between two heartbeats, so that no host learns of a rollback.
func TestTasksSurviveUnnoticedRollback(t *testing.T) {
	forDurableKinds(t, func(t *testing.T, c *taskCluster) {
		h := c.start("a#1")
		l, p, _ := joined(t, h.node, "tally/one")
		c.service.leave(true)
		h.intercept(func(op string, do func()) error {
			if op != "Remind" {
				do()
			}
			return nil
		})
		p.input(1, "end 1")
		l.wait(t, "the close", isGone(7, wire.CodeRoomClosed))
		synctest.Wait()
		h.reconnect()
		c.service.leave(false)
		c.wantReported("1")
	})
}

// The outage of a failover does not count against the time for which reminders are repeated.
func TestTasksSurviveLossAfterLongOutage(t *testing.T) {
	forDurableKinds(t, func(t *testing.T, c *taskCluster) {
		h := c.start("a#1")
		l, p, _ := joined(t, h.node, "tally/one")
		c.service.leave(true)
		p.input(1, "end 1")
		l.wait(t, "the close", isGone(7, wire.CodeRoomClosed))
		synctest.Wait()
		h.refuse("TakeDue")
		time.Sleep(3 * remindInterval) // beyond the repeat after a heartbeat
		h.refuse()
		time.Sleep(time.Minute)
		c.store.Flush()
		h.reconnect()
		c.service.leave(false)
		c.wantReported("1")
	})
}

func TestRollbackDoesNotReviveFinishedTasks(t *testing.T) {
	forDurableKinds(t, func(t *testing.T, c *taskCluster) {
		h := c.start("a#1")
		l, p, _ := joined(t, h.node, "tally/one")
		c.service.leave(true)
		p.input(1, "end 1")
		l.wait(t, "the close", isGone(7, wire.CodeRoomClosed))
		synctest.Wait()
		before := c.store.Snapshot()
		c.service.leave(false)
		until(t, "the reminder is forgotten", func() bool { return len(c.store.Reminders()) == 0 })
		c.service.mu.Lock()
		clear(c.service.taken)
		c.service.mu.Unlock()
		c.store.Rollback(before)
		c.wantReported()
	})
}

// The host dies between the reminder and the tombstone. The restored room closes without a task, and its name is reused.
func TestTasksOfUndoneCloseAreNotRun(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newTaskCluster(t, rooms.Checkpoint(time.Second))
		a := c.start("a#1")
		_, p, _ := joined(t, a.node, "tally/one")
		a.refuse("Close")
		p.input(1, "end undone")
		synctest.Wait()
		if rs := c.store.Reminders(); len(rs) != 1 || rs[0].Data == nil {
			t.Fatalf("reminders ahead of the tombstone: %+v", rs)
		}
		a.crash()
		b := c.start("b#1")
		if err := b.admin().CloseWithoutCopy(t.Context(), because(activate(t, b.Host, "tally/one", wire.ModeJoin, 0).Room, "over")); err != nil {
			t.Fatal(err)
		}
		activate(t, b.Host, "tally/one", wire.ModeCreate, 0)
		c.wantReported()
	})
}

// A host that has lost the store goes on, and closes a room that another host has taken over and closed.
func TestReplacedCopyLeavesTasksAlone(t *testing.T) {
	for _, tt := range []struct {
		replaced, current string
		want              []string
	}{
		{"end undone", "close", nil},
		{"end undone", "end real", []string{"real"}},
		{"close", "end real", []string{"real"}},
	} {
		t.Run(tt.replaced+"/"+tt.current, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := newTaskCluster(t, rooms.Checkpoint(time.Second))
				c.kind.Grace = time.Minute
				a, b := c.start("a#1"), c.start("b#1")
				_, p, _ := joined(t, a.node, "tally/one")
				a.table.find("tally/one").reminded.MayBeStale() // as in a restored room
				a.refuse()
				time.Sleep(3 * time.Second)
				p.input(1, tt.replaced)
				c.service.leave(true)
				l, q, _ := joined(t, b.node, "tally/one")
				q.input(1, tt.current)
				l.wait(t, "the close", isGone(7, wire.CodeRoomClosed))
				synctest.Wait()
				b.crash()
				a.intercept(func(op string, do func()) error { // its reminder gets through before it learns anything
					if op != "Remind" {
						return errDown
					}
					do()
					return nil
				})
				time.Sleep(time.Second)
				a.reconnect()
				c.service.leave(false)
				c.wantReported(tt.want...)
			})
		})
	}
}

// The call that forgets a running room's reminder fails, but reaches the store after the room has closed with a task.
func TestLateForgetDoesNotLoseTasks(t *testing.T) {
	forDurableKinds(t, func(t *testing.T, c *taskCluster) {
		a := c.start("a#1")
		l, p, _ := joined(t, a.node, "tally/one")
		late := make(chan func(), 1)
		var once sync.Once
		a.intercept(func(op string, do func()) (err error) {
			if op == "Remind" && len(c.service.took()) == 1 {
				once.Do(func() { late <- do; err = errors.New("timeout") })
			}
			if err == nil {
				do()
			}
			return err
		})
		p.input(1, "report 1")
		forget := <-late
		c.service.leave(true)
		p.input(2, "end 2")
		l.wait(t, "the close", isGone(7, wire.CodeRoomClosed))
		synctest.Wait()
		forget()
		a.crash()
		c.service.leave(false)
		c.start("b#1")
		c.wantReported("1", "2")
	})
}

// One host takes the reminder of an unloaded room. Before it reads the room, another has started and closed it.
func TestRoomClosesWhileItsReminderIsTaken(t *testing.T) {
	forDurableKinds(t, func(t *testing.T, c *taskCluster) {
		a, b := c.start("a#1"), c.start("b#1")
		a.refuse("TakeDue")
		loading, closed := make(chan struct{}), make(chan struct{})
		taken := sync.OnceFunc(func() { close(loading) })
		b.intercept(func(op string, do func()) error {
			if op == "Load" {
				taken()
				<-closed
			}
			do()
			return nil
		})
		c.service.leave(true)
		l, p, _ := joined(t, a.node, "tally/one")
		p.input(1, "report 1")
		a.gateways.linkDown(l)
		<-loading
		if err := a.admin().CloseWithoutCopy(t.Context(), because(activate(t, a.Host, "tally/one", wire.ModeJoin, 0).Room, "over")); err != nil {
			t.Error(err)
		}
		a.crash()
		close(closed)
		c.service.leave(false)
		c.wantReported("1")
	})
}

// A host that has lost only the store keeps its room, although the room's reminder comes due.
func TestReminderDoesNotTakeRoomFromLivePeer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newTaskCluster(t, rooms.Checkpoint(time.Second))
		a := c.start("a#1")
		var located atomic.Int32
		c.start("b#1", func(cfg *Config) {
			cfg.Peers = func() []*directory.Node { return []*directory.Node{{ID: "a#1"}} }
			cfg.Locate = func(ctx context.Context, q directory.Request) (directory.Location, error) {
				located.Add(1)
				return a.Activate(ctx, q.Room, q.Mode, 0)
			}
		})
		c.service.leave(true)
		_, p, _ := joined(t, a.node, "tally/one")
		p.input(1, "report 1")
		p.waitAck(t, 1, 1)
		before, _ := c.store.Room("tally/one")
		a.refuse()
		time.Sleep(20 * time.Second)
		a.reconnect()
		if after, _ := c.store.Room("tally/one"); after.Claim != before.Claim || located.Load() == 0 {
			t.Errorf("the claim went from %+v to %+v; the directory was asked %d times", before.Claim, after.Claim, located.Load())
		}
		c.service.leave(false)
		c.wantReported("1")
	})
}

// Older hosts keep the claims of the rooms that they unload. Whoever takes the reminder has the room started there.
func TestReminderStartsRoomAtItsHolder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newTaskCluster(t, rooms.Checkpoint(time.Second))
		a := c.start("a#1")
		a.refuse("TakeDue", "HandOff")
		c.start("b#1", func(cfg *Config) {
			cfg.Peers = func() []*directory.Node { return []*directory.Node{{ID: "a#1"}} }
			cfg.Locate = func(ctx context.Context, q directory.Request) (directory.Location, error) {
				return a.Activate(ctx, q.Room, q.Mode, 0)
			}
		})
		c.service.leave(true)
		l, p, _ := joined(t, a.node, "tally/one")
		p.input(1, "report 1")
		a.gateways.linkDown(l)
		until(t, "the room is unloaded", func() bool { return a.table.find("tally/one") == nil })
		c.service.leave(false)
		time.Sleep(2*remindInterval + time.Millisecond)
		if got := c.service.took(); len(got) != 1 {
			t.Errorf("two seconds after the first try the service has %q", got)
		}
	})
}

// A task is asked for while the reminder of the last one is being forgotten.
func TestTaskAfterResultDoesNotDegradeRoom(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newTaskCluster(t, rooms.Journal().Degrading())
		c.kind.Tasks["report"] = func(_ context.Context, t rooms.Task) ([]byte, error) {
			time.Sleep(2 * save.DegradeAfter)
			return append([]byte("took "), t.Payload...), nil
		}
		h := c.start("a#1")
		h.intercept(func(_ string, do func()) error {
			time.Sleep(30 * time.Millisecond)
			do()
			return nil
		})
		l, p, _ := joined(t, h.node, "tally/one")
		for n, text := range []string{"1", "2", "3"} {
			p.input(wire.Input(2*n+1), "report "+text)
			time.Sleep(10 * time.Millisecond)
			p.input(wire.Input(2*n+2), "while the reminder is in flight")
			l.wait(t, "the result", func(heard) bool { return slices.Contains(l.messages(7), "took "+text) })
		}
		if n := value(t, h.registry, "limpet_journal_degraded_total"); n != 0 {
			t.Errorf("the room gave up its journal %v times", n)
		}
	})
}
