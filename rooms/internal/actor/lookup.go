package actor

import (
	"bytes"
	"errors"
	"fmt"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/mail"
	"github.com/limpet-games/limpet/wire"
)

// Lookup is a message from Applicant.Lookup. Neither room keeps a record of it.
type Lookup struct {
	ID   wire.Instance `cbor:"1,keyasint"` // the same in a retry, which is skipped if the handler has failed
	From wire.RoomID   `cbor:"2,keyasint"`
	To   wire.RoomID   `cbor:"3,keyasint"`
	Data []byte        `cbor:"4,keyasint,omitempty"`
}

// LookupReply is the outcome of a Lookup.
type LookupReply struct {
	Code mail.Code `cbor:"1,keyasint"`
	Data []byte    `cbor:"2,keyasint,omitempty"`
}

// Result returns what the caller of the lookup receives.
func (l LookupReply) Result() ([]byte, error) {
	if err := ErrorOf(l.Code, l.Data); err != nil {
		return nil, err
	}
	return l.Data, nil
}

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

func (l *Lookup) poison() Poison { return Poison{Instance: l.ID, N: messageInput} }

// HandleLookup passes a lookup to the handler. The reply may be sent once the
// entry that Depends returns is stored. After an error, the caller may retry.
func (r *Room) HandleLookup(now time.Time, l Lookup) (LookupReply, error) {
	switch {
	case !r.beginEvent(now):
		return LookupReply{}, wire.Refuse(wire.CodeBusy, "the room has failed")
	case r.ending.on && !r.ending.announced:
		return LookupReply{}, r.closedRefusal()
	case r.ending.on:
		return LookupReply{Code: mail.NoRoom}, nil
	case r.game.receiver == nil:
		return LookupReply{mail.Failed, fmt.Appendf(nil, "rooms of kind %s do not accept this message", r.Kind())}, nil
	case r.isPoison(l.poison()):
		return LookupReply{mail.Failed, []byte("the room's handler failed on this message")}, nil
	}
	// The handler should only read. If it does more, a replay must not diverge.
	r.record(Entry{Kind: EntryLookup, Instance: l.ID, From: l.From, Data: l.Data})
	reply := r.applyLookup(l)
	if r.failure != nil {
		return LookupReply{}, wire.Refuse(wire.CodeBusy, "the room has failed")
	}
	return reply, nil
}

func (r *Room) applyLookup(l Lookup) LookupReply {
	s := r.ownAdmissions()
	s.lookup = inLookup
	data, err := r.onLookup(l)
	switch {
	case err != nil:
	case s.lookup == deferredLookup:
		err = errors.New("the reply to a lookup cannot be deferred")
	case len(data) > rooms.MaxMessageBytes:
		err = fmt.Errorf("the reply has %d bytes; the limit is %d", len(data), rooms.MaxMessageBytes)
	}
	s.lookup = noLookup
	code, data := r.outcomeOf(data, r.returned(OnMessage, err))
	return LookupReply{code, bytes.Clone(data)}
}

func (r *Room) onLookup(l Lookup) ([]byte, error) {
	r.enterFor(l.poison(), true)
	defer r.guard()
	return r.game.receiver.Receive(r, rooms.Message{From: string(l.From), To: string(r.cfg.Room), Data: l.Data})
}
