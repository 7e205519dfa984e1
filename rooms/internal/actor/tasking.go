package actor

import (
	"fmt"
	"log/slog"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/call"
	"github.com/limpet-games/limpet/rooms/internal/actor/checkpoint"
	"github.com/limpet-games/limpet/rooms/internal/actor/deadline"
	"github.com/limpet-games/limpet/rooms/internal/actor/env"
	"github.com/limpet-games/limpet/rooms/internal/actor/game"
	"github.com/limpet-games/limpet/rooms/internal/actor/journal"
	"github.com/limpet-games/limpet/rooms/internal/actor/member"
	"github.com/limpet-games/limpet/rooms/internal/actor/part"
	"github.com/limpet-games/limpet/rooms/internal/actor/poison"
	"github.com/limpet-games/limpet/rooms/internal/actor/retry"
	"github.com/limpet-games/limpet/rooms/internal/actor/task"
	"github.com/limpet-games/limpet/wire"
)

// tasking is the part that connects package task.
type tasking struct {
	part.Base
	env   *env.Env
	calls *call.Caller
	out   *member.Output
	retry *retry.Part
	queue *task.Queue
}

func newTasking(e *env.Env, calls *call.Caller, out *member.Output, results *retry.Part) *tasking {
	return &tasking{env: e, calls: calls, out: out, retry: results, queue: newTaskQueue(e)}
}

func newTaskQueue(e *env.Env) *task.Queue {
	return task.NewQueue(task.Owner{Room: e.Room, Incarnation: e.Incarnation, Funcs: e.Kind.Tasks, Log: e.Log}, &e.Commit)
}

// pending returns the queue. p may be nil, and so is the queue then.
func (p *tasking) pending() *task.Queue {
	if p == nil {
		return nil
	}
	return p.queue
}

// run implements rooms.RunTask. p may be nil.
func (p *tasking) run(e *env.Env, name string, payload []byte) error {
	if e.ReadOnly {
		return nil
	}
	if err := p.pending().Check(name, payload); err != nil {
		e.Log.Error("task not run", slog.String("task", wire.Text(name)), slog.Any("error", err))
		return fmt.Errorf("run task %.70q: %w", name, err)
	}
	p.queue.Number(e.EventEpoch, e.Replaying)
	p.queue.Add(e.Clock.Now, name, payload)
	return nil
}

func (p *tasking) Dispatch(o part.Outside) {
	for _, a := range p.queue.Attempts(p.env.Clock.Latest()) {
		o.RunTask(a)
	}
}

// finish handles the outcome of an attempt.
func (p *tasking) finish(o task.Outcome) {
	if !p.queue.Tried(p.env.Clock.Latest(), &o) {
		return
	}
	e := journal.Entry{Kind: journal.Task, Count: o.N, Data: o.Answer, Failed: o.Failed}
	if p.env.Runs() {
		p.env.Record(e)
	}
	p.apply(&e)
}

// apply applies an journal.Task: it removes the task and passes its result to the handler.
func (p *tasking) apply(e *journal.Entry) {
	p.queue.Finish(p.env.Clock.Now, e.Count, func(t rooms.Task) {
		if game.Is[rooms.Tasked](p.calls.Game.Handler) && p.env.Runs() {
			d := checkpoint.Delivery{Kind: poison.Done, Name: t.Name, Key: t.Key, Sent: t.Payload, Age: t.Age, Data: e.Data, Failed: e.Failed}
			p.retry.Deliver(poison.OfCall(poison.Done, 0, t.Name, e.Count), &d)
		}
	})
}

// Needs does not keep a closed room open, because the host takes over its tasks.
func (p *tasking) Needs() part.Needs {
	q := p.queue
	flags := part.Running.When(q.Running()) | part.Due.When(q.Len() > 0) | part.Unsettled.When(!q.Settled())
	return part.Needs{Flags: flags, ResumeAt: deadline.InstantOf(q.Next())}
}

func (p *tasking) Next() time.Time {
	if p.env.Closed() && !p.out.Feed.Lingers() {
		return time.Time{}
	}
	return p.queue.Next()
}

// MarkJournal records that tasks are pending, as a result for the nonexistent
// task 0. Builds without tasks cannot decode that entry, so they reject the
// journal, just as they reject a checkpoint in checkpoint.TasksFormat.
func (p *tasking) MarkJournal() {
	if p.queue.TakeMarker() {
		p.env.Note(journal.Entry{Kind: journal.Task})
	}
}

func (p *tasking) Save(s *checkpoint.Body) {
	p.queue.Number(p.env.EventEpoch, p.env.Replaying)
	s.Tasks, s.TaskKeys = p.queue.Saved(), p.queue.Keys()
	if p.queue.Len() > 0 {
		s.Require(checkpoint.TasksFormat)
	}
}

func (p *tasking) Restore(s *checkpoint.Body) error {
	if err := p.queue.Restore(s.Tasks, s.Epoch); err != nil {
		return err
	}
	p.queue.RestoreKeys(s.TaskKeys)
	switch { // after a migration, the store may not have the tasks
	case !p.env.Origin.Migrated(), p.queue.Len() == 0:
	case p.env.Kind.Durability.Journaled():
		p.queue.Hold(p.env.Commit.NextEntry())
	default:
		p.queue.Hold(p.env.Commit.Unjournaled())
	}
	return nil
}

func storedTasks(b *checkpoint.Body, entries [][]byte) part.Needs {
	return part.Needs{Flags: part.Due.When(b.Tasks != nil && len(b.Tasks.Waiting) > 0 || journal.Has(entries, journal.Task))}
}
