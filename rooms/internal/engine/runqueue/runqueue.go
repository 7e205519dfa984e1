// Package runqueue runs short jobs on as few goroutines as keep them from waiting for each other.
//
// With a goroutine for each room, every step would begin on a stack that other rooms have pushed out of the CPU's cache, and
// the garbage collector would scan thousands of them.
package runqueue

import (
	"context"
	"runtime"
	"slices"
	"sync"
	"time"

	"github.com/limpet-games/limpet/internal/base/sys/stack"
	"github.com/limpet-games/limpet/internal/base/sys/timer"
)

// Job is a unit of work. It may block.
type Job interface{ Run() }

// Lane is a class of jobs. The lanes take turns, so the jobs of one do not wait for a backlog in the other.
type Lane uint8

// The lanes.
const (
	Events Lane = iota // somebody may be waiting for the result
	Timers             // such as ticks
)

const (
	// minTurn is the least number of jobs in a turn.
	minTurn = 128
	// pollEvery is how long jobs may keep a single CPU from the network.
	pollEvery = 4 * time.Millisecond
	// slowPoll is the duration of a poll from which another goroutine has probably computed until it was preempted.
	slowPoll = 10 * time.Millisecond
)

// Queue starts the jobs of each lane in the order in which they were added. A worker runs one after the other. While jobs wait, one
// more worker is always ready, so a free CPU takes part, and a job that blocks or is preempted delays no other. It is safe for
// concurrent use.
//
// Other goroutines get the CPU between turns. A turn covers all jobs that wait when it begins, as a round of Go's scheduler would
// if each had a goroutine. Otherwise one goroutine that computes would limit the rate of all jobs.
//
// On a single CPU, a turn also ends after pollEvery, unless the last poll was slow, and the runtime then polls the network. So a
// backlog waits here, and not on its way from or to the players: a late tick has the latest inputs, and its output leaves at once.
type Queue struct {
	wake    chan struct{} // for idle workers; capacity 1
	maxIdle int
	poll    *timer.Timer // nil unless there is a single CPU; used by the spare

	mu     sync.Mutex
	lanes  [2]fifo   // guarded by mu, like the other fields
	last   Lane      // of the last job
	left   int       // jobs in the current turn
	pollAt time.Time // zero without poll
	long   bool      // the current turn ignores pollAt
	spent  bool      // the last turn has ended, and the queue has not been empty since
	spare  bool      // a worker has been woken, and has not looked for a job yet
	idle   int
	closed bool
}

// New returns an empty queue, which must be closed if it has had a job. clock may be nil, and must otherwise run while jobs wait.
func New(clock *timer.Clock) *Queue {
	procs := runtime.GOMAXPROCS(0)
	q := &Queue{wake: make(chan struct{}, 1), maxIdle: procs + 1}
	if clock != nil && procs == 1 {
		q.poll = clock.New()
	}
	return q
}

// Close makes the workers exit when they have no job. It does not wait for them, because a job may never return. It must be
// called only once.
func (q *Queue) Close() {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.closed, q.idle = true, 0
	close(q.wake)
}

// Add queues a job. It never blocks, so the caller must bound the jobs.
func (q *Queue) Add(j Job, l Lane) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.lanes[l].push(j)
	q.keepSpareLocked()
}

// Await returns when the jobs that are queued have started, or ctx is done.
func (q *Queue) Await(ctx context.Context) {
	reached := make(marker, len(q.lanes))
	q.Add(reached, Events)
	q.Add(reached, Timers)
	for range len(q.lanes) {
		select {
		case <-reached:
		case <-ctx.Done():
		}
	}
}

type marker chan struct{}

func (m marker) Run() { m <- struct{}{} }

func (q *Queue) lenLocked() int { return q.lanes[Events].len() + q.lanes[Timers].len() }

func (q *Queue) popLocked() Job {
	if other := q.last ^ 1; q.lanes[other].len() > 0 {
		q.last = other
	}
	return q.lanes[q.last].pop()
}

func (q *Queue) keepSpareLocked() {
	if q.spare || q.lenLocked() == 0 {
		return
	}
	if q.spare = true; q.idle == 0 {
		go q.work()
		return
	}
	q.idle--
	q.wake <- struct{}{} // it is empty, because there is only one spare
}

func (q *Queue) work() {
	stack.Grow()
	for woken := true; woken && q.runTurn(); {
		_, woken = <-q.wake
	}
}

// runTurn runs jobs, and reports whether the worker then counts as idle.
func (q *Queue) runTurn() (idle bool) {
	q.mu.Lock()
	if q.left == 0 {
		q.beginTurnLocked()
	}
	q.spare = false
	for q.left > 0 && q.lenLocked() > 0 {
		j := q.popLocked()
		if q.left--; !q.long && q.pollDueLocked() {
			q.left = 0
		}
		q.spent = q.left == 0
		q.keepSpareLocked()
		q.mu.Unlock()
		j.Run()
		q.mu.Lock()
	}
	if q.lenLocked() == 0 {
		q.left, q.spent = 0, false
	}
	if idle = !q.closed && q.idle < q.maxIdle; idle {
		q.idle++
	}
	q.mu.Unlock()
	return idle
}

func (q *Queue) pollDueLocked() bool { return q.poll != nil && time.Until(q.pollAt) <= 0 }

// beginTurnLocked is called by the spare. After a turn, it first lets the other goroutines run, and releases q.mu for that.
func (q *Queue) beginTurnLocked() {
	switch q.long = false; {
	case q.spent && q.pollDueLocked():
		q.mu.Unlock()
		began := time.Now()
		q.poll.Set(began, 0)
		<-q.poll.C        // the runtime learns of it by polling the network, which Gosched would put off for up to 10 ms
		runtime.Gosched() // for the goroutines that the same poll has woken
		now := time.Now()
		q.mu.Lock()
		q.pollAt, q.long = now.Add(pollEvery), now.Sub(began) >= slowPoll
	case q.spent: // a goroutine that is woken runs ahead of those that have yielded or were preempted
		q.mu.Unlock()
		runtime.Gosched()
		q.mu.Lock()
	case q.poll != nil:
		q.pollAt = time.Now().Add(pollEvery)
	}
	q.left = max(minTurn, q.lenLocked())
}

// fifo is a queue of jobs that reuses its array.
type fifo struct {
	jobs []Job // those from head on wait
	head int
}

func (f *fifo) len() int { return len(f.jobs) - f.head }

func (f *fifo) push(j Job) {
	if len(f.jobs) == cap(f.jobs) && 2*f.head >= len(f.jobs) {
		f.jobs, f.head = slices.Delete(f.jobs, 0, f.head), 0
	}
	f.jobs = append(f.jobs, j)
}

func (f *fifo) pop() (j Job) {
	j, f.jobs[f.head] = f.jobs[f.head], nil
	f.head++
	return j
}
