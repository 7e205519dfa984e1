package snapshot

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/limpet-games/limpet/wire"
)

// Reminders is the part of a [Store] that tracks rooms with pending work, so that hosts can activate them without a
// client.
type Reminders interface {
	// Remind stores reminders, each replacing the previous one of the same incarnation. A reminder without data keeps
	// the stored data, unless its Version is higher. A reminder whose time is zero is deleted.
	Remind(ctx context.Context, rs []Reminder) error
	// TakeDue returns up to most reminders of a kind that are due at now, oldest first, and postpones them until then,
	// so that only one caller at a time receives each.
	TakeDue(ctx context.Context, kind string, now, then time.Time, most int) ([]Reminder, error)
}

// Reminder records when an incarnation of a room must be activated. At has millisecond precision.
type Reminder struct {
	Room        wire.RoomID
	Incarnation wire.Incarnation
	At          time.Time
	Data        []byte // a closed room's remaining work; at most MaxReminderBytes
	// Version orders the writes of an incarnation's reminder, and must be below 2^53. For two hours after the last
	// write that it accepted, a store ignores writes and deletions with a lower Version. TakeDue returns the last
	// Version written, or 0 if the store does not know it.
	Version uint64
}

// MaxReminderBytes is the maximum size of Reminder.Data.
const MaxReminderBytes = 128 << 10

// RemindersKept is how long a store keeps the data of a reminder that is never taken. A reminder without data is kept
// until it is deleted, because it may be for an alarm that is months away.
const RemindersKept = 7 * 24 * time.Hour

// Check returns an error if the reminder is invalid.
func (r Reminder) Check() error {
	if _, err := wire.ParseRoom(string(r.Room)); err != nil {
		return fmt.Errorf("%w: %w", ErrBadRequest, err)
	}
	if len(r.Data) > MaxReminderBytes {
		return fmt.Errorf("%w: reminder of %d bytes", ErrTooBig, len(r.Data))
	}
	return nil
}

// Remind seals the reminders' data and stores them.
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
	return s.Store.Remind(ctx, out)
}

// TakeDue takes reminders and unseals their data. It omits those that cannot be unsealed, and joins their errors.
func (s *sealedStore) TakeDue(ctx context.Context, kind string, now, then time.Time, most int) ([]Reminder, error) {
	rs, err := s.Store.TakeDue(ctx, kind, now, then, most)
	kept := rs[:0]
	for _, r := range rs {
		if len(r.Data) > 0 {
			data, e := s.openRecord("reminder", r.Room, sealed{room: r.Room, incarnation: r.Incarnation, left: true}, r.Data)
			if e != nil {
				err = errors.Join(err, e)
				continue
			}
			r.Data = data
		}
		kept = append(kept, r)
	}
	return kept, err
}
