package messaging

import (
	"errors"
	"fmt"
	"slices"
	"strconv"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/call"
	"github.com/limpet-games/limpet/rooms/internal/actor/checkpoint"
	"github.com/limpet-games/limpet/rooms/internal/mail"
	"github.com/limpet-games/limpet/wire"
)

// maxMemberDeferred limits the deferred requests of one member, so that it
// cannot use up rooms.MaxDeferred.
const maxMemberDeferred = 64

// ManyDeferred is what a sender is told at a limit of the deferred responses.
const ManyDeferred = "too many responses are pending in the room"

// Defer implements rooms.Defer.
func (m *Part) Defer() rooms.ResponseID {
	d := &m.deferred
	if d.current == 0 {
		var k checkpoint.Deferral
		switch e := &m.event; {
		case m.calls.Phase() == call.Answering:
			input, _ := m.calls.Poisoned()
			k.Member, k.N = input.Member, uint64(input.N)
		case e.Kind == mail.Received && e.Service == mail.Game:
			k.From, k.Incarnation, k.N = e.Peer.Room, e.Peer.Incarnation, e.N
		default:
			panic("rooms.Defer: no request or message is being handled")
		}
		k.ID = m.box.Number()
		d.current = k.ID
		if k.Member == 0 || m.members.Has(k.Member) {
			d.add(k)
		}
	}
	return rooms.ResponseID(strconv.FormatUint(d.current, 36))
}

// Deferred iterates over the responses that are still due, and reports for each whether it is to a request.
func (m *Part) Deferred(yield func(id rooms.ResponseID, request bool) bool) {
	if m == nil {
		return
	}
	for _, k := range m.deferred.sorted() {
		if !yield(rooms.ResponseID(strconv.FormatUint(k.ID, 36)), k.Member != 0) {
			return
		}
	}
}

// Respond implements rooms.Respond, for a response within the size limit. m may be nil.
func (m *Part) Respond(id rooms.ResponseID, data []byte, failure error) error {
	n, err := strconv.ParseUint(string(id), 36, 64)
	k, waits := checkpoint.Deferral{}, false
	if err == nil && m != nil {
		k, waits = m.deferred.take(n)
	}
	if !waits {
		return fmt.Errorf("respond: nothing is waiting for the response %.40q", id)
	}
	m.respond(k, "", data, failure)
	return nil
}

// respond sends a deferred response that has been taken. typ is the name of its request's type, if that is known.
func (m *Part) respond(k checkpoint.Deferral, typ string, data []byte, failure error) {
	m.env.Commit.Changed()
	if who := m.members.Get(k.Member); who != nil {
		m.calls.Serving(who)
		code, data := m.calls.ResponseOf(who, data, m.calls.Returned(call.OnRequest, typ, failure))
		m.cfg.Responses.Respond(who, wire.Input(k.N), code, data)
		return
	}
	code, data := call.OutcomeOf(data, m.calls.Returned(call.OnMessage, "", failure))
	m.box.Respond(mail.Address{Room: k.From, Incarnation: k.Incarnation}, k.N, code, data)
}

// EndRequest ends a request whose handler has returned err, and reports whether that result is its response. m may be nil.
func (m *Part) EndRequest(err error) (isResponse bool) {
	return m == nil || m.deferred.endEvent(err) == immediate
}

// Defers reports whether the response to a member's request n is deferred.
func (m *Part) Defers(id wire.MemberID, n wire.Input) bool {
	return m != nil && slices.ContainsFunc(m.deferred.byMember[id], func(k uint64) bool { return m.deferred.byID[k].N == uint64(n) })
}

// DefersTooMany reports whether a member's next request could exceed a limit.
func (m *Part) DefersTooMany(id wire.MemberID) bool {
	return m != nil && (m.deferred.len() >= rooms.MaxDeferred || len(m.deferred.byMember[id]) >= maxMemberDeferred)
}

// Forget drops the deferred requests of a member whose client is gone.
func (m *Part) Forget(id wire.MemberID) {
	if m == nil {
		return
	}
	for _, k := range m.deferred.byMember[id] {
		delete(m.deferred.byID, k)
	}
	delete(m.deferred.byMember, id)
}

func (m *Part) restoreDeferred(list []checkpoint.Deferral) error {
	for _, k := range list {
		_, twice := m.deferred.byID[k.ID]
		_, err := wire.ParseRoom(string(k.From))
		if twice || k.ID == 0 || k.N == 0 || k.Member == 0 && err != nil || k.Member != 0 && !m.members.Has(k.Member) {
			return errors.New("a deferred response is invalid, or listed twice")
		}
		m.deferred.add(k)
	}
	return nil
}
