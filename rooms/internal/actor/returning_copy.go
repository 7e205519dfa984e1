package actor

import (
	"encoding/binary"
	"slices"

	"github.com/limpet-games/limpet/rooms/internal/mail"
	"github.com/limpet-games/limpet/wire"
)

// A copy returns as a new incarnation, because its room has run on. That room has delivered the copy's pending
// messages, so they are dropped. It may have run its tasks, so they keep their keys.

// taskKeysKey is the key of saved.TaskKeys.
const taskKeysKey = 93

// SettleCheckpoint returns the body with which a copy without a journal returns. from is its former incarnation.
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

// SettleJournal returns the entries with which a copy returns. The replay may need the pending messages, so it drops
// them at its end.
func SettleJournal(entries [][]byte, from wire.Incarnation) ([][]byte, error) {
	last, err := DecodeEntry(0, entries[len(entries)-1])
	if err != nil {
		return nil, err
	}
	e := Entry{Kind: EntryCopied, Now: last.Now, Tick: last.Tick, Seq: last.Seq, Data: binary.BigEndian.AppendUint64(nil, uint64(from))}
	return append(slices.Clip(entries), e.append(nil)), nil
}
