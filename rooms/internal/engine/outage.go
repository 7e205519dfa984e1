package engine

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/base/cluster/link"
	"github.com/limpet-games/limpet/internal/base/cluster/rollcall"
	"github.com/limpet-games/limpet/internal/base/sys/quiet"
)

// This file tells rooms what they need to hide an outage from their handlers.

func newRollCaller(cfg *Config) *rollcall.Caller {
	log := quiet.Log(cfg.Log, 1, 10*time.Second)
	gateways := func() (all []rollcall.Gateway) {
		for _, n := range cfg.Nodes() {
			if n.Role == directory.RoleGateway {
				all = append(all, func(ctx context.Context, request []byte) ([]byte, error) {
					return cfg.Mesh.Call(ctx, string(n.ID), n.Link, rollcall.Kind, request)
				})
			}
		}
		return all
	}
	return rollcall.NewCaller(cfg.Addr, gateways, func(err error) {
		if !link.NoSuchCall(err) {
			log.Info().Err(err).Msg("gateway did not report who is connected: rooms wait for its players")
		}
	})
}

// callRoll starts the roll call that the room may have asked for.
func (r *room) callRoll() {
	if q, ask := r.actor.TakeRollCall(); ask {
		r.host.gateways.rollCalls.Ask(q, func(members []rollcall.Member) {
			r.post(event{kind: evRollCall, eventData: &eventData{reports: &members}})
		})
	}
}

// minStandstill is how late the watchdog must be for rooms to treat the delay as an outage.
const minStandstill = 400 * time.Millisecond

// standstill is a time in which the whole process did not run.
type standstill struct{ from, to time.Time }

// standstills detects them. Whoever runs first afterwards does, because a room's timer may fire before the watchdog's.
type standstills struct {
	due  atomic.Pointer[time.Time] // of the watchdog's next round; nil if that is not known
	last atomic.Pointer[standstill]

	mu    sync.Mutex  // serializes the recording of one
	woken *standstill // the last for which the rooms were woken; owned by the watchdog
}

// latest returns the last standstill, or nil.
func (s *standstills) latest(now time.Time) *standstill {
	if due := s.due.Load(); due != nil && now.Sub(*due) >= minStandstill {
		s.mu.Lock()
		defer s.mu.Unlock()
		if s.due.Load() == due {
			s.last.Store(&standstill{due.Add(-watchInterval), now})
			s.due.CompareAndSwap(due, nil)
		}
	}
	return s.last.Load()
}

// beat is called by the watchdog, with the time until its next round.
func (s *standstills) beat(now time.Time, next time.Duration, rooms []*room) {
	last := s.latest(now)
	s.due.Store(new(now.Add(next)))
	if last == s.woken {
		return
	}
	s.woken = last
	for _, r := range rooms {
		r.box.Wake()
	}
}

// noteStandstill begins a step. It tells the room if the process has stood still since the previous one.
func (r *room) noteStandstill(now time.Time) {
	last := r.host.Supervisor.lag.standstills.latest(now)
	if last == r.calls.lag.standstill {
		return
	}
	r.calls.lag.standstill = last
	if last.to.After(r.began) {
		r.actor.Stalled(now, last.from)
	}
}
