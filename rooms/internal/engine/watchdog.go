package engine

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/limpet-games/limpet/internal/base/cluster/history"
	"github.com/limpet-games/limpet/internal/base/sys/timer"
	"github.com/limpet-games/limpet/rooms/internal/engine/claim"
	"github.com/limpet-games/limpet/rooms/internal/engine/lag"
	"github.com/limpet-games/limpet/rooms/internal/engine/watchdog"
)

// callWatch has what is measured of a room's calls and steps. It is allocated before the room, whose Start it times.
type callWatch struct {
	watchdog.Calls
	labels context.Context // for CPU profiles; nil while the room sleeps
	lag    lag.Steps
	cost   roomCost
}

// mayRest is false in an isolated kind, where a crash is attributed to its room by goroutine ID.
func (c *callWatch) mayRest() bool { return c.Slot() == nil }

// watch is the watchdog. It abandons rooms whose code does not return. A goroutine cannot be killed, so it is leaked
// and the result of its call is ignored.
func (s *Supervisor) watch(ctx context.Context) error {
	if s.cfg.Patient {
		<-ctx.Done()
		return nil
	}
	tick := s.cfg.Alarms.New()
	defer tick.Stop()
	for wait := watchdog.Interval; ; {
		tick.Set(time.Now(), wait)
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
		}
		now, all := time.Now(), s.table.all()
		if wait = watchdog.Interval; len(all) == 0 {
			wait = timer.Aligned(now, 2*watchdog.Interval) // the period of the process's other chores
		}
		s.checkLag(now, wait, all)
		readCPU := sync.OnceValue(s.cfg.readCPU)
		for _, r := range all {
			r.calls.Sample()
			if s.stuck.Abandon(r.id, &r.calls.Calls, readCPU) {
				call := r.calls.HungIn()
				countFailure(s.calls, r.id, "hung", errors.New("no return from "+call))
				s.lag.Delayed(r.id, &r.status, history.CauseRoom, now.Add(-watchdog.StuckAfter), now, "its code did not return")
				s.failures.stuck.Add(1)
				s.table.running.Go(r.abandon)
			}
		}
	}
}

// checkLag records the delays that keep rooms from recording any. next is the time until the watchdog's next round.
func (s *Supervisor) checkLag(now time.Time, next time.Duration, all []*room) {
	if s.lag.Beat(now, next) {
		for _, r := range all {
			r.box.Wake()
		}
	}
	round := s.lag.Check(now, next)
	for _, r := range all {
		round.Record(r.id, &r.status)
		s.lag.JournalLate(r.id, &r.status, r.save.PausedFor(), now)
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
	ev := r.log().Error().Int("left_behind", h.Supervisor.stuck.Count())
	if !h.cfg.Embedded {
		ev.Str("stack", watchdog.StackOf(r.id))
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

func (c *Config) readCPU() *watchdog.CPUReading { return watchdog.ReadCPU(c.CPU) }
