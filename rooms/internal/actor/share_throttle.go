package actor

import "github.com/limpet-games/limpet/rooms/internal/stream"

// serveOwed selects the members of q that get a full state now, and sends their
// private parts. It stops when the byte counter reaches most or, unless this is
// the last update, when the link is congested. It reports whether it selected
// any member.
func (s *stateSync) serveOwed(q *port, most uint64, last bool) (picked bool) {
	link, throttled := q.Port.(stream.Throttle)
	stopped := false
	for i, m := range q.members {
		if m.owed && !stopped && (!picked || s.plan.HasAlone()) { // without private parts, further members cost almost nothing
			stopped = s.shown.Bytes >= most || throttled && !last && link.Congested()
		}
		if m.served = m.owed && !stopped; !m.served {
			continue
		}
		s.tellFaults(q, &q.views[i])
		before := s.shown.Bytes
		if s.plan.HasAlone() {
			s.sendPrivate(q, &q.views[i], catchUpFlags, true)
		}
		bytes := int(s.shown.Bytes - before)
		if !picked {
			bytes += len(s.shadow.Whole())
		}
		if picked = true; throttled {
			link.Reserve(bytes)
		}
	}
	return picked
}
