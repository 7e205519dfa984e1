package admit

import (
	"bytes"
	"context"
	"fmt"
	"reflect"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/kind/compat"
	"github.com/limpet-games/limpet/rooms/internal/kind/gamedata"
	"github.com/limpet-games/limpet/rooms/internal/kind/route"
	"github.com/limpet-games/limpet/rooms/internal/mail"
	"github.com/limpet-games/limpet/wire"
)

// Lookup is a message from Applicant.Lookup. Neither room keeps a record of it.
type Lookup struct {
	ID   wire.Instance `cbor:"1,keyasint"` // the same in a retry, which is skipped if the handler has failed
	From wire.RoomID   `cbor:"2,keyasint"`
	To   wire.RoomID   `cbor:"3,keyasint"`
	Data []byte        `cbor:"4,keyasint,omitempty"`

	Author compat.ID    `cbor:"5,keyasint,omitempty"`
	Into   reflect.Type `cbor:"-"` // what the caller decodes the reply into; nil if it does not
}

// Payload returns the lookup's message.
func (l *Lookup) Payload() compat.Payload {
	return compat.Payload{Role: compat.Message, Room: l.To, Peer: l.From, Type: route.Name(l.Data), Data: l.Data, Author: l.Author, Fresh: true}
}

// PayloadOf returns the data of a reply to l, which is empty after an error.
func (l *Lookup) PayloadOf(reply LookupReply) compat.Payload {
	p := compat.Payload{Role: compat.LookupReply, Room: l.From, Peer: l.To, Type: route.Name(l.Data), Author: reply.Author, Fresh: true, Into: l.Into}
	p.Data, _ = reply.Result()
	return p
}

// LookupReply is the outcome of a Lookup.
type LookupReply struct {
	Code   mail.Code `cbor:"1,keyasint"`
	Data   []byte    `cbor:"2,keyasint,omitempty"`
	Author compat.ID `cbor:"3,keyasint,omitempty"`
}

// Result returns what the caller of the lookup receives.
func (l LookupReply) Result() ([]byte, error) {
	if err := mail.ErrorOf(l.Code, l.Data); err != nil {
		return nil, err
	}
	return l.Data, nil
}

// LookupFunc delivers a lookup to its room, and returns the handler's result once it has screened that.
type LookupFunc func(ctx context.Context, l Lookup) ([]byte, error)

// LookUp implements Applicant.Lookup.
func LookUp(ctx context.Context, deliver LookupFunc, from wire.RoomID, to string, msg, reply any) (err error) {
	defer func() {
		if err != nil {
			err = fmt.Errorf("look up %.200s: %w", to, err)
		}
	}()
	l := Lookup{From: from}
	if l.To, err = wire.ParseRoom(to); err != nil {
		return err
	}
	if l.Data, err = rooms.Encode(msg); err != nil {
		return err
	}
	if len(l.Data) > rooms.MaxMessageBytes {
		return fmt.Errorf("the message has %d bytes; the limit is %d", len(l.Data), rooms.MaxMessageBytes)
	}
	l.Data = bytes.Clone(l.Data) // the room may handle it after a timeout
	if t := reflect.TypeOf(reply); t != nil && t.Kind() == reflect.Pointer {
		l.Into = t.Elem()
	}
	data, err := deliver(ctx, l)
	if raw, ok := reply.(*[]byte); ok && err == nil {
		*raw = data
	} else if err == nil && reply != nil && len(data) > 0 {
		return gamedata.Decode(route.Screened(data), reply, "", nil)
	}
	return err
}
