package actor

import (
	"bytes"
	"encoding/binary"
	"maps"
	"slices"

	"github.com/fxamacker/cbor/v2"

	"github.com/limpet-games/limpet/rooms/internal/failed"
	"github.com/limpet-games/limpet/rooms/internal/mail"
	"github.com/limpet-games/limpet/wire"
)

// An original returns as a new incarnation, because its room has run on. That room has delivered the original's pending
// messages, so they are dropped. It may have run its tasks, so they keep their keys.

// taskKeysKey is the key of saved.TaskKeys.
const taskKeysKey = 93

// SettleCheckpoint returns the body with which an original without a journal returns. from is its former incarnation.
func SettleCheckpoint(body []byte, from wire.Incarnation) ([]byte, error) {
	fields, _, err := splitMessages(body)
	if err != nil {
		return nil, err
	}
	s, err := decodeCheckpoint(body)
	if err != nil {
		return nil, err
	}
	if s.Messages != nil {
		for i := range s.Messages.Lanes {
			l := &s.Messages.Lanes[i]
			l.Pending, l.Open = slices.DeleteFunc(l.Pending, mail.Message.OfGame), slices.DeleteFunc(l.Open, mail.Message.OfGame)
		}
		if fields[messagesKey], err = encMode.Marshal(s.Messages); err != nil {
			return nil, err
		}
	}
	if s.Tasks != nil {
		if fields[taskKeysKey], err = encMode.Marshal(s.TaskKeys.Inherit(s.Tasks, from)); err != nil {
			return nil, err
		}
	}
	return encMode.Marshal(fields)
}

// SettleJournal returns the entries with which an original returns. The replay may need the pending messages, so it drops
// them at its end.
func SettleJournal(entries [][]byte, from wire.Incarnation) ([][]byte, error) {
	last, err := DecodeEntry(0, entries[len(entries)-1])
	if err != nil {
		return nil, err
	}
	e := Entry{Kind: EntryCopied, Now: last.Now, Tick: last.Tick, Seq: last.Seq, Data: binary.BigEndian.AppendUint64(nil, uint64(from))}
	return append(slices.Clip(entries), e.append(nil)), nil
}

// miss notes the outcome of a closed room's message. If the target has deferred it, the room never learns what becomes of it.
// It then counts as failed, so that a reopened room gets back what it has given.
func (m *messaging) miss(to wire.RoomID, sent mail.Message, code mail.Code, data []byte) {
	if !sent.OfGame() || m.room.game.replied == nil {
		return
	}
	if code == mail.Deferred {
		code, data = mail.Failed, []byte("the sender was closed and restored before the reply")
	}
	d := delivery{Kind: callReply, Name: string(to), Sent: sent.Data, Code: code, Data: data}
	now := m.room.now.UnixNano()
	m.unheard = append(m.unheard, &failed.Call{ID: sent.N, Method: callNames[d.Kind], Name: clip(d.Name), Args: mustEncode(&d), Since: now, Due: now})
}

// Keys of saved.
const closedKey, reasonKey, liveKey, stoppedKey, failedKey = 8, 9, 14, 20, 92

// EncodeReopened returns the body of a checkpoint in which a closed room is open and unloaded, and its state version. The
// outcomes that the room has missed since it closed are calls that wait for a retry.
func (r *Room) EncodeReopened() (body []byte, version uint32, err error) {
	var b bytes.Buffer
	if version = r.cfg.Kind.StateVersion; r.cfg.Writes != nil {
		version = r.cfg.Writes()
	}
	if err := r.appendBody(&b, version); err != nil {
		return nil, 0, err
	}
	fields, _, err := splitMessages(b.Bytes())
	if err != nil {
		return nil, 0, err
	}
	maps.DeleteFunc(fields, func(key int, _ cbor.RawMessage) bool { return key == closedKey || key == reasonKey || key == liveKey })
	fields[stoppedKey] = mustEncode(true)
	if r.mail != nil && len(r.mail.unheard) > 0 {
		fields[failedKey] = mustEncode(&failed.Saved{Calls: r.mail.unheard})
	}
	body, err = encMode.Marshal(fields)
	return body, version, err
}
