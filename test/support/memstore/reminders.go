package memstore

import (
	"bytes"
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

type reminderKey struct {
	room        wire.RoomID
	incarnation wire.Incarnation
}

// Remind implements snapshot.Reminders.
func (c *Client) Remind(ctx context.Context, rs []snapshot.Reminder) error {
	for _, r := range rs {
		if err := r.Check(); err != nil {
			return err
		}
	}
	return exec(ctx, c, "Remind", func(s *Store) error {
		for _, r := range rs {
			key := reminderKey{r.Room, r.Incarnation}
			stored := s.data.versions[key]
			if r.Version < stored {
				continue
			}
			s.data.versions[key] = r.Version
			if r.At.IsZero() {
				delete(s.data.reminders, key)
				continue
			}
			r.At, r.Data = time.UnixMilli(max(1, r.At.UnixMilli())), bytes.Clone(r.Data)
			if len(r.Data) == 0 && r.Version == stored {
				r.Data = s.data.reminders[key].Data
			}
			s.data.reminders[key] = r
		}
		return nil
	})
}

// TakeDue implements snapshot.Reminders.
func (c *Client) TakeDue(ctx context.Context, kind string, now, then time.Time, most int) ([]snapshot.Reminder, error) {
	return call(ctx, c, "TakeDue", func(s *Store) ([]snapshot.Reminder, error) {
		due := s.reminders(func(r snapshot.Reminder) bool { return r.Room.Kind() == kind && !r.At.After(now) })
		due = due[:min(len(due), max(most, 0))]
		for i := range due {
			r := &due[i]
			r.At = time.UnixMilli(then.UnixMilli())
			s.data.reminders[reminderKey{r.Room, r.Incarnation}] = *r
			r.Data = bytes.Clone(r.Data)
		}
		return due, nil
	})
}

// Reminders returns all reminders, the earliest first. The caller must not modify their data.
func (s *Store) Reminders() []snapshot.Reminder {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.reminders(func(snapshot.Reminder) bool { return true })
}

func (s *Store) reminders(match func(snapshot.Reminder) bool) (found []snapshot.Reminder) {
	for _, r := range s.data.reminders {
		if match(r) {
			found = append(found, r)
		}
	}
	slices.SortFunc(found, func(a, b snapshot.Reminder) int {
		return cmp.Or(a.At.Compare(b.At), cmp.Compare(a.Room, b.Room), cmp.Compare(a.Incarnation, b.Incarnation))
	})
	return found
}
