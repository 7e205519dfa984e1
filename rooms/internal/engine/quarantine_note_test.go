package engine

import (
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/engine/quarantine"
	"github.com/limpet-games/limpet/wire"
)

// A host dies between writing down that an input failed and anything else: the
// next one passes over the input and does not fail on it.
func TestPoisonedInputOutlivesItsHost(t *testing.T) {
	for name, k := range map[string]rooms.Kind{"checkpoint": tallyKind(), "journal": journaled(tallyKind())} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				mem := newMemStore()
				a := start(t, mem, "a#1", k)
				l, p, first := joined(t, a, "tally/one")
				p.moves(1, 2)
				p.waitAck(t, 2, 2)
				died := make(chan struct{})
				a.store.mu.Lock()
				a.store.noted = func() { a.store.fail(errDown); close(died) }
				a.store.mu.Unlock()
				p.input(3, "panic")
				select {
				case <-died:
				case <-time.After(10 * time.Second):
					t.Fatal("the failure was not written down")
				}
				l.wait(t, "gone", isGone(7, wire.CodeNone))
				a.endLease()

				b := start(t, mem, "b#1", k)
				activate(t, b.Host, "tally/one", wire.ModeJoin, first.at.Epoch)
				l = newPipe(b.Host)
				q := newPlayer(l, l.ear, "tally/one", 9, 100)
				if again := q.attach(t, peer.WhyReattach, first.at); again.kind != peer.KindAttached {
					t.Fatalf("attach: %v", again)
				}
				q.input(3, "panic")
				q.input(4, "move 4")
				q.waitAck(t, 4, 4)
				l.wait(t, "input failed", isTold(wire.TypeFailed))
			})
		})
	}
}

// Three failures, on whichever hosts, keep the room from starting anywhere.
func TestQuarantineIsKnownToAllHosts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		mem := newMemStore()
		a, b := start(t, mem, "a#1", tallyKind()), start(t, mem, "b#1", tallyKind())
		id := wire.RoomID("tally/one")
		activate(t, a.Host, id, wire.ModeCreate, 0)
		r := a.table.find(id)
		for range quarantine.MaxFailures {
			time.Sleep(time.Second)
			a.Supervisor.quarantine.Record(id, time.Now(), true)
		}
		if err := a.Supervisor.storeNote(t.Context(), r.claim); err != nil {
			t.Fatal(err)
		}
		a.stop()
		wantCode(t, b.Host, id, wire.ModeJoin, wire.CodeRoomBroken)
		time.Sleep(quarantine.Window)
		activate(t, b.Host, id, wire.ModeJoin, 0)
	})
}

// alarmClock sets a timer for each input, and panics when the one named "bad" fires.
type alarmClock struct{ tally }

func (*alarmClock) Input(r rooms.Room, _ rooms.Member, data []byte) error {
	r.SetTimer(string(data), time.Minute)
	return nil
}

func (*alarmClock) Timer(_ rooms.Room, name string) {
	if name == "bad" {
		panic(name)
	}
}

func TestOverdueTimerThatPanicsIsLeftOut(t *testing.T) {
	for _, d := range []rooms.Durability{rooms.Checkpoint(time.Second), rooms.Journal()} {
		synctest.Test(t, func(t *testing.T) {
			k := rooms.Kind{Name: "alarm", New: func() rooms.Handler { return &alarmClock{} }, Routes: tallyRoutes, Durability: d}
			mem := newMemStore()
			a := start(t, mem, "a#1", k)
			_, p, first := joined(t, a, "alarm/one")
			p.input(1, "bad")
			p.waitAck(t, 1, 1)
			a.stop()
			time.Sleep(2 * time.Minute)

			b := start(t, mem, "b#1", k)
			activate(t, b.Host, "alarm/one", wire.ModeJoin, first.at.Epoch)
			if got := b.Supervisor.Failures(); got.Panics != 1 || got.Loads != 0 {
				t.Errorf("failures: %+v, want one panic", got)
			}
		})
	}
}

// metronome has a timer that fires every second, and a metric.
type metronome struct {
	tally
	beat, measure func()
}

func (*metronome) Start(r rooms.Room, _ rooms.Start) { r.SetTimer("beat", time.Second) }

func (m *metronome) Timer(r rooms.Room, name string) {
	m.beat()
	r.SetTimer(name, time.Second)
}

func (m *metronome) Measure(rooms.Room, func(string, float64)) { m.measure() }

// A bad build skips Measure permanently, and retries Timer ever more rarely, although Start sets it again.
func TestAnotherBuildMakesTheCallsThatKeptFailing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		mem := newMemStore()
		var at wire.Epoch
		for i, c := range []struct {
			build       string
			least, most int32 // calls of Timer
			measures    bool
		}{{"bad", 1, 5, true}, {"bad", 0, 1, false}, {"good", 15, 20, true}, {"good", 15, 20, true}} {
			var beats, measures atomic.Int32
			count := func(n *atomic.Int32) func() {
				return func() {
					if n.Add(1); c.build == "bad" {
						panic("a bad build")
					}
				}
			}
			k := rooms.Kind{Name: "beat", Durability: rooms.Checkpoint(time.Second), EmptyAfter: time.Hour, New: func() rooms.Handler {
				return &metronome{beat: count(&beats), measure: count(&measures)}
			}, Routes: tallyRoutes}
			v := newView(mem)
			cfg := testConfig(v, directory.NodeID(fmt.Sprint("a#", i+1)), []rooms.Kind{k})
			cfg.build = c.build
			h := startWith(t, v, cfg)
			at = activate(t, h.Host, "beat/one", wire.ModeJoinOrCreate, at).Epoch
			time.Sleep(20 * time.Second)
			h.stop()
			if n := beats.Load(); n < c.least || n > c.most || (measures.Load() > 0) != c.measures {
				t.Errorf("host %d, with build %s, called Timer %d times and Measure %d times", i, c.build, n, measures.Load())
			}
		}
	})
}
