// Package tasks runs the attempts that rooms ask for. Package task, below the room, decides which those are.
//
// A host has one [Runner], and each instance whose kind has tasks has a [Set]. These invariants hold:
//
//  1. Each attempt has exactly one outcome, even if its function hangs or is never called.
//  2. The limits are per function, so a slow service delays no other.
//  3. An instance that ends cancels its attempts, unless its room has closed. Then the host finishes the tasks, and keeps
//     them in a reminder in case it crashes.
package tasks

import (
	"context"
	"errors"
	"runtime/pprof"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/task"
)

// Timeout is the time that an attempt may take.
const Timeout = 30 * time.Second

const (
	// The limits are per function, so that functions do not delay each other. One function may call several services,
	// which the host cannot tell apart. So an attempt counts against maxNewTaskRuns only for taskIsNewFor. That paces a
	// burst, and hanging attempts do not block new ones.
	maxNewTaskRuns = 64
	taskIsNewFor   = 100 * time.Millisecond
	maxTaskRuns    = 4096
	// maxTaskQueue is the maximum number of queued attempts per function. Further ones are retried like failures.
	maxTaskQueue = 1024
)

var (
	errTaskLate = errors.New("task timed out after " + Timeout.String())
	errGoexit   = errors.New("code has called runtime.Goexit")
)

// Runner runs task functions. Its methods are safe for concurrent use.
type Runner struct {
	cfg     Config
	metrics *taskMetrics
	mu      sync.Mutex
	lines   map[taskName]*taskQueue // one per task of each kind; guarded by mu
}

type taskName struct{ kind, task string }

// taskQueue holds the queued attempts of one function.
type taskQueue struct {
	running int
	recent  int // running attempts that started less than taskIsNewFor ago
	waiting []taskRun
}

type taskRun struct {
	ctx     context.Context
	attempt task.Attempt
	report  func(task.Outcome)
}

// Config configures a [Runner].
type Config struct {
	Kinds map[string]*rooms.Kind
	// Withhold, if set, returns the error with which a task fails instead of running, or nil. It must not block.
	Withhold func(rooms.Task) *rooms.TaskError
	// Reminders stores the tasks of closed rooms.
	Reminders Reminders
	// Context returns the context that ends when the host stops.
	Context func() context.Context
	// Go runs a function in a goroutine, for which the host waits when it stops.
	Go func(func())

	Log     zerolog.Logger
	Metrics prometheus.Registerer // nil registers no metrics
}

// NewRunner returns a runner for the tasks of the given kinds.
func NewRunner(cfg Config) *Runner {
	return &Runner{cfg: cfg, metrics: newTaskMetrics(cfg.Metrics, cfg.Kinds), lines: map[taskName]*taskQueue{}}
}

// run runs a task's function when its turn comes. report is called once, on any goroutine.
func (t *Runner) run(ctx context.Context, kind string, a task.Attempt, report func(task.Outcome)) {
	if t.cfg.Withhold != nil {
		if why := t.cfg.Withhold(a.Task); why != nil {
			report(task.Outcome{N: a.N, Failed: why})
			return
		}
	}
	if !t.line(taskName{kind, a.Task.Name}, taskRun{ctx, a, report}) {
		report(task.Outcome{N: a.N, Err: task.ErrQueueFull})
	}
}

// line starts or queues an attempt. It returns false if the queue is full.
func (t *Runner) line(name taskName, next taskRun) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	line := t.lines[name]
	if line == nil {
		line = new(taskQueue)
		t.lines[name] = line
	}
	if len(line.waiting) >= maxTaskQueue {
		return false
	}
	line.waiting = append(line.waiting, next)
	t.beginLocked(name, line)
	return true
}

// beginLocked starts as many queued attempts as the limits allow.
func (t *Runner) beginLocked(name taskName, line *taskQueue) {
	for len(line.waiting) > 0 && line.recent < maxNewTaskRuns && line.running < maxTaskRuns {
		line.recent++
		line.running++
		go t.work(name, line, line.waiting[0])
		line.waiting[0], line.waiting = taskRun{}, line.waiting[1:]
	}
}

// work runs one attempt, and then frees its slots.
func (t *Runner) work(name taskName, line *taskQueue, r taskRun) {
	leave := func(count *int) {
		t.mu.Lock()
		defer t.mu.Unlock()
		*count--
		t.beginLocked(name, line)
	}
	aged := time.AfterFunc(taskIsNewFor, func() { leave(&line.recent) })
	t.try(name, r)
	if aged.Stop() {
		leave(&line.recent)
	}
	leave(&line.running)
}

// try runs one attempt. A function that ignores its context is reported as timed out, but keeps its slot until it
// returns.
func (t *Runner) try(name taskName, r taskRun) {
	if err := r.ctx.Err(); err != nil {
		r.report(task.Outcome{N: r.attempt.N, Err: err})
		return
	}
	ctx, cancel := context.WithTimeout(r.ctx, Timeout)
	defer cancel()
	began := time.Now()
	o := task.Outcome{N: r.attempt.N, Err: errGoexit} // unless it returns
	returned := make(chan struct{})
	go func() {
		defer close(returned)
		pprof.SetGoroutineLabels(pprof.WithLabels(ctx, pprof.Labels("kind", name.kind))) // it may have been started by another room
		o = r.attempt.Run(ctx)
	}()
	late := time.NewTimer(Timeout + time.Second)
	defer late.Stop()
	select {
	case <-returned:
		t.metrics.ran(name, o, began)
		r.report(o)
	case <-late.C:
		o := task.Outcome{N: r.attempt.N, Err: errTaskLate}
		t.metrics.ran(name, o, began)
		r.report(o)
		<-returned
	}
}
