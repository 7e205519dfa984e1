package actor

import (
	"time"

	"github.com/limpet-games/limpet/rooms/internal/actor/part"
)

// Needs is what a room requires of its host. It is the only answer to whether
// the room stays loaded, keeps its name, or must be started after a crash. The
// zero value requires nothing.
type Needs struct {
	// InUse keeps the room loaded. Its EmptyAfter starts when that ends.
	InUse bool
	// Running keeps the room loaded, but its EmptyAfter runs.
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

// Needs returns what the room and all its parts require. Times are room times.
func (r *Room) Needs() Needs {
	n := part.Needs{Flags: part.InUse.When(r.members.Active() > 0)}
	r.eachPart(nil, func(p part.Part) { n.Add(p.Needs()) })
	// Only a running instance ends a closed room, and nobody may ask for it again.
	if r.env.Closed() && (n.Has(part.Open|part.Lingers) || r.ending.Encoded()) {
		n.Add(part.Needs{Flags: part.Due})
	}
	return Needs{
		InUse: n.Has(part.InUse), Running: n.Has(part.Running), Undecided: n.Has(part.Undecided),
		Open: n.Has(part.Open | part.Lingers), Lingers: n.Has(part.Lingers),
		Due: n.Has(part.Due), ResumeAt: n.ResumeAt.Time(), Unsettled: n.Has(part.Unsettled),
		Alarm: n.Alarm.Time(), StoredAlarm: n.StoredAlarm.Time(),
	}
}
