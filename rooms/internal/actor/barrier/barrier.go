// Package barrier holds the functions that a handler has passed to rooms.Room.Durable.
//
// Invariant: the functions run in their order, and nobody sees the effects of one before all that preceded it is durable.
package barrier

import (
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/call"
	"github.com/limpet-games/limpet/rooms/internal/actor/env"
	"github.com/limpet-games/limpet/rooms/internal/actor/journal"
	"github.com/limpet-games/limpet/rooms/internal/actor/poison"
	"github.com/limpet-games/limpet/rooms/internal/save/commit"
)

// barrier is a pending function.
type barrier struct {
	f     func()
	after commit.Promise
	made  uint64      // identifies the barrier, also in a replay
	cause *call.Cause // of the call that has made it, if that is saved together with it
}

// Queue holds the pending functions. It is not saved, so a room that has any must not move. All methods but Add
// treat a nil Queue as empty.
type Queue struct {
	env     *env.Env
	calls   *call.Caller
	pending []barrier
}

// NewQueue returns an empty queue.
func NewQueue(e *env.Env, calls *call.Caller) *Queue { return &Queue{env: e, calls: calls} }

// Len returns the number of pending functions.
func (q *Queue) Len() int {
	if q == nil {
		return 0
	}
	return len(q.pending)
}

// Add calls f once everything that has happened up to now is durable.
func (q *Queue) Add(f func()) {
	if q.env.ReadOnly {
		return
	}
	if len(q.pending) >= rooms.MaxBarriers {
		panic("too many pending Durable functions")
	}
	b := barrier{f: f, made: uint64(q.env.Clock.Now.UnixNano()) + uint64(q.env.Seq) + uint64(len(q.pending))}
	if !q.env.GatesOutput() {
		b.after = q.env.Commit.Barrier()
	} else if !q.env.Replaying {
		b.cause = new(q.calls.Cause())
	}
	q.pending = append(q.pending, b)
}

// maxRounds limits how often, in one batch, functions of Durable may pass further ones to it.
const maxRounds = 16

// Flush runs the functions that wait for nothing. No write can contain a function, so a journaled room calls them
// before the write of the event that has made them.
func (q *Queue) Flush() {
	if q == nil {
		return
	}
	if !q.env.Commit.Checkpointed() {
		q.RunDue()
	}
	for n := 0; n < maxRounds && len(q.pending) > 0 && q.env.GatesOutput(); n++ {
		q.RunDue()
	}
}

// Run runs the first n pending functions.
func (q *Queue) Run(n int) {
	if q == nil {
		return
	}
	due := append([]barrier(nil), q.pending[:min(n, len(q.pending))]...)
	q.pending = append(q.pending[:0], q.pending[len(due):]...)
	for _, b := range due {
		if q.env.Runs() {
			q.call(b)
		}
	}
}

// RunDue runs the functions whose events are durable.
func (q *Queue) RunDue() {
	if q == nil {
		return
	}
	due := 0
	for due < len(q.pending) && q.env.Commit.Durable(q.pending[due].after) {
		due++
	}
	if due > 0 && q.env.Runs() {
		q.env.Record(journal.Entry{Kind: journal.Durable, Count: uint64(due)})
		q.Run(due)
	}
}

// call calls a function. If its failure undoes the call that has made it, it counts as that call's.
func (q *Queue) call(b barrier) {
	if b.cause != nil && q.env.GatesOutput() {
		q.calls.CallFor(b.cause, b.f)
	} else {
		q.calls.Call(poison.OfCall(poison.Durable, 0, "", b.made), "", b.f)
	}
}

// WaitFor makes all pending functions wait for p instead.
func (q *Queue) WaitFor(p commit.Promise) {
	if q == nil {
		return
	}
	for i := range q.pending {
		q.pending[i].after = p
	}
}

// Clear drops the functions of a room that closes. They never run, and must not delay a checkpoint.
func (q *Queue) Clear() {
	if q != nil {
		q.pending = nil
	}
}
