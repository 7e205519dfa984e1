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

// maxTurn is the number of jobs after which a worker exits, so that other goroutines get their turn.
const maxTurn = 128

// Queue starts jobs in the order in which they were added. A worker runs one after the other. While jobs wait, one more worker is
// always ready, so a free CPU takes part, and a job that blocks or is preempted delays no other. Workers exit when there is no
// job. It is safe for concurrent use.
type Queue struct {
	work func() // q.runWorker, so that starting it does not allocate

	mu    sync.Mutex
	jobs  []Job // those from head on wait; guarded by mu, like the other fields
	head  int
	spare bool // a worker has been started, and has not looked for a job yet
	yield bool // no worker has found the queue empty since the last job was taken
}

// New returns an empty queue.
func New() *Queue {
	q := new(Queue)
	q.work = q.runWorker
	return q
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
	if !q.spare && q.head < len(q.jobs) {
		q.spare = true
		go q.work()
	}
}

func (q *Queue) runWorker() {
	q.mu.Lock()
	if q.yield { // a new goroutine runs ahead of those that have yielded or were preempted
		q.mu.Unlock()
		runtime.Gosched()
		q.mu.Lock()
	}
	q.spare = false
	for n := 0; n < maxTurn && q.head < len(q.jobs); n++ {
		j := q.jobs[q.head]
		q.jobs[q.head] = nil
		q.head, q.yield = q.head+1, true
		q.keepSpareLocked()
		q.mu.Unlock()
		if n == 0 {
			stack.Grow()
		}
		j.Run()
		q.mu.Lock()
	}
	q.yield = q.head < len(q.jobs)
	q.mu.Unlock()
}
