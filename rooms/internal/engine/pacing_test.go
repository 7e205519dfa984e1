package engine

import (
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/engine/pacing"
	"github.com/limpet-games/limpet/rooms/internal/save"
	"github.com/limpet-games/limpet/wire"
)

const tickLength = 50 * time.Millisecond

func (g *reticent) tickTimes() []time.Time {
	g.mu.Lock()
	defer g.mu.Unlock()
	return slices.Clone(g.ticks)
}

// laborious is a room whose ticks take time.
type laborious struct {
	*reticent
	work time.Duration
}

func (g laborious) Tick(r rooms.Room, dt time.Duration) {
	g.reticent.Tick(r, dt)
	time.Sleep(g.work)
}

func TestRoomsShareTicksOnlyIfTheyAreCheap(t *testing.T) {
	for work, want := range map[time.Duration][2]int{0: {1, 1}, 250 * time.Microsecond: {3, 5}, 2 * time.Millisecond: {8, 15}} {
		synctest.Test(t, func(t *testing.T) {
			var games []*reticent
			made := make(chan *reticent, 100)
			h := start(t, newMemStore(), "a#1", rooms.Kind{Name: "reticent", Durability: rooms.None(), New: func() rooms.Handler {
				g := &reticent{}
				made <- g
				return laborious{g, work}
			}, Routes: tallyRoutes})
			for i := range 15 {
				joined(t, h, wire.RoomID(fmt.Sprint("reticent/", i)))
			}
			time.Sleep(10 * time.Second)
			for len(made) > 0 {
				games = append(games, <-made)
			}
			phases := map[int64]bool{}
			for _, g := range games {
				ticks := g.tickTimes()
				for i := 2; i < len(ticks); i++ { // in virtual time, a tick delays the next alarm
					if off := ticks[i].Sub(ticks[i-1]) - tickLength; off.Abs() > tickLength/50 {
						t.Fatalf("work of %s: tick %d is off by %s", work, i, off)
					}
					if drift := ticks[i].Sub(ticks[1]) - time.Duration(i-1)*tickLength; drift.Abs() > tickLength/2 {
						t.Fatalf("work of %s: tick %d has drifted by %s", work, i, drift)
					}
				}
				if len(ticks) > 0 {
					phases[ticks[len(ticks)-1].UnixNano()%int64(tickLength)] = true
				}
			}
			if n := len(phases); n < want[0] || n > want[1] {
				t.Errorf("work of %s: 15 rooms wake the host %d times per tick, want %d to %d", work, n, want[0], want[1])
			}
		})
	}
}

// saveWatcher is a room that notes when it is encoded.
type saveWatcher struct {
	*reticent
	Stamp saveStamp
}

type saveStamp chan time.Time

func (g *saveWatcher) State() any { return &struct{ Stamp *saveStamp }{&g.Stamp} }

func (s saveStamp) MarshalBinary() ([]byte, error) {
	s <- time.Now()
	return nil, nil
}

func (*saveStamp) UnmarshalBinary([]byte) error { return nil }

func TestCheapRoomSavesWithATick(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		game := &saveWatcher{&reticent{}, make(saveStamp, 100)}
		h := start(t, newMemStore(), "a#1", rooms.Kind{Name: "reticent", New: func() rooms.Handler { return game }, Routes: tallyRoutes})
		joined(t, h, "reticent/one")
		time.Sleep(3 * time.Second)
		for len(game.Stamp) > 0 {
			<-game.Stamp
		}
		last := <-game.Stamp
		for range 10 {
			at := <-game.Stamp
			if !slices.ContainsFunc(game.tickTimes(), at.Equal) {
				t.Errorf("a checkpoint at %s woke the room between ticks", at)
			}
			if gap := at.Sub(last); gap > time.Second-save.Gather || gap < time.Second-save.Gather-tickLength {
				t.Errorf("%s between checkpoints", gap)
			}
			last = at
		}
	})
}

// clockedGateway is a gateway whose messages take 3 ms to arrive.
type clockedGateway struct {
	*pipe
	zero time.Time
}

const oneWay = 3 * time.Millisecond

// run sends its clock for d, late by so much.
func (g clockedGateway) run(d, late time.Duration) {
	for range d / (100 * time.Millisecond) {
		g.send(peer.KindClock, peer.AppendClock(nil, time.Since(g.zero)-oneWay-late))
		time.Sleep(100 * time.Millisecond)
	}
	synctest.Wait()
}

// deadline returns the last deadline received, if any.
func (g clockedGateway) deadline() (d peer.Deadline, ok bool) {
	for _, h := range g.list() {
		if h.kind == peer.KindDeadline {
			d, ok = h.deadline, true
		}
	}
	return d, ok
}

