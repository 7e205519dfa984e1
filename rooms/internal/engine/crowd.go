package engine

import (
	"time"

	"github.com/limpet-games/limpet/internal/sys/fault"
)

// A crowded host trades delays that no guarantee limits for fewer writes, and for less waiting for them.
const (
	crowd = 800 // members

	// maxEarlyPause is what earlyPause grows to.
	maxEarlyPause = 500 * time.Millisecond
	// maxJournalInterval is what the time between checkpoints grows to, in a journaled room without ticks.
	maxJournalInterval = 20 * time.Second
	// lingerFor is how long a journaled room with members keeps a reminder that it no longer needs. Its next work then need not
	// wait for a new one, which would double the time to a response.
	lingerFor = time.Minute - remindAhead
)

func (t *roomTable) crowded() bool { return t.crowdSize() > crowd }

func (t *roomTable) crowdSize() int64 { return t.members.Load() + fault.Bystanders.Load() }

// stretch lengthens d, up to most, in proportion to the host's members beyond a crowd.
func (t *roomTable) stretch(d, most time.Duration) time.Duration {
	return min(max(d, d*time.Duration(t.crowdSize())/crowd), most)
}

// lingeringAt returns when the reminder of a room without work is due, or false if the room keeps none.
func (r *room) lingeringAt(now time.Time) (at time.Time, ok bool) {
	s := &r.reminded
	if !s.held || !r.actor.Journaled() || r.actor.Len() == 0 || !r.host.table.crowded() {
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
	return at.Sub(r.actor.Clock(now)) <= lingerFor+remindAhead && r.actor.Journaled() && r.actor.Len() > 0 && r.host.table.crowded()
}
