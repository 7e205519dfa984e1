package actor

import "time"

// A room's clock is set once, when the room starts, and then follows the host's
// monotonic clock. Changes to system clocks therefore do not affect durations,
// and room time never decreases. A migrated room continues from the time that
// it had on the previous host.

// maxAhead is how far a replayed room may be ahead of its clock before the
// clock is advanced. A replay gets ahead by running reserved ticks.
const maxAhead = time.Second

// epoch is the zero point of room time.
var epoch = time.Unix(0, 0)

// setClock sets the room's clock so that it shows at when the host's clock
// shows now.
func (r *Room) setClock(now, at time.Time) {
	r.zero, r.wall = now.Add(epoch.Sub(at)), at
}

// roomTime converts the host's time to the room's.
func (r *Room) roomTime(t time.Time) time.Time {
	return time.Unix(0, int64(t.Sub(r.zero))).In(t.Location())
}

// hostTime converts room time to host time. The zero time, meaning never, is
// unchanged.
func (r *Room) hostTime(t time.Time) time.Time {
	if t.IsZero() {
		return t
	}
	return r.zero.Add(t.Sub(epoch))
}

// Clock returns the room time that corresponds to the host time now.
func (r *Room) Clock(now time.Time) time.Time {
	if at := r.roomTime(now); at.After(r.now) {
		return at
	}
	return r.now
}

// Slept tells the room that the machine was suspended for at most d, which the
// monotonic clock does not count, and that the real time is now is. Timers may
// have expired meanwhile. Grace periods and ticks continue where they were,
// because no client could reconnect.
func (r *Room) Slept(now time.Time, d time.Duration, is time.Time) {
	d = min(d, is.Sub(r.Clock(now)))
	if d <= 0 {
		return
	}
	r.zero = r.zero.Add(-d)
	r.ticks.due = r.ticks.due.Add(d)
	for a := r.away.first; a != nil; a = a.next {
		a.since = a.since.Add(d)
	}
	if !r.followUntil.IsZero() {
		r.followUntil += instant(d)
	}
}

// startClock starts the clock of a room that continues from a previous
// instance.
func (r *Room) startClock(now time.Time) {
	r.wall = r.roomTime(now)
	if r.now.Sub(r.wall) > maxAhead {
		r.setClock(now, r.now)
	}
}

// continueClock continues the clock from the time at which the room was packed
// for a migration. The hosts' clocks are used only to estimate how long the
// migration took.
func (r *Room) continueClock(packed time.Time) {
	way := max(0, r.from.Time.Sub(packed))
	if r.from.MaxTransit > 0 {
		way = min(way, r.from.MaxTransit)
	}
	at := packed.Add(way)
	r.from.DownSince = packed
	r.setClock(r.hostTime(r.from.Time), at)
	if r.origin == moved { // otherwise the next journal entry advances it
		r.now = at
	}
}
