package actor

import (
	"time"

	"github.com/limpet-games/limpet/rooms/internal/deadline"
)

// Needs is what a room requires of its host. It is the only answer to whether
// the room stays loaded, keeps its name, or must be started after a crash. The
// zero value requires nothing.
type Needs struct {
	// InUse keeps the room loaded. Its EmptyAfter starts when that ends.
	InUse bool
	// Running keeps the room loaded, and delays a drain, but its EmptyAfter runs.
	Running bool
	// Undecided keeps a new room that has rejected its first join.
	Undecided bool

	// Open keeps a closed room from ending in the store. With Lingers, that may
	// take long, so its members do not wait for it.
	Open, Lingers bool

	// Due means that the room has work for which no client would start it, so it
	// needs a reminder before that work is stored. An unloaded room continues at
	// ResumeAt, or at once if that is zero.
	Due      bool
	ResumeAt time.Time
	// Unsettled keeps the reminder as it is, because the store may still have
	// work that is finished.
	Unsettled bool
	// Alarm is the earliest alarm, or zero. StoredAlarm also counts the removed
	// ones that the store may still have.
	Alarm, StoredAlarm time.Time
}

// add adds the needs of a part.
func (n *Needs) add(p Needs) {
	if p.Due && (!n.Due || p.ResumeAt.Before(n.ResumeAt)) {
		n.Due, n.ResumeAt = true, p.ResumeAt
	}
	n.InUse = n.InUse || p.InUse
	n.Running = n.Running || p.Running
	n.Undecided = n.Undecided || p.Undecided
	n.Open = n.Open || p.Open || p.Lingers
	n.Lingers = n.Lingers || p.Lingers
	n.Unsettled = n.Unsettled || p.Unsettled
	n.Alarm, n.StoredAlarm = deadline.Earlier(n.Alarm, p.Alarm), deadline.Earlier(n.StoredAlarm, p.StoredAlarm)
}

// Needs returns what the room and all its parts require. Times are room times.
func (r *Room) Needs() Needs {
	n := Needs{InUse: len(r.members) > 0}
	r.eachPart(usedParts, func(p part) { n.add(p.needs()) })
	// Only a running instance ends a closed room, and nobody may ask for it again.
	if r.ending.on && (n.Open || r.ending.encoded) {
		n.add(Needs{Due: true})
	}
	return n
}
