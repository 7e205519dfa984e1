package messaging

import (
	"cmp"
	"errors"
	"slices"
	"strings"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/call"
	"github.com/limpet-games/limpet/rooms/internal/actor/checkpoint"
	"github.com/limpet-games/limpet/rooms/internal/actor/poison"
	"github.com/limpet-games/limpet/rooms/internal/kind/route"
	"github.com/limpet-games/limpet/rooms/internal/mail"
	"github.com/limpet-games/limpet/wire"
)

// To forward a request is to defer its response, to send a notice, and to link the two. The target gets an ordinary message.
//
// Invariants:
//
//  1. Each call of Forward has one outcome, which reaches the handler after the route has returned, and then the response.
//  2. While a forwarded message has no outcome, nothing else fails the message for which it was sent. The target may have
//     the goods, so the first sender must not take them back.

// forwards holds what the room knows about its messages beyond their data. The keys are their numbers.
type forwards struct {
	links   map[uint64]checkpoint.Forward // until the outcome is relayed; the response may have been dropped before
	notices map[uint64]bool               // until the outcome arrives

	called bool     // Forward was called in the current event
	unsent *stopped // and could not send its message
}

// stopped is a message that Forward could not send.
type stopped struct {
	link checkpoint.Forward
	to   string
	data []byte
	err  error
}

func (f *forwards) addLink(link checkpoint.Forward) {
	if f.links == nil {
		f.links = map[uint64]checkpoint.Forward{}
	}
	f.links[link.Number] = link
}

func (f *forwards) addNotice(n uint64) {
	if f.notices == nil {
		f.notices = map[uint64]bool{}
	}
	f.notices[n] = true
}

// MarkNotice makes the message that was just sent one of rooms.Notify.
func (m *Part) MarkNotice() { m.forwards.addNotice(m.box.LastNumber()) }

// Forward implements rooms.Forward. send is that of rooms.Notify.
func (m *Part) Forward(to string, data []byte, send func(to string, data []byte) error) {
	var link checkpoint.Forward
	switch e := &m.event; {
	case m.forwards.called:
		panic("rooms.Forward: this request or message has been forwarded already")
	case m.calls.Phase() == call.Answering:
		link.Route = m.calls.LastType()
		from, _ := route.Named(m.env.Kind.Routes, route.Request, link.Route)
		if err := from.CheckForwarding(); err != nil {
			panic("rooms.Forward: " + err.Error())
		}
	case e.Kind != mail.Received || e.Service != mail.Game:
		panic("rooms.Forward: no request or message is being handled: use rooms.Send")
	}
	m.Defer()
	link.Response, m.forwards.called = m.deferred.current, true

	err := rooms.ErrNoRoom
	if !hasInvalidName(to) {
		err = send(to, data)
	}
	if err != nil {
		m.forwards.unsent = &stopped{link, to, data, err}
		return
	}
	link.Number = m.box.LastNumber()
	m.forwards.addLink(link)
	m.box.Await(wire.RoomID(to))
}

// hasInvalidName reports whether only the name of a room's ID is invalid. A player may have typed that.
func hasInvalidName(id string) bool {
	kind, name, ok := strings.Cut(id, "/")
	return ok && wire.CheckKind(kind) == nil && wire.CheckName(name) != nil
}

// EndRoute is called when the route of a request or a message has returned. If Forward could not send its message, it
// delivers that failure, as a part of the same action. m may be nil.
func (m *Part) EndRoute() {
	if m == nil || !m.forwards.called {
		return
	}
	if s := m.forwards.unsent; s != nil && m.env.Failure == nil {
		if m.calls.Hears(s.data) {
			action, _ := m.calls.Poisoned()
			m.hear(action, s)
		}
		if m.env.Failure == nil {
			m.relay(s.link, s.to, nil, s.err)
		}
	}
	m.forwards.called, m.forwards.unsent = false, nil
}

func (m *Part) hear(action poison.ID, s *stopped) {
	m.calls.Enter(action)
	defer m.calls.Guard()
	m.calls.Reply(s.to, s.data, nil, s.err)
}

