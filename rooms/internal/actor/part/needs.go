package part

import "github.com/limpet-games/limpet/rooms/internal/actor/deadline"

// Needs is what a part requires of the host; see actor.Needs. It fits into registers, because every step asks all parts
// several times.
type Needs struct {
	Flags                        Need
	ResumeAt, Alarm, StoredAlarm deadline.Instant
}

// Need is a set of the flags of actor.Needs.
type Need uint8

// The flags.
const (
	InUse Need = 1 << iota
	Running
	Undecided
	Open
	Lingers
	Due
	Unsettled
)

// When returns n if ok is set, and otherwise the empty set.
func (n Need) When(ok bool) Need {
	if ok {
		return n
	}
	return 0
}

// Has reports whether n has any of the flags.
func (n *Needs) Has(flags Need) bool { return n.Flags&flags != 0 }

// Add adds the needs of another part.
func (n *Needs) Add(p Needs) {
	if p.Has(Due) && (!n.Has(Due) || p.ResumeAt < n.ResumeAt) {
		n.ResumeAt = p.ResumeAt
	}
	n.Flags |= p.Flags
	n.Alarm, n.StoredAlarm = n.Alarm.Earlier(p.Alarm), n.StoredAlarm.Earlier(p.StoredAlarm)
}
