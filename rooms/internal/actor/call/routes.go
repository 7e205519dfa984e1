package call

import (
	"fmt"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/admit"
	"github.com/limpet-games/limpet/rooms/internal/actor/member"
	"github.com/limpet-games/limpet/rooms/internal/actor/panics"
	"github.com/limpet-games/limpet/rooms/internal/actor/poison"
	"github.com/limpet-games/limpet/rooms/internal/kind/compat"
	"github.com/limpet-games/limpet/rooms/internal/kind/route"
	"github.com/limpet-games/limpet/rooms/internal/mail"
	"github.com/limpet-games/limpet/wire"
)

// This file passes events to the kind's routes.

// Handles reports whether the kind has a route of the given role.
func (c *Caller) Handles(role route.Role) bool { return route.Has(c.env.Kind.Routes, role) }

// HasReadOnlyRoute reports whether data is for such a route; see route.Route.ReadOnly.
func (c *Caller) HasReadOnlyRoute(role route.Role, data []byte) bool {
	to, ok := route.Typed(c.env.Kind.Routes, role, data)
	return ok && to.IsReadOnly()
}

// Hears reports whether the handler has a route for the outcome of a message.
func (c *Caller) Hears(sent []byte) bool {
	_, err := route.Find(c.env.Kind.Routes, route.Reply, sent)
	return err == nil
}

// LastType returns the name of the type of the route that was called last.
func (c *Caller) LastType() string { return c.lastType }

// BeginRead prepares the call of a read-only route, which is no event. The route sees the present time, which the room itself
// reaches only with its next event. Pass the result to EndRead.
func (c *Caller) BeginRead() (was time.Time) {
	was = c.env.Clock.Now
	c.env.Clock.CatchUp()
	c.env.ReadOnly = true
	return was
}

// EndRead ends what BeginRead has begun.
func (c *Caller) EndRead(was time.Time) { c.env.Clock.Now, c.env.ReadOnly = was, false }

// dispatch passes e to the route for the type that its data names.
func (c *Caller) dispatch(role route.Role, e route.Event) ([]byte, error) {
	to, err := route.Find(c.env.Kind.Routes, role, e.Data)
	if c.lastType = to.Name(); err != nil {
		return nil, err
	}
	return c.callRoute(to, e)
}

func (c *Caller) callRoute(to route.Route, e route.Event) ([]byte, error) {
	e.Handler, e.Room = c.Game.Handler, c.room
	return to.Call(e)
}

// Join passes a join to the handler. admitted is the result of the admit function.
func (c *Caller) Join(m *member.Member, data, admitted []byte) error {
	c.enterFor(m, 0)
	defer c.Guard()
	return c.Returned(OnJoin, "", c.routeJoin(m, data, admitted))
}

// routeJoin passes a join to its route. Without one, every player is admitted.
func (c *Caller) routeJoin(m *member.Member, data, admitted []byte) (err error) {
	defer c.survive(&err)
	to, routed := route.First(c.env.Kind.Routes, route.Join)
	if !routed {
		return nil
	}
	if m.LedFrom() != "" { // the source would delete what has not arrived
		if err := to.CheckOverlap(data); err != nil {
			return err
		}
	}
	_, err = c.callRoute(to, route.Event{Member: m, Data: data, Admitted: admitted})
	return err
}

// Input passes m's input n to the handler. argument is nil, or the result of CheckInput.
func (c *Caller) Input(m *member.Member, n wire.Input, payload []byte, argument any) {
	c.enterFor(m, n)
	defer c.Guard()
	err := c.routeInput(m, payload, argument)
	if c.Returned(OnInput, c.lastType, err) != nil {
		c.RejectInput(m, n, err)
	}
}

// routeInput passes an input to its route.
func (c *Caller) routeInput(m *member.Member, payload []byte, argument any) (err error) {
	defer c.survive(&err)
	c.lastType = ""
	switch {
	case c.Handles(route.Input):
		_, err = c.dispatch(route.Input, route.Event{Member: m, Data: payload, Argument: argument})
	case c.Handles(route.Request): // probably a request that was sent as an input
		err = route.Reject(c.env.Kind.Routes, route.Input, payload)
	}
	return err
}

// Request passes m's request n to the handler.
func (c *Caller) Request(m *member.Member, n wire.Input, payload []byte) ([]byte, error) {
	c.phase = Answering
	data, err := c.routeRequest(m, n, payload)
	c.phase = Ordinary
	return data, err
}

func (c *Caller) routeRequest(m *member.Member, n wire.Input, payload []byte) (_ []byte, err error) {
	c.enterFor(m, n)
	defer c.Guard()
	defer c.survive(&err)
	return c.dispatch(route.Request, route.Event{Member: m, Data: payload})
}

// Command passes a backend's command to the handler.
func (c *Caller) Command(id wire.Instance, data []byte) (_ []byte, err error) {
	c.Enter(poison.OfCommand(id))
	defer c.Guard()
	defer c.survive(&err)
	return c.dispatch(route.Command, route.Event{Data: data})
}

