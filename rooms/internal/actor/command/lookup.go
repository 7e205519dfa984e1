package command

import (
	"bytes"
	"errors"
	"fmt"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/admit"
	"github.com/limpet-games/limpet/rooms/internal/actor/call"
	"github.com/limpet-games/limpet/rooms/internal/actor/journal"
	"github.com/limpet-games/limpet/rooms/internal/actor/poison"
	"github.com/limpet-games/limpet/rooms/internal/kind/route"
	"github.com/limpet-games/limpet/rooms/internal/mail"
	"github.com/limpet-games/limpet/wire"
)

// HandleLookup passes a lookup to the handler. The reply may be sent once the
// entry that Depends returns is stored. After an error, the caller may retry.
func (p *Part) HandleLookup(l admit.Lookup) (admit.LookupReply, error) {
	if p.calls.HasReadOnlyRoute(route.Message, l.Data) {
		return p.handleLookup(l, func(l admit.Lookup) admit.LookupReply {
			defer p.calls.EndRead(p.beginRead())
			return p.ApplyLookup(l)
		})
	}
	return p.RecordLookup(l)
}

// RecordLookup is like HandleLookup, but adds a journal entry for a read-only route too.
func (p *Part) RecordLookup(l admit.Lookup) (admit.LookupReply, error) {
	return p.handleLookup(l, func(l admit.Lookup) admit.LookupReply {
		// The handler should only read. If it does more, a replay must not diverge.
		p.env.Record(journal.Entry{Kind: journal.Lookup, Instance: l.ID, From: l.From, Data: l.Data})
		return p.ApplyLookup(l)
	})
}

func (p *Part) handleLookup(l admit.Lookup, handle func(admit.Lookup) admit.LookupReply) (admit.LookupReply, error) {
	p.lifetime.NoteVisit()
	switch {
	case p.env.Failure != nil:
		return admit.LookupReply{}, wire.Refuse(wire.CodeBusy, "the room has failed")
	case p.env.Closed() && !p.ending.Announced():
		return admit.LookupReply{}, p.ending.Refusal()
	case p.env.Closed():
		return admit.LookupReply{Code: mail.NoRoom}, nil
	case !p.calls.Handles(route.Message):
		return admit.LookupReply{Code: mail.Failed, Data: fmt.Appendf(nil, "rooms of kind %s do not accept this message", p.env.Room.Kind())}, nil
	case p.calls.Poison.Has(poison.OfLookup(l.ID)):
		return admit.LookupReply{Code: mail.Failed, Data: []byte("the room's handler failed on this message")}, nil
	case !p.calls.TryAction(call.Action{Kind: call.MessageAction, From: l.From, Data: l.Data}):
		return admit.LookupReply{Code: mail.Failed, Data: []byte(call.CooldownText)}, nil
	}
	reply := handle(l)
	p.calls.EndAction()
	if p.env.Failure != nil {
		return admit.LookupReply{}, wire.Refuse(wire.CodeBusy, "the room has failed")
	}
	return reply, nil
}

// ApplyLookup calls the handler for a lookup that has been accepted.
func (p *Part) ApplyLookup(l admit.Lookup) admit.LookupReply {
	data, deferred, err := p.calls.Lookup(l)
	switch {
	case call.IsLost(err):
		p.env.Log.Error("reply to a lookup cannot be sent", "to", l.From, "err", err)
	case err != nil:
	case deferred:
		err = errors.New("the reply to a lookup cannot be deferred")
	case len(data) > rooms.MaxMessageBytes:
		err = fmt.Errorf("the reply has %d bytes; the limit is %d", len(data), rooms.MaxMessageBytes)
	}
	code, data := call.OutcomeOf(data, p.calls.Returned(call.OnMessage, p.calls.LastType(), err))
	return admit.LookupReply{Code: code, Data: bytes.Clone(data)}
}
