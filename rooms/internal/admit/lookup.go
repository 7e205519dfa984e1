package admit

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"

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
	if err := mail.ErrorOf(l.Code, l.Data); err != nil {
		return nil, err
	}
	return l.Data, nil
}

// LookupFunc delivers a lookup to its room, and returns the handler's result.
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
	data, err := deliver(ctx, l)
	if raw, ok := reply.(*[]byte); ok && err == nil {
		*raw = data
	} else if err == nil && reply != nil && len(data) > 0 {
		return json.Unmarshal(data, reply)
	}
	return err
}
