package actor

import (
	"errors"

	"github.com/limpet-games/limpet/internal/base/reason"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/deadline"
	"github.com/limpet-games/limpet/rooms/internal/kind/route"
	"github.com/limpet-games/limpet/wire"
)

// This file passes events to the kind's routes.

// handles reports whether the kind has a route of the given role.
func (r *Room) handles(role route.Role) bool { return route.Has(r.cfg.Kind.Routes, role) }

// hasReadOnlyRoute reports whether data is for such a route; see route.Route.ReadOnly.
func (r *Room) hasReadOnlyRoute(role route.Role, data []byte) bool {
	to, ok := route.Typed(r.cfg.Kind.Routes, role, data)
	return ok && to.IsReadOnly()
}

// beginRead prepares the call of a read-only route, which is no event. The route sees the present time, which the room itself
// reaches only with its next event. The room stays loaded as after a message.
func (r *Room) beginRead() (end func()) {
	now := r.now
	r.now, r.readOnly, r.received = deadline.NotBefore(now, r.wall), true, true
	return func() { r.now, r.readOnly = now, false }
}

// dispatch passes e to the route for the type that its data names.
func (r *Room) dispatch(role route.Role, e route.Event) ([]byte, error) {
	to, err := route.Find(r.cfg.Kind.Routes, role, e.Data)
	if r.game.lastType = to.Name(); err != nil {
		return nil, err
	}
	return r.callRoute(to, e)
}

func (r *Room) callRoute(to route.Route, e route.Event) ([]byte, error) {
	e.Handler, e.Room = r.game.handler, r
	return to.Call(e)
}

// routeJoin passes a join to its route. Without one, every player is admitted.
func (r *Room) routeJoin(m *member, data, admitted []byte) (err error) {
	defer r.survive(&err)
	to, routed := route.First(r.cfg.Kind.Routes, route.Join)
	if !routed {
		return nil
	}
	if m.LedFrom() != "" { // the source would delete what has not arrived
		if err := to.CheckOverlap(data); err != nil {
			return err
		}
	}
	_, err = r.callRoute(to, route.Event{Member: m, Data: data, Admitted: admitted})
	return err
}

// routeInput passes an input to its route.
func (r *Room) routeInput(m *member, payload []byte) (err error) {
	defer r.survive(&err)
	r.game.lastType = ""
	switch {
	case r.handles(route.Input):
		_, err = r.dispatch(route.Input, route.Event{Member: m, Data: payload})
	case r.handles(route.Request): // probably a request that was sent as an input
		err = route.Reject(r.cfg.Kind.Routes, route.Input, payload)
	}
	return err
}

// routeMessage passes a message or a lookup to its route.
func (r *Room) routeMessage(from wire.RoomID, data []byte) ([]byte, error) {
	if o := r.observer(); o != nil {
		o.Receiving(string(from))
	}
	return r.dispatch(route.Message, route.Event{Peer: string(from), Data: data})
}

// routeReply passes the outcome of a message to its route.
func (r *Room) routeReply(target string, sent, reply []byte, failure error) {
	to, err := route.Find(r.cfg.Kind.Routes, route.Reply, sent)
	if err == nil {
		_, err = r.callRoute(to, route.Event{Peer: target, Data: sent, Reply: reply, Err: failure})
	}
	if err != nil {
		r.Log().Error("outcome of a message does not fit its route", "to", target, "outcome", failure, "err", err)
	}
}

// noRequests returns the text that rejects a request to a kind that handles none.
func (r *Room) noRequests(payload []byte) string {
	return clip(route.Reject(r.cfg.Kind.Routes, route.Request, payload).Error())
}

// rejectInput reports the error of input n to the member's connection. Unlike a
// response, the report is not sent again after a reconnect.
func (r *Room) rejectInput(m *member, n wire.Input, err error) {
	r.mustStore() // or a crash could make it succeed after all
	f := wire.Failed{N: n, Code: wire.CodeRefused, Text: reason.TextInputFailed}
	if refusal, ok := errors.AsType[*rooms.Refusal](err); ok {
		f.Text = clip(refusal.Text)
	} else if errors.Is(err, errPanicked) {
		f.Code, f.Text = wire.CodeInputFailed, failedText
	} else if isInvalid(err) {
		f.Code, f.Text = wire.CodeBadRequest, r.noteInvalid(m, err)
	} else {
		r.log.Warn("input failed", "member", m.id, "conn", m.conn.String(), "user", m.identity.user, "err", err)
	}
	if m.port != nil {
		f.Handle = m.port.Handle
		r.out.tell(m, f.Append(r.out.scratch[:0]))
	}
}

// isInvalid reports whether err means that data did not reach a route's function.
func isInvalid(err error) bool {
	_, ok := err.(route.Error)
	return ok
}

// isLost reports whether err means that a route's function has taken effect, but
// its result cannot be sent.
func isLost(err error) bool {
	_, ok := err.(route.LostResult)
	return ok
}

// noteInvalid logs invalid data from m, and returns the text for its client.
func (r *Room) noteInvalid(m *member, err error) string {
	text := clip(err.Error())
	r.log.Debug("invalid data from a member", "member", m.id, "user", m.identity.user, "err", text)
	return text
}
