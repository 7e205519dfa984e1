package tasks

import (
	"context"
	"sync"
	"time"

	"github.com/limpet-games/limpet/rooms/internal/actor/task"
	"github.com/limpet-games/limpet/rooms/internal/engine/reminder"
	"github.com/limpet-games/limpet/snapshot"
)

// Set holds the running attempts of one instance. The zero value has none, and so has a nil pointer, on which all methods
// but Start and Store may be called. The room's loop owns it.
type Set struct {
	ctx      context.Context // of running tasks; nil before the first
	cancel   context.CancelFunc
	outcomes *outcomes
	awaited  awaitedTasks // safe for concurrent use
	stored   bool         // the tasks are in a reminder, for after the room closes
	left     bool         // they have outlived the room
}

// Room is what a [Set] reads of a room that closes. An *actor.Room implements it.
type Room interface {
	WaitingTasks() int
	OrphanedTasks() *task.Orphans
}

// Start starts an attempt for a room of the given kind. loop is woken when there are Outcomes. They pass through a queue
// of their own, which a closed room's tasks take with them.
func (s *Set) Start(t *Runner, kind string, a task.Attempt, loop reminder.Waker) {
	if s.ctx == nil {
		s.ctx, s.cancel = context.WithCancel(t.cfg.Context())
		s.outcomes = &outcomes{waker: loop}
	}
	s.awaited.begin(time.Now(), a)
	t.run(s.ctx, kind, a, s.outcomes.add)
}

// Outcomes returns the outcomes since the last call.
func (s *Set) Outcomes() []task.Outcome {
	if s == nil || s.outcomes == nil {
		return nil
	}
	return s.outcomes.take()
}

// Handled records that the room has handled an outcome.
func (s *Set) Handled(o task.Outcome) { s.awaited.end(o) }

// DelaysMove reports whether a planned move should wait for the attempts. Any goroutine may call it.
func (s *Set) DelaysMove(now time.Time) bool { return s != nil && s.awaited.delayMove(now) }

// Store encodes the tasks of a closing room, which the caller must store in its reminder.
func (s *Set) Store(room Room) ([]byte, error) {
	s.stored = true
	return room.OrphanedTasks().Encode()
}

// Leave makes the host continue the tasks of a room that has closed under the given claim.
func (s *Set) Leave(t *Runner, c snapshot.Claim, room Room) {
	if s == nil {
		return
	}
	s.left = true
	ctx, cancel := s.ctx, s.cancel
	if room.WaitingTasks() == 0 && !s.stored {
		if cancel != nil {
			cancel()
		}
		return
	}
	if ctx == nil {
		ctx, cancel = context.WithCancel(t.cfg.Context())
	}
	rem := reminder.Last(c)
	rem.Version++
	run := leftRun{runner: t, rem: rem, stored: s.stored, tasks: room.OrphanedTasks(), outcomes: s.outcomes}
	t.cfg.Go(func() {
		defer cancel()
		run.run(ctx)
	})
}

// End cancels the attempts of an instance that has ended, which the next instance runs again. If Leave was called, it
// reports that instead.
func (s *Set) End() (left bool) {
	if s != nil && !s.left && s.cancel != nil {
		s.cancel()
	}
	return s != nil && s.left
}

// outcomes queues the results of attempts. Its methods are safe for concurrent use.
type outcomes struct {
	mu    sync.Mutex
	list  []task.Outcome // at most one for each task of the room
	waker reminder.Waker
}

func (t *outcomes) add(o task.Outcome) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.list = append(t.list, o)
	t.waker.Wake()
}

// notify replaces what add wakes.
func (t *outcomes) notify(w reminder.Waker) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.waker = w
}

func (t *outcomes) take() []task.Outcome {
	t.mu.Lock()
	defer t.mu.Unlock()
	list := t.list
	t.list = nil
	return list
}
