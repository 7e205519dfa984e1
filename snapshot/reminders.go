package snapshot

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/limpet-games/limpet/wire"
)

// Reminders is a Store that remembers rooms which have something to do although nobody asks for them. Without it, what
// rooms have begun waits until somebody does.
type Reminders interface {
	// Remind keeps reminders, each in the place of the one before of the same incarnation. One without data keeps the data
	// that is there, unless its Version is higher. One whose time is zero is forgotten.
	Remind(ctx context.Context, rs []Reminder) error
	// TakeDue returns at most most reminders for rooms of a kind whose time has come by now, the oldest first, and puts
	// them off until then: they go to one asker at a time.
	TakeDue(ctx context.Context, kind string, now, then time.Time, most int) ([]Reminder, error)
}

// Reminder names an incarnation of a room, and when to look after it. At is in whole milliseconds.
type Reminder struct {
	Room        wire.RoomID
	Incarnation wire.Incarnation
	At          time.Time
	Data        []byte // what a closed room has left to do; at most MaxReminderBytes
	// Version orders the writes of an incarnation's reminder, and is below 2^53. A store ignores a write, also one that
	// forgets, whose Version is below that of an earlier one, for two hours after the last that it accepted. TakeDue returns
	// the Version that was written last, or 0 if the store does not know it.
	Version uint64
}

// MaxReminderBytes bounds the data of a reminder.
const MaxReminderBytes = 128 << 10

// RemindersKept is how long a store keeps reminders that nobody takes.
const RemindersKept = 7 * 24 * time.Hour

// Check refuses a reminder that no store keeps.
func (r Reminder) Check() error {
	if _, err := wire.ParseRoom(string(r.Room)); err != nil {
		return fmt.Errorf("%w: %w", ErrBadRequest, err)
	}
	if len(r.Data) > MaxReminderBytes {
		return fmt.Errorf("%w: a reminder of %d bytes", ErrTooBig, len(r.Data))
	}
	return nil
}

// RemindersOf returns the reminders of a store, or nil if it keeps none.
func RemindersOf(s Store) Reminders {
	if sealed, ok := s.(*sealedStore); ok && RemindersOf(sealed.Store) == nil {
		return nil
	}
	r, _ := s.(Reminders)
	return r
}

// Remind seals what closed rooms have left to do, and keeps it.
func (s *sealedStore) Remind(ctx context.Context, rs []Reminder) error {
	out := make([]Reminder, len(rs))
	for i, r := range rs {
		out[i] = r
		if len(r.Data) == 0 {
			continue
		}
		var err error
		if out[i].Data, err = s.keys.seal(sealed{room: r.Room, incarnation: r.Incarnation, left: true}, r.Data); err != nil {
			return fmt.Errorf("seal reminder of %s: %w", r.Room, err)
		}
	}
	return RemindersOf(s.Store).Remind(ctx, out)
}

// TakeDue takes reminders and opens their data. Those that can't be opened are left out, and their errors joined.
func (s *sealedStore) TakeDue(ctx context.Context, kind string, now, then time.Time, most int) ([]Reminder, error) {
	rs, err := RemindersOf(s.Store).TakeDue(ctx, kind, now, then, most)
	kept := rs[:0]
	for _, r := range rs {
		if len(r.Data) > 0 {
			data, e := s.keys.open(sealed{room: r.Room, incarnation: r.Incarnation, left: true}, r.Data)
			if e != nil {
				err = errors.Join(err, fmt.Errorf("open reminder of %s: %w", r.Room, e))
				continue
			}
			r.Data = data
		}
		kept = append(kept, r)
	}
	return kept, err
}
