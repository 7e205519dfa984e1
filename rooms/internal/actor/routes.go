package actor

import (
	"errors"
	"fmt"

	"github.com/limpet-games/limpet/internal/reason"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/route"
	"github.com/limpet-games/limpet/wire"
)

// router calls a kind's typed functions in place of the handler's methods.
type router struct {
	routes  []rooms.Route
	handler rooms.Handler
	last    string // the type of the route that was called last
	ignored bool   // the current input has reached rooms.Base
}

// useRoutes replaces the handler's methods for which the kind has routes.
func (g *game) useRoutes(routes []rooms.Route) error {
	if len(routes) == 0 {
		return nil
	}
	if err := route.CheckHandler(routes, g.handler); err != nil {
		return err
	}
	rt := &router{routes: routes, handler: g.handler}
	if route.Has(routes, route.Input) {
		g.inputs = rt
	}
	if route.Has(routes, route.Request) {
		if g.requested != nil {
			return rt.replaces("Request", "OnRequest")
		}
		g.requested = rt
	}
	if route.Has(routes, route.Message) {
		if g.receiver != nil {
			return rt.replaces("Receive", "OnMessage")
		}
		g.receiver = rt
	}
	if route.Has(routes, route.Reply) {
		if g.replied != nil {
			return rt.replaces("Reply", "OnReply")
		}
		g.replied = rt
	}
	if route.Has(routes, route.Command) && is[rooms.Commander](g.handler) {
		return rt.replaces("Command", "OnCommand")
	}
	if route.Has(routes, route.Configure) && is[rooms.Configurer](g.handler) {
		return rt.replaces("Configure", "OnConfigure")
	}
	return nil
}

// join passes a join to its route, or to the handler's Join.
func (g *game) join(r *Room, m *member, data []byte) (err error) {
	defer r.survive(&err)
	to, routed := route.First(r.cfg.Kind.Routes, route.Join)
	if !routed {
		return g.handler.Join(r, m, data)
	}
	if m.LedFrom() != "" { // the source would delete what has not arrived
		if err := to.CheckOverlap(data); err != nil {
			return err
		}
	}
	_, err = to.Call(route.Event{Handler: g.handler, Room: r, Member: m, Data: data})
	return err
}

// commander returns what handles a kind's commands, or nil.
func (g *game) commander(k *rooms.Kind) rooms.Commander {
	if route.Has(k.Routes, route.Command) {
		return &router{routes: k.Routes, handler: g.handler}
	}
	h, _ := g.handler.(rooms.Commander)
	return h
}

// configurer returns what handles a kind's settings, or nil.
func (g *game) configurer(k *rooms.Kind) rooms.Configurer {
	if route.Has(k.Routes, route.Configure) {
		return &router{routes: k.Routes, handler: g.handler}
	}
	h, _ := g.handler.(rooms.Configurer)
	return h
}

// Command implements rooms.Commander.
func (rt *router) Command(r rooms.Room, data []byte) ([]byte, error) {
	return rt.call(route.Command, route.Event{Room: r, Data: data})
}

// Configure implements rooms.Configurer.
func (rt *router) Configure(r rooms.Room, settings []byte) error {
	to, _ := route.First(rt.routes, route.Configure)
	_, err := to.Call(route.Event{Handler: rt.handler, Room: r, Data: settings})
	return err
}

func (rt *router) replaces(method, function string) error {
	return fmt.Errorf("handler %T has a method %s that would never be called, because Routes has rooms.%s: "+
		"register a function that takes []byte instead", rt.handler, method, function)
}

func (rt *router) call(role route.Role, e route.Event) ([]byte, error) {
	to, err := route.Find(rt.routes, role, e.Data)
	if rt.last = to.Name(); err != nil {
		return nil, err
	}
	e.Handler = rt.handler
	return to.Call(e)
}

// lastType returns the type of the route that was called last. rt may be nil.
func (rt *router) lastType() string {
	if rt == nil {
		return ""
	}
	return rt.last
}

// routedType is lastType for a handler that may be a router.
func routedType(h any) string {
	rt, _ := h.(*router)
	return rt.lastType()
}

// Request implements rooms.Requested.
func (rt *router) Request(r rooms.Room, m rooms.Member, data []byte) ([]byte, error) {
	return rt.call(route.Request, route.Event{Room: r, Member: m, Data: data})
}

// Receive implements rooms.Receiver.
func (rt *router) Receive(r rooms.Room, msg rooms.Message) ([]byte, error) {
	if o := r.(*Room).observer(); o != nil {
		o.Receiving(msg.From)
	}
	return rt.call(route.Message, route.Event{Room: r, Peer: msg.From, Data: msg.Data})
}

// Reply implements rooms.Replied.
func (rt *router) Reply(r rooms.Room, sent rooms.Message, reply []byte, failure error) {
	to, err := route.Find(rt.routes, route.Reply, sent.Data)
	if err != nil {
		if failure != nil {
			r.Log().Warn(reason.LogMessageFailed, "to", sent.To, "err", failure)
		}
		return
	}
	if _, err := to.Call(route.Event{Handler: rt.handler, Room: r, Peer: sent.To, Data: sent.Data, Reply: reply, Err: failure}); err != nil {
		r.Log().Error("outcome of a message does not fit its route", "to", sent.To, "outcome", failure, "err", err)
	}
}

// routeInput passes an input to its function, or to the handler's Input.
func (r *Room) routeInput(m *member, payload []byte) (err error) {
	defer r.survive(&err)
	if rt := r.game.inputs; rt != nil {
		_, err := rt.call(route.Input, route.Event{Room: r, Member: m, Data: payload})
		return err
	}
	rt, typed := r.game.requested.(*router)
	if typed {
		rt.ignored = false
	}
	r.game.handler.Input(r, m, payload)
	if typed && rt.ignored { // probably a request that was sent as an input
		return route.Reject(rt.routes, route.Input, payload)
	}
	return nil
}

// IgnoreInput implements the Input of rooms.Base.
func (r *Room) IgnoreInput() {
	if rt, ok := r.game.requested.(*router); ok {
		rt.ignored = true
	}
}

// noRequests returns the text that rejects a request to a kind that handles none.
func (g *game) noRequests(payload []byte) string {
	if g.inputs == nil {
		return "rooms of this kind do not accept requests"
	}
	return clip(route.Reject(g.inputs.routes, route.Request, payload).Error())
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
