package sim

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/limpet-games/limpet/client"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/test/support/simnet"
	"github.com/limpet-games/limpet/wire"
)

const (
	schoolSize = 150 // more than each gateway grants to every address
	// schoolPrompt is less than any delay that a rejected handshake is told to wait.
	schoolPrompt = 2 * time.Second
)

// school has many players behind one router, who arrive together and lose their connections together. The gateways have
// room, so sharing the address must cost them nothing. A script makes places scarce.
type school struct {
	s          *simulation
	router     *simnet.Process
	turnedAway atomic.Int32 // connections that a gateway has closed because of their address
}

// classroom is a room that only has members.
type classroom struct{ rooms.Base }

func newSchool(s *simulation, _ random) workload {
	return &school{s: s, router: s.net.Process("10.1.210.1")}
}

func (*school) kinds(*process) []rooms.Kind {
	return []rooms.Kind{{Name: "school", New: func() rooms.Handler { return new(classroom) }}}
}

// arrive lets n players join at once, and returns when all are in.
func (w *school) arrive(n int) []*tab {
	tabs := make([]*tab, n)
	var wg sync.WaitGroup
	for i := range tabs {
		p := &player{Process: w.router, s: w.s, name: fmt.Sprint("pupil-", i)}
		wg.Go(func() {
			var err error
			if tabs[i], err = p.open(fmt.Sprint("school/h", i/15), nil, nil, w.observe); err != nil {
				w.s.failf(p.name, "cannot join: %v", err)
			}
		})
	}
	wg.Wait()
	return slices.DeleteFunc(tabs, func(t *tab) bool { return t == nil })
}

func (w *school) observe(_ *client.Room, e client.Event) {
	if dropped, ok := e.(*client.Dropped); ok && dropped.Code == wire.CloseOverload {
		w.turnedAway.Add(1)
	}
}

// countAway counts the members that are disconnected.
func countAway(tabs []*tab) (n int) {
	for _, t := range tabs {
		if status := t.room.Status(); !status.Connected && status.Over == nil {
			n++
		}
	}
	return n
}

func (w *school) run(ctx context.Context, r random) {
	if w.s.measuresCPU { // a rush would rightly make the players of the workload overload wait
		return
	}
	began := time.Now()
	tabs := w.arrive(schoolSize)
	if took := time.Since(began); took > schoolPrompt && w.s.delayFaults.noneSince(began) {
		w.s.failf("school", "takes %v to get in without a fault", took)
	}
	for r.pause(ctx, 30*time.Second, 60*time.Second) {
		settled := time.Now().Add(-20 * time.Second) // clients reset their backoff once a connection has lasted
		w.router.Reset()
		time.Sleep(schoolPrompt)
		if n := countAway(tabs); n > 0 && w.s.delayFaults.noneSince(settled) && w.s.sheds.noneSince(settled) {
			w.s.failf("school", "%d players are not back %v after their router's reset, without a fault", n, schoolPrompt)
		}
	}
	if !eventually(retryFor, func() bool { return countAway(tabs) == 0 }) || w.turnedAway.Load() > 0 {
		w.s.failf("school", "%d players stay away, and %d were turned away", countAway(tabs), w.turnedAway.Load())
	}
	for _, t := range tabs {
		t.Close()
	}
	w.s.count("players behind one address", len(tabs))
}