// deliveryOf returns the call for the final outcome e of a message, which from then on says whether that was a notice.
func (m *Part) deliveryOf(e *mail.Event, sent *mail.Message) checkpoint.Delivery {
	d := checkpoint.DeliveryOfReply(e, sent)
	d.Number, d.Notice = m.forwards.links[sent.N].Number, m.forwards.notices[sent.N]
	delete(m.forwards.notices, sent.N)
	return d
}

// Relay makes the outcome of a message the response for which it was forwarded, and reports whether that was still due.
// m may be nil.
func (m *Part) Relay(d *checkpoint.Delivery) bool {
	if m == nil {
		return false
	}
	link, ok := m.forwards.links[d.Number]
	delete(m.forwards.links, d.Number)
	return ok && m.relay(link, d.Name, d.Data, mail.ErrorOf(d.Code, d.Data))
}

func (m *Part) relay(link checkpoint.Forward, to string, reply []byte, err error) bool {
	k, waits := m.deferred.byID[link.Response]
	if !waits {
		return false
	}
	switch {
	case errors.Is(err, rooms.ErrNoRoom): // to the first sender, that would mean this room
		err = rooms.Refuse("no such " + wire.RoomID(to).Kind())
	case errors.Is(err, rooms.ErrOutboxFull):
		err = rooms.Refuse("the " + wire.RoomID(to).Kind() + " is busy: try again later")
	case err == nil && k.Member != 0:
		reply, err = m.responseFrom(link.Route, to, reply)
	}
	if m.env.Failure == nil {
		m.deferred.take(k.ID)
		m.respond(k, link.Route, reply, err)
	}
	return true
}

// errMisfit is all that a player learns about a reply that does not fit, because the details may quote it.
var errMisfit = route.LostResult{Err: errors.New("the other room's reply does not fit the type of the response")}

// responseFrom converts a reply to the response to a request of the named type.
func (m *Part) responseFrom(request, to string, reply []byte) (response []byte, err error) {
	err = errors.New("this build has no route for the request")
	if from, ok := route.Named(m.env.Kind.Routes, route.Request, request); ok {
		err = m.calls.CallReadOnly(func() (err error) { // the game's types may have methods for JSON
			response, err = from.ResponseFrom(reply)
			return err
		})
	}
	if err != nil {
		m.env.Log.Error("reply does not fit the response to a forwarded request", "request", request, "to", to, "err", err)
		return nil, errMisfit
	}
	return response, nil
}

// awaitedResponses returns the IDs of the deferred responses whose forwarded messages have no outcome.
func (m *Part) awaitedResponses() map[uint64]bool {
	if len(m.forwards.links) == 0 {
		return nil
	}
	ids := map[uint64]bool{}
	for n := range checkpoint.Numbers(m.box.Save()) {
		if link, ok := m.forwards.links[n]; ok {
			ids[link.Response] = true
		}
	}
	return ids
}

// saveForwards follows the saving of the box. A build that ignores the notices only keeps more failed calls. One that
// ignored the links would never respond.
func (m *Part) saveForwards(b *checkpoint.Body) {
	if len(m.forwards.notices) > 0 {
		for n := range checkpoint.Numbers(b.Messages) {
			if m.forwards.notices[n] {
				b.Notices = append(b.Notices, n)
			}
		}
	}
	for _, link := range m.forwards.links {
		if _, waits := m.deferred.byID[link.Response]; waits {
			b.Forwards = append(b.Forwards, link)
			b.Require(checkpoint.AwayFormat)
		}
	}
	slices.SortFunc(b.Forwards, func(x, y checkpoint.Forward) int { return cmp.Compare(x.Number, y.Number) })
}

func (m *Part) restoreForwards(b *checkpoint.Body) {
	for _, n := range b.Notices {
		m.forwards.addNotice(n)
	}
	for _, link := range b.Forwards {
		m.forwards.addLink(link)
	}
}
