package engine

import "time"

// New work is stored only after its reminder, which would double the time to a player's response. So a journaled room with
// members and messages keeps a reminder for a while after its work. Its next work is then written at the same time as a new
// reminder, and falls back on the lingering one if a crash comes between the two.

// lingerFor is how long a reminder lingers.
const lingerFor = time.Minute - remindAhead

func (r *room) keepsReminder() bool {
	return r.messages != nil && r.actor.Journaled() && r.actor.Len() > 0
}

// lingeringAt returns when the reminder of a room without work is due, or false if the room keeps none.
func (r *room) lingeringAt(now time.Time) (at time.Time, ok bool) {
	s := &r.reminded
	if !s.held || !r.keepsReminder() {
		return time.Time{}, false
	}
	if s.lingers == 0 {
		s.lingers = now.Sub(r.began) + lingerFor
	}
	end := r.began.Add(s.lingers)
	return r.actor.Clock(end).Add(remindAhead), now.Before(end)
}

// lingerEndsAt returns when a lingering reminder is to be deleted, or zero.
func (r *room) lingerEndsAt(now time.Time) time.Time {
	if s := &r.reminded; s.held && s.lingers > now.Sub(r.began) {
		return r.began.Add(s.lingers)
	}
	return time.Time{}
}

// fallsBackOn reports whether a stored reminder with that time would start the room soon enough, if a crash lost the next one.
func (r *room) fallsBackOn(at, now time.Time) bool {
	return at.Sub(r.actor.Clock(now)) <= lingerFor+remindAhead && r.keepsReminder()
}
