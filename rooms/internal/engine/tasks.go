package engine

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor"
)

// tasking is what a copy of a room has of its tasks. The loop owns it, except for what is said otherwise.
type tasking struct {
	ctx      context.Context // of the functions that run; nil before the first
	cancel   context.CancelFunc
	outcomes *taskOutcomes
	stored   bool // the tasks are in a reminder, for after the room's end
	left     bool // they have outlived the room
	reminder reminding
}

// newTasking returns the tasking of a copy. If an earlier copy had the room, it may have left a reminder.
func newTasking(followsCopy bool) *tasking {
	t := new(tasking)
	t.reminder.stale.Store(followsCopy)
	return t
}

// taskOutcomes collects what came of tasks, for whoever waits for it. It may be used by several goroutines.
type taskOutcomes struct {
	mu   sync.Mutex
	list []actor.Outcome // at most one for each task of the room
	wake func()          // does not block
}

func (t *taskOutcomes) add(o actor.Outcome) {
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

func (t *taskOutcomes) take() []actor.Outcome {
	t.mu.Lock()
	defer t.mu.Unlock()
	list := t.list
	t.list = nil
	return list
}

// runTasks has the tasks run that are due.
func (r *room) runTasks(now time.Time) {
	for _, a := range r.actor.Attempts(now) {
		if r.tasks.ctx == nil {
			r.tasks.ctx, r.tasks.cancel = context.WithCancel(r.host.ctx)
			r.tasks.outcomes = &taskOutcomes{wake: r.box.wake}
		}
		r.host.tasks.run(r.tasks.ctx, r.kind.Name, a, r.tasks.outcomes.add)
	}
}

// takeOutcomes gives the room what came of its tasks.
func (r *room) takeOutcomes(now time.Time) error {
	if r.tasks == nil || r.tasks.outcomes == nil {
		return nil
	}
	for _, o := range r.tasks.outcomes.take() {
		r.actor.Tried(now, o)
		if err := r.failed(); err != nil {
			return err
		}
	}
	return nil
}

// endTasks ends what runs for a copy that is over. The room's next copy runs it again.
func (r *room) endTasks() {
	if r.tasks == nil || r.tasks.left {
		return
	}
	if r.tasks.cancel != nil {
		r.tasks.cancel()
	}
	if r.close.asked { // the close has failed, so its tasks must not be written later
		r.host.reminders.writer.drop(r.lastReminder())
	} else {
		r.host.reminders.writer.release(r.reminder())
	}
}

// runsTasks reports whether a task is being run.
func (r *room) runsTasks() bool {
	_, run := r.actor.WaitingTasks()
	return run > 0
}

// busyWithTasks reports whether the room has to stay in memory for its tasks.
func (r *room) busyWithTasks() bool {
	all, run := r.actor.WaitingTasks()
	return run > 0 || all > 0 && r.host.reminders.store == nil
}

const (
	taskWithin = 30 * time.Second // the time for a task's function
	// maxTaskRuns bounds how often a host runs one function at once. So a service that hangs keeps no task from another.
	maxTaskRuns = 64
	// maxTaskLine bounds the runs that wait for these to end. Others are put off like those that did not work.
	maxTaskLine = 1024
)

var errTaskLate = errors.New("the function did not return within " + taskWithin.String())

// taskRunner runs tasks' functions.
type taskRunner struct {
	metrics *taskMetrics
	mu      sync.Mutex
	lines   map[taskName]*taskLine // guarded by mu; as many as the kinds have tasks
}

type taskName struct{ kind, task string }

// taskLine has the runs of one function that wait for others to end.
type taskLine struct {
	running int
	waiting []taskRun
}

type taskRun struct {
	ctx     context.Context
	attempt actor.Attempt
	report  func(actor.Outcome)
}

func newTaskRunner(reg prometheus.Registerer, kinds map[string]*rooms.Kind) *taskRunner {
	return &taskRunner{metrics: newTaskMetrics(reg, kinds), lines: map[taskName]*taskLine{}}
}

// run runs a task's function when its turn comes. report is called once, on any goroutine.
func (t *taskRunner) run(ctx context.Context, kind string, a actor.Attempt, report func(actor.Outcome)) {
	if !t.line(taskName{kind, a.Task.Name}, taskRun{ctx, a, report}) {
		report(actor.Outcome{N: a.N, Err: actor.ErrManyTasks})
	}
}

// line begins a run or has it wait. It returns false if too many wait already.
func (t *taskRunner) line(name taskName, next taskRun) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	line := t.lines[name]
	if line == nil {
		line = new(taskLine)
		t.lines[name] = line
	}
	switch {
	case line.running < maxTaskRuns:
		line.running++
		go t.work(name, line, next)
	case len(line.waiting) < maxTaskLine:
		line.waiting = append(line.waiting, next)
	default:
		return false
	}
	return true
}

// work makes one run after the other, until none waits.
func (t *taskRunner) work(name taskName, line *taskLine, r taskRun) {
	for more := true; more; {
		t.try(name, r)
		t.mu.Lock()
		if more = len(line.waiting) > 0; more {
			r, line.waiting = line.waiting[0], line.waiting[1:]
		} else {
			line.running, line.waiting = line.running-1, nil
		}
		t.mu.Unlock()
	}
}

// try makes one run. A function that does not heed the end of its context is reported as late, and keeps its place in the
// line until it returns.
func (t *taskRunner) try(name taskName, r taskRun) {
	if err := r.ctx.Err(); err != nil {
		r.report(actor.Outcome{N: r.attempt.N, Err: err})
		return
	}
	ctx, cancel := context.WithTimeout(r.ctx, taskWithin)
	defer cancel()
	began := time.Now()
	var o actor.Outcome
	returned := make(chan struct{})
	go func() {
		defer close(returned)
		o = r.attempt.Run(ctx)
	}()
	late := time.NewTimer(taskWithin + time.Second)
	defer late.Stop()
	select {
	case <-returned:
		t.metrics.ran(name, o, began)
		r.report(o)
	case <-late.C:
		o := actor.Outcome{N: r.attempt.N, Err: errTaskLate}
		t.metrics.ran(name, o, began)
		r.report(o)
		<-returned
	}
}
