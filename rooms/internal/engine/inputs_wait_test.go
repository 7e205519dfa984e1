package engine

import (
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/engine/pacing"
	"github.com/limpet-games/limpet/wire"
)

// reticent speaks on its ticks, and at once when it is asked to.
type reticent struct {
	mu    sync.Mutex
	taken []time.Time // when each input was
	ticks []time.Time
}

func (g *reticent) Join(rooms.Room, rooms.Member, []byte) error  { return nil }
func (g *reticent) Leave(rooms.Room, rooms.Member, rooms.Reason) {}

func (g *reticent) Input(r rooms.Room, m rooms.Member, data []byte) error {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.taken = append(g.taken, time.Now())
	if string(data) == "answer" {
		m.Ephemeral(data)
	}
	return nil
}

func (g *reticent) Tick(r rooms.Room, _ time.Duration) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.ticks = append(g.ticks, time.Now())
	r.All().Ephemeral([]byte("tick"))
}

// last is when the last of n inputs was taken, and the last tick before it.
func (g *reticent) last(t *testing.T, n int) (taken, tick time.Time) {
	t.Helper()
	g.mu.Lock()
	defer g.mu.Unlock()
	if len(g.taken) != n {
		t.Fatalf("%d inputs were taken, want %d", len(g.taken), n)
	}
	taken = g.taken[n-1]
	for _, at := range g.ticks {
		if !at.After(taken) {
			tick = at
		}
	}
	return taken, tick
}

// A room that speaks on its ticks takes its inputs on them; one that answers is
// woken for each.
func TestInputsWaitForTicksOfARoomThatSpeaksOnTicksAlone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		game := &reticent{}
		h := start(t, newMemStore(), "a#1", rooms.Kind{Name: "reticent", Durability: rooms.None(),
			New: func() rooms.Handler { return game }, Routes: tallyRoutes})
		_, p, _ := joined(t, h, "reticent/one")
		time.Sleep(time.Second)
		send := func(n wire.Input, what string, wait time.Duration) (taken, tick time.Time, sent time.Time) {
			time.Sleep(13 * time.Millisecond) // not on a tick
			sent = time.Now()
			p.input(n, what)
			time.Sleep(wait)
			synctest.Wait()
			taken, tick = game.last(t, int(n))
			return taken, tick, sent
		}
		if taken, tick, sent := send(1, "move", 50*time.Millisecond); !taken.Equal(tick) || taken.Equal(sent) {
			t.Errorf("sent at %v, taken at %v; the tick was at %v", sent, taken, tick)
		}
		send(2, "answer", 50*time.Millisecond)
		if taken, _, sent := send(3, "move", 0); !taken.Equal(sent) {
			t.Errorf("sent at %v after an answer, taken at %v", sent, taken)
		}
		time.Sleep(pacing.TickOnlyAfter + time.Second)
		if taken, tick, sent := send(4, "move", 50*time.Millisecond); !taken.Equal(tick) || taken.Equal(sent) {
			t.Errorf("long after the answer: sent at %v, taken at %v; the tick was at %v", sent, taken, tick)
		}
	})
}
