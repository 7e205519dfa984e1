package actor

import (
	"cmp"
	"fmt"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/commit"
	"github.com/limpet-games/limpet/wire"
)

// taskQueue holds the pending tasks of a running room. It adds durability to
// the schedule of taskList: it numbers tasks so that their keys survive a
// failover, and runs a task only after the event that created it is durable.
type taskQueue struct {
	taskList
	settled  commit.Promise // covers the last result
	base     uint64         // epoch of the checkpoint that the room started from, if that had no task numbers
	numbered commit.Promise // a checkpoint with task numbers, if a replay without it would number them differently
	unmarked bool           // a task was added since the last journal marker
}

// noTasks is the shared, read-only queue of rooms that have never had a task.
var noTasks taskQueue

// restoreTasks returns the queue for the tasks in a checkpoint of the given
// epoch. s is nil if it has no task numbers.
func restoreTasks(s *taskList, epoch wire.Epoch, kindHasTasks bool) (*taskQueue, error) {
	switch {
	case s != nil:
		if err := s.check(); err != nil {
			return nil, err
		}
		return &taskQueue{taskList: *s}, nil
	case kindHasTasks:
		return &taskQueue{base: uint64(epoch)}, nil
	}
	return &noTasks, nil
}

// saved returns the queue's part of a checkpoint, or nil if it has no task numbers.
func (q *taskQueue) saved() *taskList {
	if q.Last == 0 {
		return nil
	}
	return &q.taskList
}

// number sets the number that precedes the first task. Numbers are part of
// idempotency keys, so they depend only on what the room started from: a task
// that is created again after a rewind gets the same number. Numbering starts
// at the incarnation, unless the checkpoint had no numbers. A build without
// tasks may then have dropped them, and they were below that checkpoint's
// epoch.
//
// Earlier builds count from the epoch of the first task, and their journals
// identify results by those numbers. So a replay counts the same way, and
// different numbers are used only after nextCheckpoint has stored them.
func (q *taskQueue) number(incarnation wire.Incarnation, epoch wire.Epoch, replaying bool, nextCheckpoint commit.Promise) {
	if replaying {
		q.Last = uint64(epoch)
		return
	}
	if q.Last = cmp.Or(q.base, uint64(incarnation)); q.Last != uint64(epoch) {
		q.numbered = nextCheckpoint
	}
}

// admit returns an error if a task with this function and payload cannot be added.
func (q *taskQueue) admit(f rooms.TaskFunc, payload []byte) error {
	switch size := q.size(); {
	case f == nil:
		return errNoTask
	case len(payload) > rooms.MaxTaskBytes:
		return fmt.Errorf("payload has %d bytes; the limit is %d", len(payload), rooms.MaxTaskBytes)
	case len(q.Waiting) >= rooms.MaxTasks || size+len(payload) > rooms.MaxTaskBytes:
		return fmt.Errorf("too many pending tasks: %d with %d bytes", len(q.Waiting), size)
	}
	return nil
}

// add numbers t and appends it. If marker is set, the journal needs a marker
// for it; see takeMarker.
func (q *taskQueue) add(t *task, marker bool) {
	q.Last++
	t.N = q.Last
	q.Waiting = append(q.Waiting, t)
	q.unmarked = q.unmarked || marker
}

// takeMarker reports whether the caller must now record in the journal that
// tasks are pending.
func (q *taskQueue) takeMarker() bool {
	if !q.unmarked {
		return false
	}
	q.unmarked = false
	return len(q.Waiting) > 0
}

// holdUntil keeps the pending tasks from running until p is durable.
func (q *taskQueue) holdUntil(p commit.Promise) {
	for _, t := range q.Waiting {
		t.asked = p
	}
}

// due returns an attempt for each task that is durable and due, and marks the
// task as running.
func (q *taskQueue) due(o taskOwner, now time.Time, durable func(commit.Promise) bool) []Attempt {
	if !durable(q.numbered) {
		return nil
	}
	return q.attempts(o, now, func(t *task) bool { return durable(t.asked) })
}
