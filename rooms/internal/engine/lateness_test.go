package engine

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/limpet-games/limpet/rooms"
)

// In virtual time nothing is late, so any lateness is false.
func TestRestIsNotLateness(t *testing.T) {
	for name, kind := range map[string]rooms.Kind{"journal": journaled(showingKind(nil)), "checkpoint": showingKind(nil)} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				h := start(t, newMemStore(), "a#1", kind)
				var late atomic.Int64
				h.metrics.kinds["tally"].meter.Lateness = prometheus.ObserverFunc(func(s float64) { late.Add(int64(s * 1e9)) })
				_, p, _ := joined(t, h, "tally/one")
				for i, rest := range []time.Duration{time.Second, 4 * time.Second, 13 * time.Second, time.Minute, time.Second} {
					time.Sleep(rest)
					p.moves(i+1, i+1)
					synctest.Wait()
					if d := time.Duration(late.Swap(0)); d > time.Microsecond { // an alarm rings after a nanosecond at least
						t.Errorf("after a rest of %s: %s late", rest, d)
					}
				}
			})
		})
	}
}

// sluggish is a room whose next ticks take 200 ms each.
type sluggish struct {
	tally
	slow, ticks, elapsed atomic.Int64
}

func (g *sluggish) Tick(_ rooms.Room, dt time.Duration) {
	g.ticks.Add(1)
	if g.elapsed.Add(int64(dt)); g.slow.Add(-1) >= 0 {
		time.Sleep(200 * time.Millisecond)
	}
}

func TestSlowTicksDoNotCatchUp(t *testing.T) {
	for name, kind := range map[string]rooms.Kind{"journal": journaled(tallyKind()), "checkpoint": tallyKind()} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				game := new(sluggish)
				kind.New = func() rooms.Handler { return game }
				l, p, _ := joined(t, start(t, newMemStore(), "a#1", kind), "tally/one")
				began := time.Now()
				game.slow.Store(1000)
				time.Sleep(3 * time.Second)
				for n := 1; n <= 5; n++ {
					sent := time.Now()
					p.moves(n, n)
					until(t, "the input has its output", func() bool { return len(l.messages(7)) == n })
					if took := time.Since(sent); took > 900*time.Millisecond {
						t.Errorf("input %d took %s", n, took)
					}
				}
				game.slow.Store(0)
				time.Sleep(time.Second)
				if missing := time.Since(began) - time.Duration(game.elapsed.Load()); missing.Abs() > 2*tickLength {
					t.Errorf("the sum of dt is off by %s", missing)
				}

				game.ticks.Store(0)
				game.slow.Store(1)
				if time.Sleep(time.Second); game.ticks.Load() < 19 {
					t.Errorf("%d ticks in a second: want the room to catch up after a single slow one", game.ticks.Load())
				}
			})
		})
	}
}
