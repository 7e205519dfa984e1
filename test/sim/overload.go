package sim

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/limpet-games/limpet/client"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/wire"
)

// burner is a room whose members take CPU time.
type burner struct {
	rooms.Base
	p    *process `cbor:"-"`
	cost float64  `cbor:"-"` // cores per member
}

func (b *burner) Tick(r rooms.Room, dt time.Duration) {
	for m := range r.Members {
		if m.Connected() {
			b.p.cpu.Add(int64(b.cost * float64(dt)))
		}
	}
}

// overload makes the gateways limit players by the hosts' CPU time. As a workload it stays below the capacity, where no
// fault may make a gateway reject a player, once it has measured what players cost. Scripts exceed it.
type overload struct {
	s        *simulation
	cost     float64
	rejected atomic.Int32 // joins
}

func newOverload(s *simulation, _ random) workload {
	s.measuresCPU = true
	return &overload{s: s, cost: 0.005}
}

func (w *overload) kinds(p *process) []rooms.Kind {
	return []rooms.Kind{{Name: "burner", New: func() rooms.Handler { return &burner{p: p, cost: w.cost} }, TickRate: 2}}
}

// costIsUnknown reports whether a gateway has restarted during the current or the latest faults. Rooms may have stood still
// ever since, and then it cannot tell whether those who have resumed fill the cluster.
func (w *overload) costIsUnknown() bool {
	return !w.s.accidents.noneSince(time.Now()) && !w.s.gatewayRestarts.noneSince(w.s.accidents.lastBegan())
}

// join adds player n to a room of five, and returns when it is in.
func (w *overload) join(n int) (*tab, error) {
	return w.s.newPlayer(fmt.Sprint("burning-", n)).open(fmt.Sprint("burner/b", n/5), nil, nil, func(_ *client.Room, e client.Event) {
		if waits, ok := e.(*client.Waiting); ok && waits.Code == wire.CodeFull && !w.costIsUnknown() {
			w.rejected.Add(1)
		}
	})
}

func (w *overload) run(ctx context.Context, r random) {
	var wg sync.WaitGroup
	for n := 0; n < 40 && r.pause(ctx, 0, 6*time.Second); n++ {
		wg.Go(func() {
			t, err := w.join(n)
			if err != nil {
				w.s.failf("burner", "player %d cannot join: %v", n, err)
				return
			}
			<-ctx.Done()
			t.Close()
			w.s.count("joins below the capacity", 1)
		})
	}
	if wg.Wait(); w.rejected.Load() > 0 {
		w.s.failf("burner", "%d joins were rejected below the capacity", w.rejected.Load())
	}
}