// Configure passes the settings of a new room to the handler.
func (c *Caller) Configure(settings []byte) error {
	to, routed := route.First(c.env.Kind.Routes, route.Configure)
	if !routed {
		return rooms.Refuse(fmt.Sprintf("rooms of kind %s do not accept settings", c.env.Room.Kind()))
	}
	c.Enter(poison.ID{})
	defer c.Guard()
	_, err := c.callRoute(to, route.Event{Data: settings})
	return c.Returned(OnConfigure, "", err)
}

// Create is like Configure, for a player's settings.
func (c *Caller) Create(settings []byte) error {
	to, has := route.First(c.env.Kind.Routes, route.Create)
	if !has { // and so there are no settings; see creator.Rule
		return nil
	}
	c.Enter(poison.ID{})
	defer c.Guard()
	_, err := c.callRoute(to, route.Event{Data: settings})
	return err
}

// Receive passes another room's message to the handler. It begins an action, which the caller must end.
func (c *Caller) Receive(e *mail.Event) ([]byte, error) {
	c.BeginAction(ActionOfMail(e))
	return c.routeMessage(poison.OfMail(e), e.Peer.Room, e.Data)
}

// Lookup passes a lookup to the handler, and reports whether that has called Defer.
func (c *Caller) Lookup(l admit.Lookup) (_ []byte, deferred bool, _ error) {
	c.phase = lookingUp
	data, err := c.routeMessage(poison.OfLookup(l.ID), l.From, l.Data)
	deferred, c.phase = c.phase == deferredLookup, Ordinary
	return data, deferred, err
}

// InLookup reports whether a lookup is being handled.
func (c *Caller) InLookup() bool { return c.phase == lookingUp || c.phase == deferredLookup }

// DeferLookup notes a call of Defer, and reports whether a lookup is being handled.
func (c *Caller) DeferLookup() bool {
	if c.phase == lookingUp {
		c.phase = deferredLookup
	}
	return c.phase == deferredLookup
}

// routeMessage passes a message or a lookup to its route.
func (c *Caller) routeMessage(p poison.ID, from wire.RoomID, data []byte) (_ []byte, err error) {
	c.Enter(p)
	defer c.Guard()
	defer c.survive(&err)
	if o := c.observer(); o != nil {
		o.Receiving(string(from))
	}
	return c.dispatch(route.Message, route.Event{Peer: string(from), Data: data})
}

// Reply passes the outcome of a message to its route.
func (c *Caller) Reply(target string, sent, reply []byte, failure error) {
	to, err := route.Find(c.env.Kind.Routes, route.Reply, sent)
	if err == nil {
		_, err = c.callRoute(to, route.Event{Peer: target, Data: sent, Reply: reply, Err: failure})
	}
	if err != nil {
		c.env.Log.Error("outcome of a message does not fit its route", "to", target, "outcome", failure, "err", err)
	}
}

// Spectate calls the function of rooms.OnSpectate. It changes nothing, so its panic costs only the spectator.
func (c *Caller) Spectate(to route.Route, m *member.Member, data []byte) (err error) {
	defer func(was bool) { c.env.ReadOnly = was }(c.env.ReadOnly)
	c.env.ReadOnly = true
	c.enterFor(m, 0)
	defer c.Guard()
	defer func() {
		if v := recover(); v != nil {
			err = panics.New(v)
		}
	}()
	_, err = c.callRoute(to, route.Event{Member: m, Data: data})
	return err
}

// outsiderRoles has the roles of the data that clients and backends send. The host checks a backend's settings.
var outsiderRoles = [...]compat.Role{
	OnInput: compat.Input, OnRequest: compat.Request, OnJoin: compat.Join, OnCommand: compat.Command, OnConfigure: compat.Create,
}

// CheckInput is CheckFields for an input. It also returns the result of route.ReadAhead.
func (c *Caller) CheckInput(m *member.Member, payload []byte) (argument any, err error) {
	if argument = route.ReadAhead(c.env.Kind.Routes, payload); argument != nil {
		return argument, nil
	}
	return nil, c.CheckFields(OnInput, m, payload)
}

// CheckFields returns the error with which the data of a client or a backend is rejected, or nil. m is nil for a command.
func (c *Caller) CheckFields(h Handler, m *member.Member, data []byte) error {
	if c.env.Host.Builds == nil || c.env.Replaying {
		return nil
	}
	role := outsiderRoles[h]
	v := c.env.Host.Builds.Check(compat.Payload{Role: role, Room: c.env.Room, Data: data, Author: compat.Outsider})
	if v.Action == compat.Read {
		return nil
	}
	if m != nil {
		c.Serving(m)
	}
	typ := ""
	if !route.Role(role).Single() {
		typ = route.Name(data)
	}
	return c.Returned(h, typ, route.Error(v.Why))
}
