package member

import (
	"time"

	"github.com/limpet-games/limpet/rooms/internal/actor/deadline"
)

// awayList holds the disconnected members: first those whose seats expire, and then the lasting ones, each in the order in
// which they disconnected. All have the same grace period, so the first one expires first.
type awayList struct {
	first, last *absence
	of          map[*Member]*absence // nil while the list is empty
}

// absence is an element of an awayList.
type absence struct {
	member     *Member
	since      time.Time
	lasts      bool // the seat belongs to the member's user
	prev, next *absence
}

func (l *awayList) add(m *Member, since time.Time, lasts bool) {
	a := &absence{member: m, since: since, lasts: lasts, prev: l.last}
	if !lasts && l.last != nil && l.last.lasts {
		for a.next = l.first; !a.next.lasts; {
			a.next = a.next.next
		}
		a.prev = a.next.prev
	}
	if l.of == nil {
		l.of = map[*Member]*absence{}
	}
	l.of[m] = a
	if a.prev == nil {
		l.first = a
	} else {
		a.prev.next = a
	}
	if a.next == nil {
		l.last = a
	} else {
		a.next.prev = a
	}
}

func (l *awayList) remove(m *Member) {
	a := l.of[m]
	if a == nil {
		return
	}
	if delete(l.of, m); len(l.of) == 0 {
		l.of = nil
	}
	if a.prev == nil {
		l.first = a.next
	} else {
		a.prev.next = a.next
	}
	if a.next == nil {
		l.last = a.prev
	} else {
		a.next.prev = a.prev
	}
}

// expires reports whether any of the seats will.
func (l *awayList) expires() bool { return l.first != nil && !l.first.lasts }

func (l *awayList) has(m *Member) bool { return l.of[m] != nil }

// SetAway starts the grace period of m, which must not be bound.
func (r *Roster) SetAway(m *Member) {
	r.setAwaySince(m, r.env.Clock.Now)
	r.changes++
	r.env.Share.Invalidate()
}

// IsAway reports whether m is in its grace period.
func (r *Roster) IsAway(m *Member) bool { return r.away.has(m) }

// Away iterates over the members in their grace periods, with the times since when, the earliest first.
func (r *Roster) Away(yield func(*Member, time.Time) bool) {
	for a := r.away.first; a != nil && yield(a.member, a.since); a = a.next {
	}
}

// LastAway returns when the last of those was disconnected, or zero.
func (r *Roster) LastAway() time.Time {
	if r.away.last == nil {
		return time.Time{}
	}
	return r.away.last.since
}

// GraceEnds returns when the first grace period ends, or zero.
func (r *Roster) GraceEnds() time.Time {
	if !r.away.expires() {
		return time.Time{}
	}
	return r.away.first.since.Add(r.env.Kind.Grace)
}

// Expired returns a member whose grace period is over, or nil. It extends those of members that a transfer still concerns.
func (r *Roster) Expired() *Member {
	now := r.env.Clock.Now
	for r.away.expires() && !r.GraceEnds().After(now) {
		m := r.away.first.member
		if !r.Transit.In.Awaits(now, m.WireID) && !m.InTransit() {
			return m
		}
		r.ExtendGrace(m)
	}
	return nil
}

// minGraceExtension keeps a kind with a tiny Grace from waking constantly.
const minGraceExtension = 100 * time.Millisecond

// ExtendGrace restarts a disconnected member's grace period.
func (r *Roster) ExtendGrace(m *Member) {
	r.setAwaySince(m, r.env.Clock.Now.Add(max(0, minGraceExtension-r.env.Kind.Grace)))
}

// maxProlongation is the longest time for which ProlongGraces keeps a seat.
const maxProlongation = 5 * time.Second

// ProlongGraces lets the grace periods last a little longer, if one of them is over by now. It reports whether one was.
func (r *Roster) ProlongGraces(now time.Time) bool {
	if !r.away.expires() || r.GraceEnds().After(now) {
		return false
	}
	grace := r.env.Kind.Grace
	earliest := now.Add(min(max(grace, minGraceExtension), maxProlongation) - grace)
	r.MoveGraces(func(since time.Time) time.Time { return deadline.NotBefore(since, earliest) })
	return true
}

func (r *Roster) setAwaySince(m *Member, since time.Time) {
	r.endAbsence(m)
	lasts := r.OwnsSeat(m)
	if lasts {
		r.lasting++
	}
	r.away.add(m, since, lasts)
}

func (r *Roster) endAbsence(m *Member) {
	if a := r.away.of[m]; a != nil && a.lasts {
		r.lasting--
	}
	r.away.remove(m)
}

// MoveGraces replaces the start of each grace period with the result of f, which must keep their order.
func (r *Roster) MoveGraces(f func(since time.Time) time.Time) {
	for a := r.away.first; a != nil && !a.lasts; a = a.next {
		a.since = f(a.since)
	}
}
