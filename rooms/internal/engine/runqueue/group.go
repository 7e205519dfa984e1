package runqueue

import (
	"context"
	"math/rand/v2"
	"runtime"

	"github.com/limpet-games/limpet/internal/base/sys/timer"
)

// cpusPerQueue is the number of CPUs for which a Group has one queue.
const cpusPerQueue = 4

// Group spreads jobs over several queues, so that a large machine's CPUs do not all take one lock for every job. Each
// queue can use all CPUs, so none needs to steal work. Jobs in different queues start in any order.
type Group []*Queue

// NewGroup is like New.
func NewGroup(clock *timer.Clock) Group {
	var g Group
	for len(g)*cpusPerQueue < runtime.GOMAXPROCS(0) {
		g = append(g, New(clock))
	}
	return g
}

// Add is like [Queue.Add].
func (g Group) Add(j Job, l Lane) {
	q := g[0]
	if len(g) > 1 {
		q = g[rand.IntN(len(g))] // all CPUs would contend for a counter
	}
	q.Add(j, l)
}

// Await is like [Queue.Await].
func (g Group) Await(ctx context.Context) {
	for _, q := range g {
		q.Await(ctx)
	}
}

// Close is like [Queue.Close].
func (g Group) Close() {
	for _, q := range g {
		q.Close()
	}
}
