package share

import "github.com/limpet-games/limpet/rooms/internal/actor/stream"

// serveOwed selects the members of g that get a full state now, and sends their
// private parts. It stops when the byte counter reaches most or, unless this is
// the last update, when the link is congested. It reports whether it selected
// any member.
func (s *Sync) serveOwed(g *Gateway, most uint64, last bool) (picked bool) {
	link, throttled := g.Port.(stream.Throttle)
	stopped := false
	for i := range g.views {
		v := &g.views[i]
		if v.owed && !stopped && (!picked || s.plan.HasAlone()) { // without private parts, further members cost almost nothing
			stopped = s.shown.Bytes >= most || throttled && !last && link.Congested()
		}
		if v.served = v.owed && !stopped; !v.served {
			continue
		}
		s.tellFaults(g, v)
		before := s.shown.Bytes
		if s.plan.HasAlone() {
			s.encodePrivate(v)
			s.sendPrivate(g, v, stream.CatchUp, true)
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
