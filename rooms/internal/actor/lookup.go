package actor

import (
	"bytes"
	"errors"
	"fmt"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/admit"
	"github.com/limpet-games/limpet/rooms/internal/kind/route"
	"github.com/limpet-games/limpet/rooms/internal/mail"
	"github.com/limpet-games/limpet/wire"
)

type lookupState uint8

const (
	noLookup lookupState = iota
	inLookup
	deferredLookup
)

// defersLookup reports whether a lookup is being handled, which then fails.
func (s *admissions) defersLookup() bool {
	if s == nil || s.lookup == noLookup {
		return false
	}
	s.lookup = deferredLookup
	return true
}

func lookupPoison(l admit.Lookup) Poison { return Poison{Instance: l.ID, N: messageInput} }

// HandleLookup passes a lookup to the handler. The reply may be sent once the
// entry that Depends returns is stored. After an error, the caller may retry.
func (r *Room) HandleLookup(now time.Time, l admit.Lookup) (admit.LookupReply, error) {
	if r.hasReadOnlyRoute(route.Message, l.Data) {
		return r.handleLookup(now, l, func(l admit.Lookup) admit.LookupReply {
			defer r.beginRead()()
			return r.applyLookup(l)
		})
	}
	return r.RecordLookup(now, l)
}

// RecordLookup is like HandleLookup, but adds a journal entry for a read-only route too.
func (r *Room) RecordLookup(now time.Time, l admit.Lookup) (admit.LookupReply, error) {
	return r.handleLookup(now, l, func(l admit.Lookup) admit.LookupReply {
		// The handler should only read. If it does more, a replay must not diverge.
		r.record(Entry{Kind: EntryLookup, Instance: l.ID, From: l.From, Data: l.Data})
		return r.applyLookup(l)
	})
}

func (r *Room) handleLookup(now time.Time, l admit.Lookup, call func(admit.Lookup) admit.LookupReply) (admit.LookupReply, error) {
	r.visited = true
	switch {
	case !r.beginEvent(now):
		return admit.LookupReply{}, wire.Refuse(wire.CodeBusy, "the room has failed")
	case r.ending.on && !r.ending.announced:
		return admit.LookupReply{}, r.closedRefusal()
	case r.ending.on:
		return admit.LookupReply{Code: mail.NoRoom}, nil
	case !r.handles(route.Message):
		return admit.LookupReply{Code: mail.Failed, Data: fmt.Appendf(nil, "rooms of kind %s do not accept this message", r.Kind())}, nil
	case r.isPoison(lookupPoison(l)):
		return admit.LookupReply{Code: mail.Failed, Data: []byte("the room's handler failed on this message")}, nil
	case !r.tryAction(action{kind: messageAction, from: l.From, data: l.Data}):
		return admit.LookupReply{Code: mail.Failed, Data: []byte(cooldownText)}, nil
	}
	reply := call(l)
	r.endAction()
	if r.failure != nil {
		return admit.LookupReply{}, wire.Refuse(wire.CodeBusy, "the room has failed")
	}
	return reply, nil
}

func (r *Room) applyLookup(l admit.Lookup) admit.LookupReply {
	s := r.ownAdmissions()
	s.lookup = inLookup
	data, err := r.onLookup(l)
	switch {
	case isLost(err):
		r.log.Error("reply to a lookup cannot be sent", "to", l.From, "err", err)
	case err != nil:
	case s.lookup == deferredLookup:
		err = errors.New("the reply to a lookup cannot be deferred")
	case len(data) > rooms.MaxMessageBytes:
		err = fmt.Errorf("the reply has %d bytes; the limit is %d", len(data), rooms.MaxMessageBytes)
	}
	s.lookup = noLookup
	code, data := r.outcomeOf(data, r.returned(OnMessage, r.game.lastType, err))
	return admit.LookupReply{Code: code, Data: bytes.Clone(data)}
}

func (r *Room) onLookup(l admit.Lookup) (_ []byte, err error) {
	r.enterFor(lookupPoison(l), true)
	defer r.guard()
	defer r.survive(&err)
	return r.routeMessage(l.From, l.Data)
}

// StartReading implements route.Reader.
func (r *Room) StartReading(read route.Reading) {
	if !r.journal.replaying {
		r.ownAdmissions().reading = read
	}
}
