package tasks

import (
	"context"
	"log/slog"
	"time"

	"github.com/limpet-games/limpet/internal/base/sys/timer"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/task"
	"github.com/limpet-games/limpet/rooms/internal/engine/reminder"
	"github.com/limpet-games/limpet/snapshot"
)

// A closing room ends immediately, even with unfinished tasks. They are stored in a reminder before the tombstone, and
// count only if the tombstone exists. Otherwise they still belong to the room.

// Reminders writes reminders. A *reminder.Writer implements it.
type Reminders interface {
	Now() time.Time
	Put(snapshot.Reminder) *reminder.Pending
	Hold(snapshot.Reminder) *reminder.Pending
	Release(snapshot.Reminder)
}

// Finish runs the tasks in the reminder of an ended incarnation, or deletes the reminder if it has none. They log to log.
func (t *Runner) Finish(ctx context.Context, k *rooms.Kind, rem snapshot.Reminder, log *slog.Logger) {
	if len(rem.Data) == 0 {
		rem.At = time.Time{}
		t.cfg.Reminders.Put(rem)
		return
	}
	left, err := task.ReadOrphans(*k, rem.Room, rem.Incarnation, rem.Data, log)
	if err != nil {
		t.cfg.Log.Error().Err(err).Str("room", string(rem.Room)).Msg("failed to decode the tasks of a closed room; they will not run")
		return
	}
	rem.Version++
	t.cfg.Reminders.Hold(rem)
	run := leftRun{runner: t, rem: rem, stored: true, tasks: left}
	run.run(ctx)
}

// leftRun runs the remaining tasks of a closed room. It ends when none is running, so the task runner's limits also
// limit the number of leftRuns.
type leftRun struct {
	runner   *Runner
	rem      snapshot.Reminder
	stored   bool // the reminder has been written; without durability, only after an attempt fails
	tasks    *task.Orphans
	outcomes *outcomes // of attempts that the room started; may be nil
}

// signal is a reminder.Waker with a capacity of 1.
type signal chan struct{}

func (s signal) Wake() {
	select {
	case s <- struct{}{}:
	default:
	}
}

// run runs the tasks, and stores those that failed.
func (l *leftRun) run(ctx context.Context) {
	reminders, ready := l.runner.cfg.Reminders, make(signal, 1)
	if l.outcomes == nil {
		l.outcomes = new(outcomes)
	}
	l.outcomes.notify(ready)
	for {
		finished := l.outcomes.take()
		for _, o := range finished {
			l.tasks.Finish(reminders.Now(), o)
		}
		if ctx.Err() == nil {
			for _, a := range l.tasks.Attempts(reminders.Now()) {
				l.runner.run(ctx, l.rem.Room.Kind(), a, l.outcomes.add)
			}
		}
		if _, running := l.tasks.Waiting(); running == 0 {
			break
		}
		var retry <-chan time.Time // a task that hangs does not delay the retry of another
		next := l.tasks.Next()
		if !next.IsZero() && ctx.Err() == nil {
			retry = time.After(next.Sub(reminders.Now()))
		}
		if (l.stored && len(finished) > 0 || !l.stored && !next.IsZero()) && l.encode() {
			reminders.Hold(l.rem)
		}
		select {
		case <-ready:
		case <-retry:
		}
	}
	l.store(ctx)
}

// encode puts the tasks that are left into the reminder, which is about to be written.
func (l *leftRun) encode() bool {
	data, err := l.tasks.Encode()
	if err != nil {
		l.warn(err)
		return false
	}
	l.rem.Data, l.stored = data, true
	return true
}

// store writes the reminder for the next attempt, or deletes it if all tasks are done. It blocks, so that a shutdown
// waits for the write.
func (l *leftRun) store(ctx context.Context) {
	l.rem.At = time.Time{}
	n, _ := l.tasks.Waiting()
	switch {
	case n == 0 && !l.stored:
		return
	case n > 0 && !l.encode():
		l.runner.cfg.Reminders.Release(l.rem)
		return
	case n > 0:
		l.rem.At = timer.Later(l.tasks.Next(), l.runner.cfg.Reminders.Now())
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), reminder.LastTimeout)
	defer cancel()
	if err := l.runner.cfg.Reminders.Put(l.rem).Wait(ctx); err != nil && n > 0 && l.runner.cfg.Context().Err() != nil {
		l.warn(err) // the writer stops with the host, and cannot retry much longer
	}
}

func (l *leftRun) warn(err error) {
	l.runner.cfg.Log.Error().Err(err).Str("room", string(l.rem.Room)).Msg("failed to store the tasks of a closed room: they may be lost")
}
