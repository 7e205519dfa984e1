// Package runqueue runs short jobs on as few goroutines as keep them from waiting for each other.
//
// With a goroutine for each room, every step would begin on a stack that other rooms have pushed out of the CPU's cache, and
// the garbage collector would scan thousands of them.
package runqueue

import (
	"runtime"
	"slices"
	"sync"

	"github.com/limpet-games/limpet/internal/sys/stack"
)

// Job is a unit of work. It may block.
type Job interface{ Run() }

// minTurn is the least number of jobs in a turn.
const minTurn = 128

// Queue starts jobs in the order in which they were added. A worker runs one after the other. While jobs wait, one more worker is
// always ready, so a free CPU takes part, and a job that blocks or is preempted delays no other. It is safe for concurrent use.
//
// Other goroutines get the CPU between turns. A turn covers all jobs that wait when it begins, as a round of Go's scheduler would
// if each had a goroutine. Otherwise one goroutine that computes would limit the rate of all jobs.
type Queue struct {
	wake    chan struct{} // for idle workers; capacity 1
	maxIdle int

	mu     sync.Mutex
	jobs   []Job // those from head on wait; guarded by mu, like the other fields
	head   int
	left   int  // jobs in the current turn
	spent  bool // the last turn has ended, and the queue has not been empty since
	spare  bool // a worker has been woken, and has not looked for a job yet
	idle   int
	closed bool
}

// New returns an empty queue, which must be closed if it has had a job.
func New() *Queue { return &Queue{wake: make(chan struct{}, 1), maxIdle: runtime.GOMAXPROCS(0) + 1} }

// Close makes the workers exit when they have no job. It does not wait for them, because a job may never return. It must be
// called only once.
func (q *Queue) Close() {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.closed, q.idle = true, 0
	close(q.wake)
}

// Add queues a job. It never blocks, so the caller must bound the jobs.
func (q *Queue) Add(j Job) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.jobs) == cap(q.jobs) && 2*q.head >= len(q.jobs) {
		q.jobs, q.head = slices.Delete(q.jobs, 0, q.head), 0
	}
	q.jobs = append(q.jobs, j)
	q.keepSpareLocked()
}

func (q *Queue) keepSpareLocked() {
	if q.spare || q.head == len(q.jobs) {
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
	if q.spent { // a goroutine that is woken runs ahead of those that have yielded or were preempted
		q.mu.Unlock()
		runtime.Gosched()
		q.mu.Lock()
	}
	if q.spare = false; q.left == 0 {
		q.left = max(minTurn, len(q.jobs)-q.head)
	}
	for q.left > 0 && q.head < len(q.jobs) {
		j := q.jobs[q.head]
		q.jobs[q.head] = nil
		q.head, q.left, q.spent = q.head+1, q.left-1, q.left == 1
		q.keepSpareLocked()
		q.mu.Unlock()
		j.Run()
		q.mu.Lock()
	}
	if q.head == len(q.jobs) {
		q.left, q.spent = 0, false
	}
	if idle = !q.closed && q.idle < q.maxIdle; idle {
		q.idle++
	}
	q.mu.Unlock()
	return idle
}
