package engine

import (
	"context"
	"time"

	"github.com/limpet-games/limpet/rooms/internal/actor"
	"github.com/limpet-games/limpet/rooms/internal/engine/reminder"
)

// This file connects a room to the keeper of its reminder, and to its tasks. A room without durability has no reminder.

// forReminder describes the instance to its keeper.
func (r *room) forReminder() reminder.Instance {
	return reminder.Instance{Writer: r.host.reminders.writer, Claim: &r.claim, Room: r.view()}
}

// remind writes, postpones or deletes the reminder, depending on the room's work and alarms.
func (r *room) remind(now time.Time) {
	if r.durable() && !r.Closes() {
		lingers := r.messages != nil && r.actor.Commit().Journaling() && r.actor.Roster().Active() > 0
		r.reminded.Update(r.forReminder(), r.began, now, lingers, r.box)
	}
}

// AwaitsReminder implements save.Owner.
func (r *room) AwaitsReminder() bool { return r.durable() && r.reminded.Awaited(r.view()) }

// ReminderAskedAt implements save.Owner.
func (r *room) ReminderAskedAt() time.Time { return r.reminded.AskedAt(r.view(), r.began) }

// remindLater schedules the reminder of an unloading room, ahead of its last save.
func (r *room) remindLater() {
	write := r.reminded.Unload(r.forReminder())
	if write == nil || r.host.Health.UnavailableFor(r.id) {
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(r.ctx), reminder.LastTimeout)
	defer cancel()
	if err := write.Wait(ctx); err != nil {
		r.log().Warn().Err(err).Msg("failed to store reminder: tasks, messages and alarms may be delayed until a player joins the room")
	}
}

// storeLeftTasks writes the reminder with the tasks of a closing room, or deletes it if there are none. The tombstone
// must wait for this write, which may be nil.
func (r *room) storeLeftTasks() *reminder.Pending {
	switch {
	case !r.durable():
		return nil
	case r.actor.WaitingTasks() == 0:
		return r.reminded.Close(r.forReminder())
	}
	data, err := r.tasks.Store(r.actor)
	if err != nil {
		r.log().Error().Err(err).Msg("failed to store the tasks of a closing room: they may be lost")
	}
	return r.reminded.CloseWith(r.forReminder(), data)
}

// takeOutcomes delivers task results to the actor.
func (r *room) takeOutcomes(now time.Time) error {
	for _, o := range r.tasks.Outcomes() {
		r.actor.Finish(now, actor.TaskResult(o))
		r.tasks.Handled(o)
		if err := r.failed(); err != nil {
			return err
		}
	}
	return nil
}
