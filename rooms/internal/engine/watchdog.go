package engine

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/limpet-games/limpet/internal/base/cluster/history"
	"github.com/limpet-games/limpet/internal/base/isolate"
	"github.com/limpet-games/limpet/internal/base/sys/timer"
	"github.com/limpet-games/limpet/rooms/internal/actor"
	"github.com/limpet-games/limpet/rooms/internal/engine/claim"
)

const (
	watchInterval = 250 * time.Millisecond
	stuckAfter    = time.Second // of the time in which the process could run
)

// callWatch times a room's calls, and lets the watchdog see which call the room is in. When a call lasts too
// long, it decides atomically who owns the room: the calling goroutine or the watchdog.
type callWatch struct {
	count uint64        // owned by the goroutine that runs the room
	call  atomic.Uint64 // 0 between calls; abandoned once the watchdog owns the room

	// Owned by the goroutine that runs the room. Set in the process of an isolated kind.
	slot  *isolate.Slot
	actor *actor.Room

	labels context.Context // for CPU profiles; nil while the room sleeps
	lag    roomLag

	// Owned by the watchdog.
	seen  uint64
	looks int         // the further checks that have seen that call
	first *cpuReading // of the check that saw it first

	cost   roomCost
	counts handlerCounts
}

const abandoned = 1<<64 - 1

var _ actor.Calls = (*callWatch)(nil)

// Begin marks the start of a call.
func (p *callWatch) Begin() {
	if p.call.Load() != abandoned {
		p.count++
		if p.slot != nil {
			in, blamed := p.actor.Poisoned()
			p.slot.Begin(p.count, isolate.Input{Member: uint64(in.Member), Instance: in.Instance, N: uint64(in.N)}, blamed)
		}
		p.cost.enterCode()
		p.call.Store(p.count)
	}
}

// End marks the end of a call. It returns false if the watchdog owns the room.
func (p *callWatch) End() bool {
	mine := p.call.CompareAndSwap(p.count, 0)
	if mine {
		p.cost.leaveCode()
		p.slot.End()
		if p.counts.samples.Load() > 0 {
			p.counts.ended(p.actor, true)
		}
	}
	return mine
}

// Returned counts a handler's result.
func (p *callWatch) Returned(h actor.Handler, typ string, err error) {
	p.counts.returned(p.actor, h, typ, err)
}

// releaseSlot frees the room's slot in the memory that the parent process reads.
func (p *callWatch) releaseSlot() {
	p.slot.Release()
	p.slot = nil
}

// abandonIfStuck takes the room from its goroutine if a call has lasted for stuckAfter. The watchdog may then
// read what the goroutine wrote before the call, and write what the call does not touch.
func (p *callWatch) abandonIfStuck(readCPU func() *cpuReading) bool {
	call := p.call.Load()
	if call == 0 || call == abandoned {
		return false
	}
	if call != p.seen {
		p.seen, p.looks, p.first = call, 0, readCPU()
		return false
	}
	p.looks++
	watched := time.Duration(p.looks) * watchInterval // without the time in which the whole process was stopped
	return readCPU().couldRun(watched, p.first) >= stuckAfter && p.call.CompareAndSwap(call, abandoned)
}

// sample notes whether the room is in a call. The watchdog calls it.
func (p *callWatch) sample() {
	if call := p.call.Load(); call != 0 && call != abandoned {
		p.counts.samples.Add(1)
	}
}

// isAbandoned reports whether the watchdog owns the room.
func (p *callWatch) isAbandoned() bool { return p.call.Load() == abandoned }

// watch is the watchdog. It abandons rooms whose code does not return. A goroutine cannot be killed, so it is leaked
// and the result of its call is ignored.
func (s *Supervisor) watch(ctx context.Context) error {
	if s.cfg.Patient {
		<-ctx.Done()
		return nil
	}
	tick := s.cfg.Alarms.New()
	defer tick.Stop()
	for wait := watchInterval; ; {
		tick.Set(time.Now(), wait)
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
		}
		now, all := time.Now(), s.table.all()
		if wait = watchInterval; len(all) == 0 {
			wait = timer.Aligned(now, 2*watchInterval) // the period of the process's other chores
		}
		s.lag.check(now, wait, all)
		readCPU := sync.OnceValue(s.cfg.readCPU)
		for _, r := range all {
			r.calls.sample()
			if s.stuck.abandon(r, readCPU) {
				call := r.calls.counts.ended(r.calls.actor, false)
				countFailure(s.calls, r.id, "hung", errors.New("no return from "+call))
				s.lag.delayed(r, history.CauseRoom, now.Add(-stuckAfter), now, "its code did not return")
				s.failures.stuck.Add(1)
				s.table.running.Go(r.abandon)
			}
		}
	}
}

// errStuck ends an instance whose code did not return.
var errStuck = errors.New("room code did not return within a second")

// abandon ends an instance that was taken from its goroutine. Releasing its claim fences the instance, and lets any
// host restore the room from its checkpoint without the poison input.
func (r *room) abandon() {
	h := r.host
	defer h.table.unsaved.Done()
	action := r.claimed.On(r.id, claim.End)
	r.metrics.stuck.Inc()
	ev := r.log().Error().Int("left_behind", h.Supervisor.stuck.count())
	if !h.cfg.Embedded {
		ev.Str("stack", stackOf(r.id))
	}
	ev.Msg("room code has not returned for a second: abandoning this instance and leaking its goroutine")
	if action == claim.CloseInputs { // otherwise the code got stuck while the instance was ending
		r.closeInputs(errStuck)
		r.answerLastCommands(errStuck)
	}
	a := r.recordFailure(&failedError{err: errStuck})
	var next *pendingActivation
	if a.again && !h.Supervisor.leaveToOthers(r) {
		next = r.reactivation()
	}
	r.notifyAndRemove(a.code, a.text, next)
}

// leaveToOthers releases an instance's claim if another host accepts the room. It returns false if the room must
// restart here.
func (s *Supervisor) leaveToOthers(r *room) bool {
	if !s.cfg.othersAccept(r.id) {
		return false
	}
	ctx, cancel := context.WithTimeout(context.Background(), storeTimeout)
	defer cancel()
	if err := s.claims.Release(ctx, r.claim); err != nil {
		r.log().Warn().Err(err).Msg("failed to release the claim of a stuck room: restarting it here")
		return false
	}
	return true
}
