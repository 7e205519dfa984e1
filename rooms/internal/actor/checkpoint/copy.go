package checkpoint

import (
	"slices"
	"time"

	"github.com/fxamacker/cbor/v2"

	"github.com/limpet-games/limpet/rooms/internal/mail"
	"github.com/limpet-games/limpet/rooms/internal/save/codec"
	"github.com/limpet-games/limpet/wire"
)

// A copy returns as a new incarnation, because its room has run on. That room has delivered the copy's pending
// messages, so they are dropped. It may have run its tasks, so they keep their keys.

// Settle returns the body with which a copy without a journal returns. from is its former incarnation.
func Settle(body []byte, from wire.Incarnation) ([]byte, error) {
	fields, _, err := splitMessages(body)
	if err != nil {
		return nil, err
	}
	s, err := Decode(body)
	if err != nil {
		return nil, err
	}
	if s.Messages != nil {
		for i := range s.Messages.Lanes {
			l := &s.Messages.Lanes[i]
			l.Pending, l.Open = slices.DeleteFunc(l.Pending, mail.Message.OfGame), slices.DeleteFunc(l.Open, mail.Message.OfGame)
		}
		if fields[messagesKey], err = codec.Encoding.Marshal(s.Messages); err != nil {
			return nil, err
		}
	}
	if s.Tasks != nil {
		if fields[taskKeysKey], err = codec.Encoding.Marshal(s.TaskKeys.Inherit(s.Tasks, from)); err != nil {
			return nil, err
		}
	}
	return codec.Encoding.Marshal(fields)
}

// splitMessages returns the fields of a checkpoint's body as they are encoded, and its messages, which may be nil.
func splitMessages(body []byte) (fields map[int]cbor.RawMessage, s *mail.Saved, err error) {
	if err = codec.Decoding.Unmarshal(body, &fields); err == nil && fields[messagesKey] != nil {
		err = codec.Decoding.Unmarshal(fields[messagesKey], &s)
	}
	return fields, s, err
}

// RaiseMessageFloor returns the body of a checkpoint whose room rejects the attempts that other rooms have stamped up to
// the given time. They renew those that are still current.
func RaiseMessageFloor(body []byte, to time.Time) ([]byte, error) {
	fields, s, err := splitMessages(body)
	if err != nil || s == nil { // without messages, the floor is the room's next epoch
		return body, err
	}
	s.Floor = max(s.Floor, to.UnixMilli())
	if fields[messagesKey], err = codec.Encoding.Marshal(s); err != nil {
		return nil, err
	}
	return codec.Encoding.Marshal(fields)
}

// LastAccepted returns the number of the last message of a sender that the body of a checkpoint records, or 0.
func LastAccepted(body []byte, from mail.Address) uint64 {
	if _, s, err := splitMessages(body); err == nil && s != nil {
		return s.LastFrom(from)
	}
	return 0
}
