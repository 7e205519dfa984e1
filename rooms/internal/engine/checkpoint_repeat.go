package engine

import "time"

// A store that does not name its server, such as a Redis Cluster, can lose a checkpoint without losing a heartbeat, and
// then nothing reveals the rollback. A room that changes replaces the checkpoint anyway. One that does not repeats it
// once, after a heartbeat has followed it.

// repeatState is the progress of that repeat.
type repeatState uint8

const (
	repeatNone repeatState = iota
	repeatPlanned
	repeatBegun
)

// planRepeat is called when the store has accepted a checkpoint.
func (r *room) planRepeat() {
	if r.save.repeat != repeatBegun && r.host.heartbeat.anonymous.Load() {
		r.save.repeat = repeatPlanned
	} else {
		r.save.repeat = repeatNone
	}
}

// repeatAt returns when to repeat the last checkpoint, or zero.
func (r *room) repeatAt() time.Time {
	if r.save.repeat != repeatPlanned {
		return time.Time{}
	}
	return r.save.stored.Add(r.host.cfg.LeaseTTL / 2)
}

// repeatIfDue makes a checkpoint due, unless the room has changed since the last.
func (r *room) repeatIfDue(now time.Time) {
	if at := r.repeatAt(); at.IsZero() || now.Before(at) {
		return
	}
	if r.save.repeat = repeatNone; !r.save.busy && !r.actor.Dirty() {
		r.save.repeat, r.save.due = repeatBegun, now
		r.actor.Touch()
	}
}
