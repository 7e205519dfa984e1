package engine

import (
	"context"
	"log/slog"
	"time"

	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/task"
	"github.com/limpet-games/limpet/snapshot"
)

// A closing room ends immediately, even with unfinished tasks. They are stored in a reminder before the tombstone, and
// count only if the tombstone exists. Otherwise they still belong to the room.

// storeLeftTasks writes the reminder with the tasks of a closing room, or deletes it if there are none. The tombstone
// must wait for this write.
func (r *room) storeLeftTasks() *reminderWrite {
	if !r.durable() {
		return nil
	}
	s, w, rem := &r.reminded, r.host.reminders.writer, r.lastReminder()
	if r.actor.WaitingTasks() == 0 {
		if _, needed := startAt(r.actor.Needs()); needed { // the close may fail; otherwise the host that takes it deletes it
			s.Touch()
			rem.At = r.host.reminders.now().Add(remindAhead)
		}
		if !s.Touched() && !s.stale.Load() {
			return nil
		}
		return w.put(rem)
	}
	var err error
	if rem.Data, err = r.actor.OrphanedTasks().Encode(); err != nil {
		r.log().Error().Err(err).Msg("failed to store the tasks of a closing room: they may be lost")
	}
	s.Touch()
	r.tasks.stored = true
	return w.hold(rem, nil)
}

// leaveTasks makes the host continue the tasks of a closed room.
func (r *room) leaveTasks() {
	if r.tasks == nil {
		return
	}
	r.tasks.left = true
	ctx, cancel := r.tasks.ctx, r.tasks.cancel
	if r.actor.WaitingTasks() == 0 && !r.tasks.stored {
		if cancel != nil {
			cancel()
		}
		return
	}
	if ctx == nil {
		ctx, cancel = context.WithCancel(r.host.table.ctx)
	}
	rem := r.lastReminder()
	rem.Version++
	run := leftRun{m: r.host.reminders, rem: rem, stored: r.tasks.stored, tasks: r.actor.OrphanedTasks(), outcomes: r.tasks.outcomes}
	r.host.table.running.Go(func() {
		defer cancel()
		run.run(ctx)
	})
}

// finish runs the tasks in the reminder of an ended incarnation, or deletes the reminder if it has none.
func (m *reminders) finish(ctx context.Context, k *rooms.Kind, rem snapshot.Reminder) {
	if len(rem.Data) == 0 {
		rem.At = time.Time{}
		m.writer.put(rem)
		return
	}
	log := slog.New(zerolog.NewSlogHandler(m.log.Hook(tag{room: rem.Room})))
	left, err := task.ReadOrphans(*k, rem.Room, rem.Incarnation, rem.Data, log)
	if err != nil {
		m.log.Error().Err(err).Str("room", string(rem.Room)).Msg("failed to decode the tasks of a closed room; they will not run")
		return
	}
	rem.Version++
	m.writer.hold(rem, nil)
	run := leftRun{m: m, rem: rem, stored: true, tasks: left}
	run.run(ctx)
}

// leftRun runs the remaining tasks of a closed room. It ends when none is running, so the task runner's limits also
// limit the number of leftRuns.
type leftRun struct {
	m        *reminders
	rem      snapshot.Reminder
	stored   bool // the reminder has been written; without durability, only after an attempt fails
	tasks    *task.Orphans
	outcomes *taskOutcomes // of attempts that the room started; may be nil
}

// run runs the tasks, and stores those that failed.
func (l *leftRun) run(ctx context.Context) {
	m := l.m
	ready := make(chan struct{}, 1)
	if l.outcomes == nil {
		l.outcomes = new(taskOutcomes)
	}
	l.outcomes.notify(func() {
		select {
		case ready <- struct{}{}:
		default:
		}
	})
	for {
		outcomes := l.outcomes.take()
		for _, o := range outcomes {
			l.tasks.Finish(m.now(), o)
		}
		if ctx.Err() == nil {
			for _, a := range l.tasks.Attempts(m.now()) {
				m.runner.run(ctx, l.rem.Room.Kind(), a, l.outcomes.add)
			}
		}
		if _, running := l.tasks.Waiting(); running == 0 {
			break
		}
		var retry <-chan time.Time // a task that hangs does not delay the retry of another
		next := l.tasks.Next()
		if !next.IsZero() && ctx.Err() == nil {
			retry = time.After(next.Sub(m.now()))
		}
		if (l.stored && len(outcomes) > 0 || !l.stored && !next.IsZero()) && l.encode() {
			m.writer.hold(l.rem, nil)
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
		l.m.writer.release(l.rem)
		return
	case n > 0:
		l.rem.At = later(l.tasks.Next(), l.m.now())
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), lastReminderTimeout)
	defer cancel()
	if err := l.m.writer.put(l.rem).wait(ctx); err != nil && n > 0 && l.m.table.runCtx().Err() != nil {
		l.warn(err) // the writer stops with the host, and cannot retry much longer
	}
}

func (l *leftRun) warn(err error) {
	l.m.log.Error().Err(err).Str("room", string(l.rem.Room)).Msg("failed to store the tasks of a closed room: they may be lost")
}
