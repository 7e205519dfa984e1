// Package overload keeps a cluster from accepting more work than its CPUs can do.
//
// Players who are in a game cannot be removed again, so admission has to stop before the CPUs are saturated. Each gateway
// runs a [Meter], which asks the hosts for their CPU time. From that its [Gate] estimates how many players fit, and the
// [Pacer] of each host how fast background work may start. docs/operations/scaling.md has the rules.
package overload

import (
	"container/list"
	"context"
	"slices"
	"sync"
	"time"
)

const (
	// window is the number of samples of which the best counts, so that a stall or a rollout does not lower the capacity.
	window = 16
	// fullAfter is the number of samples near the limit after which newcomers no longer wait for the next ones.
	fullAfter = 4
	nearLimit = 0.9

	stepPerCore = 50 // players that an idle core takes before their cost is known
	minCapacity = 32 // so few say nothing about what a player costs

	maxWait    = 5 * time.Second
	maxWaiting = 2048
)

// Sample is the state of the cluster's CPUs over the last second.
type Sample struct {
	Load    float64 // the use of the busiest part of the cluster; 1 at the limit
	Cores   float64
	Starved bool    // processes have had to wait for CPUs for seconds, whatever they use
	Waiting float64 // how near they are to that, from 0 to 1
}

// Gate limits the players of a gateway. It is safe for concurrent use.
type Gate struct {
	mu        sync.Mutex
	players   int
	counted   [3]int     // players at the last samples, the latest first; their cost shows with a delay
	loads     [5]float64 // likewise
	estimates [window]int
	next      int // index into estimates
	busy      int // consecutive samples near the limit
	last      Sample
	waiting   list.List // of chan struct{}, each closed when it is admitted
	rejected  time.Time // when a newcomer last was
}

// NewGate returns the gate of a gateway with so many cores.
func NewGate(cores float64) *Gate {
	g := new(Gate)
	g.Observe(Sample{Cores: cores})
	return g
}

// Observe updates the capacity. It assumes that players cost as much as those so far, but fills only half of what is left,
// because newcomers cost little at first. It at most doubles the players.
func (g *Gate) Observe(s Sample) {
	g.mu.Lock()
	defer g.mu.Unlock()
	players, mean := float64(min(g.players, slices.Min(g.counted[:]))), 0.0
	shift(g.counted[:], g.players)
	shift(g.loads[:], s.Load)
	for _, load := range g.loads { // the best of many single samples would be too low
		mean += load / float64(len(g.loads))
	}
	headroom := 1/max(s.Load, mean) - 1
	// Beside a busy neighbor, the CPUs run out below the limit, and only the waits show how much is left.
	headroom = min(headroom, min(headroom/2, 1)*(1-s.Waiting)*(1-s.Waiting))
	g.estimates[g.next], g.next = int(players+headroom*(players+stepPerCore*s.Cores)), (g.next+1)%window
	if s.Starved {
		for i, e := range g.estimates {
			g.estimates[i] = min(e, g.players)
		}
	}
	if g.last, g.busy = s, g.busy+1; s.Load < nearLimit && !s.Starved {
		g.busy = 0
	}
	g.admitLocked()
}

// shift makes v the first element of s, and drops the last.
func shift[T any](s []T, v T) {
	copy(s[1:], s)
	s[0] = v
}

func (g *Gate) capacityLocked() int { return max(minCapacity, slices.Max(g.estimates[:])) }

func (g *Gate) admitLocked() {
	for n := g.capacityLocked(); g.players < n && g.waiting.Len() > 0; g.players++ {
		close(g.waiting.Remove(g.waiting.Front()).(chan struct{}))
	}
}

// Enter counts a player who must be admitted, such as one who resumes.
func (g *Gate) Enter() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.players++
}

// Leave frees a player's place. Near the limit it is filled only once the load shows it, because every gateway then does.
func (g *Gate) Leave() {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.players--; g.busy > 0 {
		for i := range g.estimates {
			g.estimates[i]--
		}
	}
	g.admitLocked()
}

// Try admits a newcomer if there is a place. If not, wait reports whether there may soon be one; otherwise the newcomer is
// rejected.
func (g *Gate) Try() (admitted, wait bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	switch {
	case g.players < g.capacityLocked():
		g.players++
		return true, false
	case g.busy < fullAfter && g.waiting.Len() < maxWaiting:
		return false, true
	}
	g.rejected = time.Now()
	return false, false
}

// Wait admits a newcomer in turn, and returns false if that takes more than 5 s or ctx is done first.
func (g *Gate) Wait(ctx context.Context) (admitted bool) {
	turn := make(chan struct{})
	g.mu.Lock()
	place := g.waiting.PushBack(turn)
	g.admitLocked()
	g.mu.Unlock()
	late := time.NewTimer(maxWait)
	defer late.Stop()
	select {
	case <-turn:
	case <-late.C:
	case <-ctx.Done():
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	select {
	case <-turn:
		return true
	default:
	}
	if g.waiting.Remove(place); ctx.Err() == nil {
		g.rejected = time.Now()
	}
	return false
}

// Status describes a Gate.
type Status struct {
	Sample
	Players, Capacity int
	Rejected          time.Time // when a newcomer last was; zero if none has been
}

// Status returns the gate's current state.
func (g *Gate) Status() Status {
	g.mu.Lock()
	defer g.mu.Unlock()
	return Status{g.last, g.players, g.capacityLocked(), g.rejected}
}
