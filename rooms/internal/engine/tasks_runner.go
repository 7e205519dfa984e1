package engine

import (
	"context"
	"errors"
	"runtime/pprof"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/task"
)

const (
	taskTimeout = 30 * time.Second // per attempt
	// The limits are per function, so that functions do not delay each other. One function may call several services,
	// which the host cannot tell apart. So an attempt counts against maxNewTaskRuns only for taskIsNewFor. That paces a
	// burst, and hanging attempts do not block new ones.
	maxNewTaskRuns = 64
	taskIsNewFor   = 100 * time.Millisecond
	maxTaskRuns    = 4096
	// maxTaskQueue is the maximum number of queued attempts per function. Further ones are retried like failures.
	maxTaskQueue = 1024
)

var errTaskLate = errors.New("task timed out after " + taskTimeout.String())

// taskRunner runs task functions.
type taskRunner struct {
	withhold func(rooms.Task) *rooms.TaskError // see Config.WithholdTask
	metrics  *taskMetrics
	mu       sync.Mutex
	lines    map[taskName]*taskQueue // one per task of each kind; guarded by mu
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

func newTaskRunner(reg prometheus.Registerer, kinds map[string]*rooms.Kind, withhold func(rooms.Task) *rooms.TaskError) *taskRunner {
	return &taskRunner{withhold: withhold, metrics: newTaskMetrics(reg, kinds), lines: map[taskName]*taskQueue{}}
}

// run runs a task's function when its turn comes. report is called once, on any goroutine.
func (t *taskRunner) run(ctx context.Context, kind string, a task.Attempt, report func(task.Outcome)) {
	if t.withhold != nil {
		if why := t.withhold(a.Task); why != nil {
			report(task.Outcome{N: a.N, Failed: why})
			return
		}
	}
	if !t.line(taskName{kind, a.Task.Name}, taskRun{ctx, a, report}) {
		report(task.Outcome{N: a.N, Err: task.ErrQueueFull})
	}
}

// line starts or queues an attempt. It returns false if the queue is full.
func (t *taskRunner) line(name taskName, next taskRun) bool {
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
func (t *taskRunner) beginLocked(name taskName, line *taskQueue) {
	for len(line.waiting) > 0 && line.recent < maxNewTaskRuns && line.running < maxTaskRuns {
		line.recent++
		line.running++
		go t.work(name, line, line.waiting[0])
		line.waiting[0], line.waiting = taskRun{}, line.waiting[1:]
	}
}

// work runs one attempt, and then frees its slots.
func (t *taskRunner) work(name taskName, line *taskQueue, r taskRun) {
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
func (t *taskRunner) try(name taskName, r taskRun) {
	if err := r.ctx.Err(); err != nil {
		r.report(task.Outcome{N: r.attempt.N, Err: err})
		return
	}
	ctx, cancel := context.WithTimeout(r.ctx, taskTimeout)
	defer cancel()
	began := time.Now()
	o := task.Outcome{N: r.attempt.N, Err: errGoexit} // unless it returns
	returned := make(chan struct{})
	go func() {
		defer close(returned)
		pprof.SetGoroutineLabels(pprof.WithLabels(ctx, pprof.Labels("kind", name.kind))) // it may have been started by another room
		o = r.attempt.Run(ctx)
	}()
	late := time.NewTimer(taskTimeout + time.Second)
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
