package outage

import (
	"github.com/limpet-games/limpet/rooms/internal/actor/backlog"
	"github.com/limpet-games/limpet/rooms/internal/actor/member"
)

// mayBeEmptied reports whether an input may be the empty copy with which a client of 0.14.0 asks for a missing response.
// After a crash, that can arrive before the client resends the request. So a room that waits for its members takes an
// empty request only once it has asked for it.
func (p *Part) mayBeEmptied(m *member.Member, in *backlog.Input) bool {
	isNext := in.N == m.Applied+1 && !m.InTransit()
	return in.Kind == backlog.Request && len(in.Payload) == 0 && isNext && !p.members.Out.Expects(m.WireID, in.N)
}
