// Package task holds the pending tasks of a room, and schedules their attempts.
//
// A task belongs to its room from rooms.RunTask until its result is delivered.
// Both events are as durable as any other. In between, the host runs the task's
// function as often as necessary.
//
// # Reminders
//
// Before a host saves a task, it stores a reminder, by which any host starts the room after a crash. Messages between rooms
// have one too, and an alarm has one 2 s before its time.
//
// When a room closes, it moves its tasks into the reminder, and then writes its tombstone. A crash between the two undoes
// the close, so those tasks count only if the tombstone exists.
//
// In a Redis Cluster, a reminder is in another slot than its room, so the claim cannot keep a former host from writing it.
// Each write therefore has a version that follows from the epoch, and the store ignores lower ones.
//
// The tasks of a closed or unloaded room can be up to 1 s late, and wait 6 s after a store outage or rollback. If only
// their host has lost the store, no other takes them over while gossip still sees it. If a None() room has closed, its task
// is stored only once an attempt has failed.
package task

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/save/commit"
	"github.com/limpet-games/limpet/wire"
)

// Queue holds the pending tasks of a running room. It adds durability to the
// schedule of List: it numbers tasks so that their keys survive a failover, and
// runs a task only after the event that created it is durable. It is not safe
// for concurrent use.
type Queue struct {
	list     List
	owner    Owner
	commit   *commit.Log
	settled  commit.Promise // covers the last result
	base     uint64         // epoch of the checkpoint that the room started from, if that had no task numbers
	numbered commit.Promise // a checkpoint with task numbers, if a replay without it would number them differently
	unmarked bool           // a task was added since the last journal marker
}

// NewQueue returns an empty queue that reports its changes to log.
func NewQueue(o Owner, log *commit.Log) *Queue { return &Queue{owner: o, commit: log} }

// Restore loads the result of Saved from a checkpoint of the given epoch.
func (q *Queue) Restore(s *List, epoch wire.Epoch) error {
	if s == nil {
		q.base = uint64(epoch)
		return nil
	}
	q.list = *s
	return q.list.check()
}

// Saved returns the queue's part of a checkpoint, or nil if it has no task numbers.
func (q *Queue) Saved() *List {
	if q.list.Last == 0 {
		return nil
	}
	return &q.list
}

// Number sets the number that precedes the first task, unless it is set. Call it
// before Add and Saved.
//
// Numbers are part of idempotency keys, so they depend only on what the room
// started from: a task that is created again after a rewind gets the same number.
// Numbering starts at the incarnation, unless the checkpoint had no numbers. A
// build without tasks may then have dropped them, and they were below that
// checkpoint's epoch.
//
// Earlier builds count from the epoch of the first task, and their journals
// identify results by those numbers. So a replay counts the same way, and
// different numbers are used only after a checkpoint has stored them.
func (q *Queue) Number(epoch wire.Epoch, replaying bool) {
	if q.list.Last != 0 || len(q.owner.Funcs) == 0 {
		return
	}
	if replaying {
		q.list.Last = uint64(epoch)
		return
	}
	if q.list.Last = cmp.Or(q.base, uint64(q.owner.Incarnation)); q.list.Last != uint64(epoch) {
		q.numbered = q.commit.NextCheckpoint()
	}
}

// Check returns an error if a task cannot be added. A nil queue accepts none.
func (q *Queue) Check(name string, payload []byte) error {
	if q == nil || q.owner.Funcs[name] == nil {
		return errNoTask
	}
	if len(payload) > rooms.MaxTaskBytes {
		return fmt.Errorf("payload has %d bytes; the limit is %d", len(payload), rooms.MaxTaskBytes)
	}
	if size := q.list.size(); q.Len() >= rooms.MaxTasks || size+len(payload) > rooms.MaxTaskBytes {
		return fmt.Errorf("too many pending tasks: %d with %d bytes", q.Len(), size)
	}
	return nil
}

// Add adds a task that has passed Check.
func (q *Queue) Add(now time.Time, name string, payload []byte) {
	asked := q.commit.Journaled()
	if q.commit.Journaling() && !q.commit.Stopping() {
		asked, q.unmarked = q.commit.NextEntry(), true // the marker, or an entry that is stored with it
	}
	q.list.Last++
	q.list.Waiting = append(q.list.Waiting, &task{N: q.list.Last, Name: name, Payload: slices.Clone(payload), Asked: now.UnixNano(), asked: asked})
	q.commit.Hurry(q.numbered)
}

// TakeMarker reports whether the caller must now record in the journal that
// tasks are pending.
func (q *Queue) TakeMarker() bool {
	unmarked := q.unmarked
	q.unmarked = false
	return unmarked && q.Len() > 0
}

// Hold keeps the pending tasks from running until p is durable.
func (q *Queue) Hold(p commit.Promise) {
	for _, t := range q.list.Waiting {
		t.asked = p
	}
}

// Attempts returns an attempt for each task that is durable and due. The caller
// passes each outcome to Tried.
func (q *Queue) Attempts(now time.Time) []Attempt {
	if !q.commit.Durable(q.numbered) {
		return nil
	}
	return q.list.attempts(q.owner, now, func(t *task) bool { return q.commit.Durable(t.asked) })
}

// Tried reports whether an outcome is final. If so, the caller records it and calls
// Finish. Otherwise the task is retried.
func (q *Queue) Tried(now time.Time, o *Outcome) (final bool) { return q.list.tried(q.owner, now, o) }

// Finish removes task n, if it is pending, and calls deliver with it.
func (q *Queue) Finish(now time.Time, n uint64, deliver func(rooms.Task)) {
	t := q.list.take(n)
	if t == nil {
		return
	}
	q.commit.Changed()
	done := q.owner.describe(t, now)
	done.Again = false // a replay would not know the value
	deliver(done)
	q.settled = q.commit.Current()
}

// Len returns the number of pending tasks. A nil queue has none.
func (q *Queue) Len() int {
	if q == nil {
		return 0
	}
	return len(q.list.Waiting)
}

// Running reports whether an attempt has no outcome yet.
func (q *Queue) Running() bool { return q.list.running() > 0 }

// Settled reports whether the store has no pending task either.
func (q *Queue) Settled() bool { return q.Len() == 0 && q.commit.Durable(q.settled) }

// Next returns the time of the next retry, or zero if none is scheduled.
func (q *Queue) Next() time.Time { return q.list.next() }

// Orphans hands over the pending tasks of a closed room. The outcomes of running
// attempts must be passed to the result, and q must not run the tasks any more.
func (q *Queue) Orphans() *Orphans {
	return &Orphans{owner: q.owner, list: List{Last: q.list.Last, Waiting: slices.Clone(q.list.Waiting)}}
}
