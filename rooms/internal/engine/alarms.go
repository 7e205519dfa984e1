package engine

import "time"

// A room with alarms has a reminder that is due shortly before the earliest one. The reminder starts the room, whose own
// timer then calls the handler on time.

const (
	// alarmLead is how long before an alarm its room is started. It covers remindInterval and the start itself.
	alarmLead = 2 * time.Second
	// alarmHorizon is how long before an alarm its room is no longer unloaded.
	alarmHorizon = alarmLead + time.Second
)

// startFor returns when a room must be started for an alarm, or zero if alarm is zero.
func startFor(alarm time.Time) time.Time {
	if alarm.IsZero() {
		return alarm
	}
	return alarm.Add(-alarmLead)
}

// staysForAlarm reports whether the room must not be unloaded at the given time, because of an alarm, which may be zero.
func (r *room) staysForAlarm(alarm, at time.Time) bool {
	if alarm.IsZero() {
		return false
	}
	return alarm.Sub(r.actor.Clock(later(at, time.Now()))) < alarmHorizon
}

// remindAfterSave corrects the reminder of an unloaded room, now that the store lacks the alarms that it has removed.
func (r *room) remindAfterSave() {
	if n := r.actor.Needs(); r.durable() && !n.Alarm.Equal(n.StoredAlarm) {
		r.host.reminders.writer.put(r.unloadedReminder(n.Alarm))
	}
}
