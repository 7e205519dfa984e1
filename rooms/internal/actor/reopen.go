package actor

import (
	"maps"
	"slices"
	"time"

	"github.com/fxamacker/cbor/v2"

	"github.com/limpet-games/limpet/rooms/internal/actor/failed"
	"github.com/limpet-games/limpet/rooms/internal/mail"
	"github.com/limpet-games/limpet/wire"
)

// A room that has ended can be brought back. Two rules keep it from duplicating what it has exchanged with other rooms:
//
//  1. A message that it has sent gets the outcome that the target has given, or none. No outcome is made up.
//  2. The messages that it has deferred have failed, because their senders may have been told so.

// Keys of saved.
const closedKey, reasonKey, liveKey, stoppedKey, deferredKey, failedKey, remainsKey = 8, 9, 14, 20, 50, 92, 110

// remains is what a closed room keeps for its return. It is part of the checkpoint format.
type remains struct {
	Change  string         `cbor:"1,keyasint,omitempty"` // the ID of the operator's close
	Calls   []*failed.Call `cbor:"2,keyasint,omitempty"` // that the handler has missed
	Bytes   int            `cbor:"3,keyasint,omitempty"` // of Calls, at most
	Ordered bool           `cbor:"4,keyasint,omitempty"` // an operator or the backend has closed the room

	reason string // for its members; stored as saved.Reason
}

const (
	maxMissedBytes = 4 << 20 // of the calls that a closed room keeps for its return; more are dropped, with a warning
	callOverhead   = 96
)

// CloseAs closes the room like AdminClose, as part of a change that can be undone unless that is "".
func (r *Room) CloseAs(now time.Time, reason, change string) {
	if r.runs() {
		r.remains = &remains{Change: change, Ordered: true}
	}
	r.AdminClose(now, reason)
}

// ClosedItself reports whether the room's handler has closed it.
func (r *Room) ClosedItself() bool { return r.ending.on && !r.remains.Ordered }

// ClosedBy returns the change that was passed to CloseAs, or "".
func (r *Room) ClosedBy() string {
	if r.remains == nil {
		return ""
	}
	return r.remains.Change
}

// MissedBytes returns an upper bound for the size of a closed room's missed calls in its checkpoint.
func (r *Room) MissedBytes() int {
	if r.remains == nil {
		return 0
	}
	return r.remains.Bytes
}

func (r *Room) closeReason() string {
	if r.remains == nil {
		return ""
	}
	return r.remains.reason
}

func (r *Room) keepRemains() *remains {
	if r.remains == nil {
		r.remains = new(remains)
	}
	return r.remains
}

// missCall keeps a call that the room does not make because it has closed.
func (r *Room) missCall(c *failed.Call) {
	kept, size := r.keepRemains(), callOverhead+len(c.Name)+len(c.Args)
	if kept.Bytes+size > maxMissedBytes {
		r.log.Warn("closed room drops a call, which it will not get if it is brought back", "call", c.Method, "name", c.Name)
		return
	}
	kept.Calls, kept.Bytes = append(kept.Calls, c), kept.Bytes+size
}

// miss keeps the outcome of a closed room's message.
func (m *messaging) miss(e *mail.Event, sent mail.Message) {
	if sent.OfGame() && e.Code != mail.Deferred && m.room.hears(sent.Data) {
		m.room.missCall(replyCall(e, sent, m.room.now))
	}
}

// replyCall returns the call that passes an outcome to the handler.
func replyCall(e *mail.Event, sent mail.Message, due time.Time) *failed.Call {
	d := deliveryOfReply(e, &sent)
	return &failed.Call{ID: sent.N, Method: callNames[d.Kind], Name: clip(d.Name), Args: mustEncode(&d), Since: due.UnixNano(), Due: due.UnixNano()}
}

// Undelivered returns the outcomes that the room holds for a sender; see [mail.Box.Undelivered].
func (r *Room) Undelivered(to mail.Address) (outcomes []mail.Outcome, stored bool) {
	if r.mail == nil {
		return nil, true
	}
	return r.mail.box.Undelivered(to)
}

// Reopen returns the body with which a room that has ended returns. The calls that it has missed are due, and so are the
// given outcomes, which have come while it was gone. Its deferred messages stay open. Those that no target has acknowledged
// are dropped, because a target that has applied one has since forgotten the room.
func Reopen(body []byte, outcomes []mail.Outcome, now time.Time) ([]byte, error) {
	return editCheckpoint(body, func(s *saved, fields map[int]cbor.RawMessage) {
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
			fields[stoppedKey] = mustEncode(true)
		}
		if s.Messages != nil {
			s.Messages.Resolve(outcomes, func(to wire.RoomID, sent mail.Message, o mail.Outcome) {
				e := mail.Event{Kind: mail.Resolved, Peer: mail.Address{Room: to}, N: o.N, Code: o.Code, Data: o.Data, Stamp: int64(o.Author)}
				calls.Calls = append(calls.Calls, replyCall(&e, sent, now))
			})
			for i := range s.Messages.Lanes {
				l := &s.Messages.Lanes[i]
				l.Pending = slices.DeleteFunc(l.Pending, mail.Message.OfGame)
			}
			fields[messagesKey] = mustEncode(s.Messages)
		}
		if len(calls.Calls) > 0 {
			fields[failedKey] = mustEncode(calls)
		}
	})
}

// FailDeferred returns a body in which the messages that the room has deferred have failed.
func FailDeferred(body []byte) ([]byte, error) {
	return editCheckpoint(body, func(s *saved, fields map[int]cbor.RawMessage) {
		if len(s.Deferred) == 0 || s.Messages == nil {
			return
		}
		var requests []deferral
		for _, k := range s.Deferred {
			if k.Member != 0 {
				requests = append(requests, k)
			} else {
				s.Messages.Fail(mail.Address{Room: k.From, Incarnation: k.Incarnation}, k.N)
			}
		}
		fields[deferredKey], fields[messagesKey] = mustEncode(requests), mustEncode(s.Messages)
	})
}

// editCheckpoint lets edit read a body as s, and change its encoded fields. Those that this build does not know stay.
func editCheckpoint(body []byte, edit func(s *saved, fields map[int]cbor.RawMessage)) ([]byte, error) {
	var fields map[int]cbor.RawMessage
	if err := decMode.Unmarshal(body, &fields); err != nil {
		return nil, err
	}
	s, err := decodeCheckpoint(body)
	if err != nil {
		return nil, err
	}
	edit(s, fields)
	return encMode.Marshal(fields)
}
