package actor

import "github.com/limpet-games/limpet/rooms/internal/actor/backlog"

// mayBeEmptied reports whether an input may be the empty copy with which a client of 0.14.0 asks for a missing response.
// After a crash, that can arrive before the client resends the request. So a room that waits for its members takes an
// empty request only once it has asked for it.
func (r *Room) mayBeEmptied(m *member, in *backlog.Input) bool {
	isNext := in.N == m.applied+1 && !m.InTransit()
	return in.Kind == backlog.Request && len(in.Payload) == 0 && isNext && r.gaps[m.id].next != in.N
}
