package health

import (
	"fmt"
	"time"

	"github.com/limpet-games/limpet/internal/ops/api"
)

// perLoad is the number of goroutines that a room or a player can explain.
const perLoad = 3

// goroutinePoint is a node's number of goroutines, and of rooms and players, at one time.
type goroutinePoint struct {
	at          time.Time
	count, load int
}

// goroutineTrend finds a goroutine leak: a number that keeps growing although the load does not.
type goroutineTrend struct {
	every, window time.Duration
	least         int // of unexplained growth in the window

	points []goroutinePoint // oldest first
}

// newGoroutineTrends returns one trend for fast leaks and one for slow ones.
func newGoroutineTrends() []goroutineTrend {
	return []goroutineTrend{
		{every: sampleInterval, window: time.Minute, least: 300},
		{every: time.Minute, window: 15 * time.Minute, least: 600},
	}
}

func (t *goroutineTrend) add(p goroutinePoint) {
	if n := len(t.points); n > 0 && p.at.Sub(t.points[n-1].at) < t.every {
		return
	}
	for len(t.points) > 1 && p.at.Sub(t.points[1].at) >= t.window {
		t.points = t.points[1:]
	}
	t.points = append(t.points, p)
}

// problem reports a leak if the number has grown in each third of the window.
func (t *goroutineTrend) problem(node string) (p api.Problem, found bool) {
	n := len(t.points) - 1
	if n < 3 || t.points[n].at.Sub(t.points[0].at) < t.window {
		return p, false
	}
	first, last := t.points[0], t.points[n]
	grown := last.count - first.count
	for i := range 3 {
		if t.points[(i+1)*n/3].count-t.points[i*n/3].count < grown/10 {
			return p, false
		}
	}
	// Only a room that is busy or waits has a goroutine, so the number can also rise with the same load.
	if min(grown-perLoad*max(0, last.load-first.load), last.count-perLoad*last.load) < t.least {
		return p, false
	}
	p = GoroutinesLeak.On(node, fmt.Sprintf("grew by %d in %s to %d goroutines", grown, roughly(last.at.Sub(first.at)), last.count))
	p.Since = first.at
	return p, true
}
