package engine

import (
	"context"
	"sync"
	"time"

	"github.com/limpet-games/limpet/rooms/internal/actor"
	"github.com/limpet-games/limpet/rooms/internal/actor/task"
)

// taskState is the state of an instance's tasks. The loop owns it, except where noted.
type taskState struct {
	ctx      context.Context // of running tasks; nil before the first
	cancel   context.CancelFunc
	outcomes *taskOutcomes
	awaited  awaitedTasks // safe for concurrent use
	stored   bool         // the tasks are in a reminder, for after the room closes
	left     bool         // they have outlived the room
}

// taskOutcomes queues the results of task attempts. Its methods are safe for concurrent use.
type taskOutcomes struct {
	mu   sync.Mutex
	list []task.Outcome // at most one for each task of the room
	wake func()         // does not block
}

func (t *taskOutcomes) add(o task.Outcome) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.list = append(t.list, o)
	t.wake()
}

// notify replaces the function that add calls.
func (t *taskOutcomes) notify(wake func()) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.wake = wake
}

func (t *taskOutcomes) take() []task.Outcome {
	t.mu.Lock()
	defer t.mu.Unlock()
	list := t.list
	t.list = nil
	return list
}

// takeOutcomes delivers task results to the actor.
func (r *room) takeOutcomes(now time.Time) error {
	if r.tasks == nil || r.tasks.outcomes == nil {
		return nil
	}
	for _, o := range r.tasks.outcomes.take() {
		r.actor.Finish(now, actor.TaskResult(o))
		r.tasks.awaited.end(o)
		if err := r.failed(); err != nil {
			return err
		}
	}
	return nil
}

// endTasks cancels the tasks of an instance that has ended. The next instance runs them again.
func (r *room) endTasks() {
	if r.tasks != nil && !r.tasks.left && r.tasks.cancel != nil {
		r.tasks.cancel()
	}
}
