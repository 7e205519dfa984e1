package actor

import (
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/wire"
)

// A task belongs to its room from RunTask until its result is delivered. Both
// events are as durable as any other. In between, the host runs the task's
// function as often as necessary. This file connects taskQueue to the Room.

// RunTask implements rooms.RunTask.
func (r *Room) RunTask(name string, payload []byte) error {
	if r.readOnly {
		return nil
	}
	if err := r.tasks.admit(r.cfg.Kind.Tasks[name], payload); err != nil {
		r.log.Error("task not run", slog.String("task", wire.Text(name)), slog.Any("error", err))
		return fmt.Errorf("run task %.70q: %w", name, err)
	}
	r.numberTasks()
	asked, marker := r.commit.Journaled(), r.commit.Journaling() && !r.commit.Stopping()
	if marker {
		asked = r.commit.NextEntry() // the marker, or an entry that is stored with it
	}
	r.tasks.add(&task{Name: name, Payload: slices.Clone(payload), Asked: r.now.UnixNano(), asked: asked}, marker)
	r.commit.Hurry(r.tasks.numbered)
	return nil
}

// numberTasks allocates the task queue and sets its first number, if the kind
// has tasks.
func (r *Room) numberTasks() {
	if r.tasks.Last != 0 || len(r.cfg.Kind.Tasks) == 0 {
		return
	}
	if r.tasks == &noTasks {
		r.tasks = new(taskQueue)
	}
	r.tasks.number(r.cfg.Incarnation, r.lineage.epoch, r.journal.replaying, r.commit.NextCheckpoint())
}

// taskPart is the part for tasks.
type taskPart struct{ r *Room }

// needs does not keep a closed room open, because the host takes over its tasks.
func (p taskPart) needs() Needs {
	q := p.r.tasks
	pending := len(q.Waiting) > 0
	return Needs{Running: q.running() > 0, Due: pending, ResumeAt: q.next(), Unsettled: pending || !p.r.commit.Durable(q.settled)}
}

func (p taskPart) next() time.Time {
	if p.r.ending.on && !p.r.hasDelayedOutput() {
		return time.Time{}
	}
	return p.r.tasks.next()
}

// markJournal records that tasks are pending, as a result for the nonexistent
// task 0. Builds without tasks cannot decode that entry, so they reject the
// journal, just as they reject a checkpoint in tasksFormat.
func (p taskPart) markJournal() {
	if r := p.r; r.tasks.takeMarker() {
		r.note(Entry{Kind: EntryTask})
	}
}

// Attempts returns the durable tasks that are due to run. The host must call
// FinishAttempt for each.
func (r *Room) Attempts(now time.Time) []Attempt {
	if len(r.tasks.Waiting) == 0 || r.failure != nil {
		return nil
	}
	return r.tasks.due(r.taskOwner(), r.Clock(now), r.commit.Durable)
}

func (r *Room) taskOwner() taskOwner {
	return taskOwner{room: r.cfg.Room, incarnation: r.cfg.Incarnation, funcs: r.cfg.Kind.Tasks, log: r.log}
}

// WaitingTasks returns the number of pending tasks.
func (r *Room) WaitingTasks() int { return len(r.tasks.Waiting) }

// FinishAttempt handles the outcome of an attempt.
func (r *Room) FinishAttempt(now time.Time, o Outcome) {
	if !r.beginEvent(now) || !r.tasks.tried(r.taskOwner(), r.Clock(now), &o) {
		return
	}
	if r.runs() {
		r.record(Entry{Kind: EntryTask, Count: o.N, Data: o.Answer, Failed: o.Failed})
	}
	r.finishTask(o.N, o.Answer, o.Failed)
}

// finishTask removes a task and passes its result to the handler.
func (r *Room) finishTask(n uint64, answer []byte, failed *rooms.TaskError) {
	t := r.tasks.take(n)
	if t == nil {
		return
	}
	r.commit.Changed()
	if h, ok := r.game.handler.(rooms.Tasked); ok && r.runs() {
		done := r.taskOwner().describe(t, r.now)
		done.Again = false // a replay would not know the value
		r.call(callOf(callDone, 0, t.Name, t.N), t.Name, func() { h.Done(r, done, answer, failed) })
	}
	r.tasks.settled = r.commit.Current()
}

// holdTasks keeps the tasks of a migrated room from running until the room is
// saved, because the store may not have them.
func (r *Room) holdTasks() {
	if len(r.tasks.Waiting) == 0 {
		return
	}
	if r.cfg.Kind.Durability.Journaled() {
		r.tasks.holdUntil(r.commit.NextEntry())
	} else {
		r.tasks.holdUntil(r.commit.Unjournaled())
	}
}
