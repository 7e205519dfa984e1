package engine

import "time"

// Messages between rooms leave, and are acknowledged, only once their room is stored. A checkpointed room saves early for
// them, but not so often that a busy room would do little else.
const (
	// earlyBytes limits a room's early checkpoints, in bytes per second.
	earlyBytes = 8 << 20
	// earlyPause is the time between the early checkpoints of a room that ticks often. Its state changes all the time, and
	// so may the messages that it sends.
	earlyPause = 200 * time.Millisecond
)

// earlyAt returns the earliest time of the next checkpoint for messages.
func (r *room) earlyAt() time.Time {
	s := &r.save
	at := s.encoded.Add(time.Duration(s.bytes) * time.Second / earlyBytes)
	switch {
	case r.paceMode() == behind:
		return later(at, s.encoded.Add(behindPause))
	case s.early && r.actor.Paced():
		return later(at, s.encoded.Add(r.host.table.stretch(earlyPause, maxEarlyPause)))
	}
	return at
}

// urgent reports whether the room must be saved now, ahead of its interval.
func (r *room) urgent(now time.Time) bool {
	return r.actor.Urgent() && (!r.actor.UrgentForMessages() || !now.Before(r.earlyAt()))
}
