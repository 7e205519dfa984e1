package game

import (
	"encoding/json"
	"fmt"
	"time"

	"github.com/limpet-games/limpet/rooms"
)

const partBytes = 32 << 10 // so that a part fits into a message

// Part is a piece of a log. The room log/ID.N stores it.
type Part struct {
	ID      string            `json:"id"` // of the log
	N       int               `json:"n"`
	Entries []json.RawMessage `json:"entries"`
	Last    bool              `json:"last"`
}

// Log belongs in a match's state. It holds only the part that is being written.
type Log struct {
	Open  Part
	Bytes int
}

// NewLog returns a log with a random ID, because the name of a match can be used again.
func NewLog(r rooms.Room) Log {
	return Log{Open: Part{ID: fmt.Sprintf("%016x", r.Rand().Uint64())}}
}

// Append adds an entry. After an error, nothing has changed.
func (l *Log) Append(r rooms.Room, entry any) error {
	data, err := json.Marshal(entry)
	if err != nil {
		return err
	}
	if len(data) >= partBytes {
		return fmt.Errorf("a log entry has %d bytes, want less than %d", len(data), partBytes)
	}
	if l.Bytes+len(data) >= partBytes {
		if err := l.store(r, false); err != nil {
			return err
		}
	}
	l.Open.Entries = append(l.Open.Entries, data)
	l.Bytes += len(data) + 1
	return nil
}

// Finish stores the last part. If it succeeds, the match can close at once.
func (l *Log) Finish(r rooms.Room) error { return l.store(r, true) }

func (l *Log) store(r rooms.Room, last bool) error {
	part := l.Open
	part.Last = last
	if err := rooms.Send(r, fmt.Sprintf("log/%s.%d", part.ID, part.N), part); err != nil {
		return err
	}
	*l = Log{Open: Part{ID: part.ID, N: part.N + 1}}
	return nil
}

func LogKind() rooms.Kind {
	return rooms.Kind{
		Name: "log", CreatedBy: rooms.Rooms, KeepFor: 30 * 24 * time.Hour,
		New:    func() rooms.Handler { return &logRoom{} },
		Routes: []rooms.Route{rooms.OnJoin((*logRoom).join), rooms.Creating(rooms.OnMessage((*logRoom).put)), rooms.OnMessage((*logRoom).get)},
	}
}

type logRoom struct {
	rooms.Base
	part Part
}

func (l *logRoom) State() any { return &l.part }

func (l *logRoom) join(rooms.Room, rooms.Member, struct{}) error {
	return rooms.Refuse("a log has no members")
}

func (l *logRoom) put(r rooms.Room, from string, in Part) (any, error) {
	l.part = in
	return nil, nil
}

type GetPart struct{}

func (l *logRoom) get(r rooms.Room, from string, _ GetPart) (Part, error) {
	if l.part.ID == "" {
		return Part{}, rooms.Refuse("the part has not arrived")
	}
	return l.part, nil
}
