package checkpoint

import (
	"maps"
	"slices"
	"time"

	"github.com/fxamacker/cbor/v2"

	"github.com/limpet-games/limpet/rooms/internal/actor/failed"
	"github.com/limpet-games/limpet/rooms/internal/mail"
	"github.com/limpet-games/limpet/rooms/internal/save/codec"
	"github.com/limpet-games/limpet/wire"
)

// A room that has ended can be brought back. Two rules keep it from duplicating what it has exchanged with other rooms:
//
//  1. A message that it has sent gets the outcome that the target has given, or none. No outcome is made up.
//  2. The messages that it has deferred have failed, because their senders may have been told so.

// Reopen returns the body with which a room that has ended returns. The calls that it has missed are due, and so are the
// given outcomes, which have come while it was gone. Its deferred messages stay open. Those that no target has acknowledged
// are dropped, because a target that has applied one has since forgotten the room.
func Reopen(body []byte, outcomes []mail.Outcome, now time.Time) ([]byte, error) {
	return editCheckpoint(body, func(s *Body, fields map[int]cbor.RawMessage) {
		calls := new(failed.Saved)
		if s.Failed != nil {
			calls = s.Failed
		}
		if s.Remains != nil {
			calls.Calls = append(calls.Calls, s.Remains.Calls...)
		}
		if s.Closed {
			maps.DeleteFunc(fields, func(key int, _ cbor.RawMessage) bool {
				return slices.Contains([]int{closedKey, reasonKey, liveKey, remainsKey}, key)
			})
			fields[stoppedKey] = MustEncode(true)
		}
		if s.Messages != nil {
			s.Messages.Resolve(outcomes, func(to wire.RoomID, sent mail.Message, o mail.Outcome) {
				e := mail.Event{Kind: mail.Resolved, Peer: mail.Address{Room: to}, N: o.N, Code: o.Code, Data: o.Data, Stamp: int64(o.Author)}
				calls.Calls = append(calls.Calls, ReplyCall(&e, sent, now))
			})
			for i := range s.Messages.Lanes {
				l := &s.Messages.Lanes[i]
				l.Pending = slices.DeleteFunc(l.Pending, mail.Message.OfGame)
			}
			fields[messagesKey] = MustEncode(s.Messages)
		}
		if len(calls.Calls) > 0 {
			fields[failedKey] = MustEncode(calls)
		}
	})
}

// FailDeferred returns a body in which the messages that the room has deferred have failed.
func FailDeferred(body []byte) ([]byte, error) {
	return editCheckpoint(body, func(s *Body, fields map[int]cbor.RawMessage) {
		if len(s.Deferred) == 0 || s.Messages == nil {
			return
		}
		var requests []Deferral
		for _, k := range s.Deferred {
			if k.Member != 0 {
				requests = append(requests, k)
			} else {
				s.Messages.Fail(mail.Address{Room: k.From, Incarnation: k.Incarnation}, k.N)
			}
		}
		fields[deferredKey], fields[messagesKey] = MustEncode(requests), MustEncode(s.Messages)
	})
}

// editCheckpoint lets edit read a body as s, and change its encoded fields. Those that this build does not know stay.
func editCheckpoint(body []byte, edit func(s *Body, fields map[int]cbor.RawMessage)) ([]byte, error) {
	var fields map[int]cbor.RawMessage
	if err := codec.Decoding.Unmarshal(body, &fields); err != nil {
		return nil, err
	}
	s, err := Decode(body)
	if err != nil {
		return nil, err
	}
	edit(s, fields)
	return codec.Encoding.Marshal(fields)
}
