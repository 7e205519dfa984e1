package socket

import (
	"errors"
	"math"
	"runtime"
	"sync"
	"sync/atomic"

	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/gateway/internal/poll"
	sys "github.com/limpet-games/limpet/internal/base/sys/socket"
	"github.com/limpet-games/limpet/internal/base/sys/timer"
)

// loopPool runs the event loops and assigns connections to them.
type loopPool struct {
	// Static.
	all    []*loop // empty on systems without epoll
	timers *timer.Clock
	log    zerolog.Logger

	started  sync.Once
	running  sync.WaitGroup // the loops' goroutines, which outlive the connections
	assigned atomic.Uint64  // connections so far

	accepting sync.Mutex // held from an accept until a loop has the connection, and during Server.PauseAccepting
}

// open creates one loop for every two CPUs, or none on systems without epoll.
func (p *loopPool) open(batcher *sys.Batcher, timers *timer.Clock, log zerolog.Logger) {
	p.timers, p.log = timers, log
	for range min(max(1, runtime.GOMAXPROCS(0)/2), math.MaxUint8) {
		l, err := poll.New[*Conn]()
		if err != nil {
			if !errors.Is(err, errors.ErrUnsupported) {
				log.Warn().Err(err).Msg("cannot create event loop: falling back to a goroutine per connection")
			}
			return
		}
		p.all = append(p.all, &loop{Loop: l, batcher: batcher})
	}
}

func (p *loopPool) available() bool { return len(p.all) > 0 }

// start runs the loops, once. The gateway calls it only when it has a socket to watch, so a gateway whose connections
// have no descriptors, as in a simulation, never blocks in the kernel.
func (p *loopPool) start() { p.started.Do(p.run) }

func (p *loopPool) run() {
	for _, l := range p.all {
		p.running.Go(func() {
			h := poll.Handlers[*Conn]{Arrived: l.arrived, Woken: (*Conn).continueInGoroutine, Done: l.flush}
			if err := l.Run(p.timers, h); err != nil {
				p.log.Error().Err(err).Msg("event loop failed")
			}
		})
	}
}

// assign returns the number of the loop for a new connection, round-robin from 1. It returns 0 if there are no loops.
func (p *loopPool) assign() uint8 {
	if !p.available() {
		return 0
	}
	return uint8(1 + p.assigned.Add(1)%uint64(len(p.all)))
}

// close stops the loops permanently and frees them.
func (p *loopPool) close() {
	p.started.Do(func() {}) // disables start
	for _, l := range p.all {
		l.Close()
	}
	p.running.Wait()
	for _, l := range p.all {
		l.Free()
	}
}
