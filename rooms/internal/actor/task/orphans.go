package task

import (
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/save/codec"
	"github.com/limpet-games/limpet/wire"
)

// Orphans holds the pending tasks of a closed room. Their results are
// discarded.
type Orphans struct {
	owner Owner
	list  List
}

// Encode encodes the tasks for ReadOrphans.
func (l *Orphans) Encode() ([]byte, error) {
	b, err := codec.Encoding.Marshal(&l.list)
	if err != nil {
		return nil, fmt.Errorf("encode tasks of room %s: %w", l.owner.Room, err)
	}
	return b, nil
}

// ReadOrphans decodes the pending tasks of a closed incarnation of a room.
func ReadOrphans(kind rooms.Kind, room wire.RoomID, incarnation wire.Incarnation, b []byte, log *slog.Logger) (*Orphans, error) {
	l := &Orphans{owner: Owner{Room: room, Incarnation: incarnation, Funcs: kind.Tasks, Log: log}}
	if err := errors.Join(codec.Decoding.Unmarshal(b, &l.list), l.list.check()); err != nil {
		return nil, fmt.Errorf("read tasks of room %s: %w", room, err)
	}
	return l, nil
}

// Attempts returns the tasks that are due to run. The host must call
// Finish for each.
func (l *Orphans) Attempts(now time.Time) []Attempt {
	return l.list.attempts(l.owner, now, func(*task) bool { return true })
}

// Finish handles the outcome of an attempt.
func (l *Orphans) Finish(now time.Time, o Outcome) {
	if l.list.tried(l.owner, now, &o) {
		l.list.take(o.N)
	}
}

// Waiting returns the number of pending tasks, and how many of them are
// running.
func (l *Orphans) Waiting() (all, run int) { return len(l.list.Waiting), l.list.running() }

// Next returns the time of the next retry, or zero if none is scheduled.
func (l *Orphans) Next() time.Time { return l.list.next() }