func TestRoomSendsDeadlinesWhileInputsCanWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		game := &reticent{}
		h := start(t, newMemStore(), "a#1", rooms.Kind{Name: "reticent", Durability: rooms.None(), New: func() rooms.Handler { return game }, Routes: tallyRoutes})
		l, p, at := joined(t, h, "reticent/one")
		g := clockedGateway{l, time.Now().Add(-time.Hour - 7*time.Millisecond)}
		want := func(when string, on bool) {
			t.Helper()
			d, _ := g.deadline()
			if d.Valid(time.Since(g.zero)) != on || !on && d.Every != 0 {
				t.Fatalf("%s: got %+v, want a deadline: %t", when, d, on)
			}
			if arrival := g.zero.Add(d.At + oneWay); on && (arrival.Sub(game.tickTimes()[0])%tickLength != 0 || d.Epoch != at.epoch) {
				t.Fatalf("%s: an input sent at %+v does not arrive with a tick", when, d)
			}
		}
		time.Sleep(3 * time.Second)
		if d, ok := g.deadline(); ok {
			t.Fatalf("an older gateway got %+v", d)
		}
		g.run(2*time.Second, 0)
		want("at first", true)

		p.input(1, "answer")
		time.Sleep(tickLength)
		synctest.Wait()
		want("after an immediate response", false)
		g.run(pacing.TickOnlyAfter+2*time.Second, 0)
		want("long after it", true)

		g.run(100*time.Millisecond, 10*time.Millisecond)
		g.run(2*time.Second, 0)
		want("after one late batch", true)
		for range 10 {
			g.run(100*time.Millisecond, 10*time.Millisecond)
			g.run(100*time.Millisecond, 0)
		}
		want("with jitter", false)
		g.run(maxLateDebt, 0)
		want("after it", true)

		time.Sleep(3 * clockWindow)
		want("without inputs", false)
	})
}

func TestSomeKindsNeedTheirInputsImmediately(t *testing.T) {
	for name, k := range map[string]rooms.Kind{
		"journaled": {Durability: rooms.Journal()}, "slow ticks": {TickRate: 10}, "small mailbox": {Mailbox: 16},
	} {
		synctest.Test(t, func(t *testing.T) {
			k.Name, k.New, k.Routes = "reticent", func() rooms.Handler { return &savedReticent{} }, tallyRoutes
			l, _, _ := joined(t, start(t, newMemStore(), "a#1", k), "reticent/one")
			g := clockedGateway{l, time.Now()}
			g.run(3*time.Second, 0)
			if d, ok := g.deadline(); ok {
				t.Errorf("%s: got %+v", name, d)
			}
		})
	}
}

func TestCostlyRoomGetsBatchesToo(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := rooms.Kind{Name: "reticent", Durability: rooms.None(), New: func() rooms.Handler { return laborious{&reticent{}, 3 * time.Millisecond} }, Routes: tallyRoutes}
		l, _, _ := joined(t, start(t, newMemStore(), "a#1", k), "reticent/one")
		g := clockedGateway{l, time.Now()}
		g.run(3*time.Second, 0)
		if d, _ := g.deadline(); d.Every != tickLength {
			t.Errorf("got the deadline %+v", d)
		}
	})
}

func TestBusyJournaledRoomTakesInputsOncePerTick(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		game := &savedReticent{}
		h := start(t, newMemStore(), "a#1", rooms.Kind{Name: "reticent", Durability: rooms.Journal(), New: func() rooms.Handler { return game }, Routes: tallyRoutes})
		_, p, _ := joined(t, h, "reticent/one")
		var sent wire.Input
		// batches returns in how many steps the room handles n inputs.
		batches := func(n int, gap time.Duration) int {
			for range n {
				sent++
				p.input(sent, "step")
				h.table.wakeAll() // as a response of the store does
				time.Sleep(gap)
			}
			p.waitAck(t, sent, sent)
			game.mu.Lock()
			defer game.mu.Unlock()
			return len(slices.CompactFunc(slices.Clone(game.taken[int(sent)-n:]), time.Time.Equal))
		}
		batches(800, tickLength/20)
		if n := batches(200, tickLength/20); n > 11 {
			t.Errorf("the inputs of 10 ticks were handled in %d steps", n)
		}
		batches(100, tickLength/2)
		if n := batches(20, tickLength/2); n != 20 {
			t.Errorf("20 rare inputs were handled in %d steps", n)
		}
	})
}

type savedReticent struct {
	reticent
	state int
}

func (g *savedReticent) State() any { return &g.state }
