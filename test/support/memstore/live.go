package memstore

import (
	"context"
	"errors"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"time"

	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/snapshot/storedump"
	"github.com/limpet-games/limpet/wire"
)

var _ storedump.Live = (*Client)(nil)

// ListParts implements storedump.Live.
func (c *Client) ListParts(ctx context.Context, f func([]storedump.Part)) error {
	parts, err := call(ctx, c, "ListParts", func(s *Store) ([]storedump.Part, error) { return s.data.differences(data{}), nil })
	f(parts)
	return err
}

// differences returns the parts in which two states differ. A room that was written again differs.
func (d data) differences(other data) (parts []storedump.Part) {
	named := func(kind storedump.PartKind) func(wire.RoomID) storedump.Part {
		return func(room wire.RoomID) storedump.Part { return storedump.Part{Kind: kind, Name: string(room)} }
	}
	return slices.Concat(
		differing(d.rooms, other.rooms, func(a, b *Room) bool { return a == b }, named(storedump.RoomPart)),
		differing(d.receipts, other.receipts, deepEqual, named(storedump.ReceiptsPart)),
		differing(d.copies, other.copies, deepEqual, named(storedump.CopiesPart)),
		differing(d.reminders, other.reminders, deepEqual, func(k reminderKey) storedump.Part { return storedump.ReminderOf(k.room, k.incarnation) }),
		differing(d.tables, other.tables, deepEqual, func(name string) storedump.Part { return storedump.Part{Kind: storedump.TablePart, Name: name} }),
		differing(d.leases, other.leases, time.Time.Equal, func(h snapshot.Holder) storedump.Part {
			return storedump.Part{Kind: storedump.LeasePart, Name: string(h)}
		}),
	)
}

func deepEqual[V any](a, b V) bool { return reflect.DeepEqual(a, b) }

func differing[K comparable, V any](a, b map[K]V, equal func(V, V) bool, partOf func(K) storedump.Part) (parts []storedump.Part) {
	for key, value := range a {
		if other, ok := b[key]; !ok || !equal(value, other) {
			parts = append(parts, partOf(key))
		}
	}
	for key := range b {
		if _, ok := a[key]; !ok {
			parts = append(parts, partOf(key))
		}
	}
	return parts
}

// ReadParts implements storedump.Live. As with Redis, rooms are read in a call of their own.
func (c *Client) ReadParts(ctx context.Context, parts []storedump.Part) ([][]storedump.Record, error) {
	all, err := batch(ctx, c, "ReadParts", parts, func(s *Store, p storedump.Part) []storedump.Record { return s.data.recordsOf(p) })
	if err != nil {
		return nil, err
	}
	var rooms []wire.RoomID
	for _, p := range parts {
		if p.Kind == storedump.RoomPart {
			rooms = append(rooms, wire.RoomID(p.Name))
		}
	}
	loaded, err := storedump.LoadRooms(ctx, c, rooms)
	if err != nil {
		return nil, err
	}
	for i, p := range parts {
		if p.Kind == storedump.RoomPart {
			all[i], loaded = loaded[0], loaded[1:]
		}
	}
	return all, nil
}

// recordsOf reads a part other than a room.
func (d data) recordsOf(p storedump.Part) (records []storedump.Record) {
	room := wire.RoomID(p.Name)
	switch p.Kind {
	case storedump.TablePart:
		table := d.tables[p.Name]
		for _, name := range slices.Sorted(maps.Keys(table.Rows)) {
			records = append(records, storedump.Row{Table: p.Name, Name: name, Data: table.Rows[name]})
		}
		if _, exists := d.tables[p.Name]; exists {
			records = append(records, storedump.Row{Table: p.Name, Data: strconv.AppendUint(nil, table.Revision, 10)})
		}
	case storedump.LeasePart:
		if expires := d.leases[snapshot.Holder(p.Name)]; time.Until(expires) > storedump.MaxProcessLease {
			records = append(records, storedump.Lease{Holder: snapshot.Holder(p.Name), Expires: time.UnixMilli(expires.UnixMilli())})
		}
	case storedump.ReminderPart:
		room, incarnation, _ := p.Reminder() // there is no reminder with an invalid name
		if r, ok := d.reminders[reminderKey{room, incarnation}]; ok {
			records = append(records, storedump.Reminder{Room: room, Incarnation: incarnation, At: r.At, Data: r.Data})
		}
	case storedump.ReceiptsPart:
		for _, b := range d.receipts[room] {
			records = append(records, storedump.Receipts{Room: room, ReceiptBatch: b})
		}
	case storedump.CopiesPart:
		for _, c := range d.copies[room] {
			records = append(records, storedump.Copy(c))
		}
	case storedump.RoomPart:
	}
	return records
}

// Track implements storedump.Live. A store that hides its server cannot track its changes, like a Redis Cluster.
func (c *Client) Track(ctx context.Context) (storedump.Tracker, error) {
	return call(ctx, c, "Track", func(s *Store) (storedump.Tracker, error) {
		if s.server == "" {
			return nil, storedump.ErrNoTracking
		}
		return &Tracker{c, s.server + s.mark, s.data.clone()}, nil
	})
}

// Tracker implements storedump.Tracker.
type Tracker struct {
	client *Client
	server string
	seen   data
}

// Changes implements storedump.Tracker.
func (t *Tracker) Changes(ctx context.Context) ([]storedump.Part, error) {
	return call(ctx, t.client, "Changes", func(s *Store) ([]storedump.Part, error) {
		if s.server+s.mark != t.server {
			return nil, errors.New("the store was rolled back or flushed")
		}
		parts := s.data.differences(t.seen)
		t.seen = s.data.clone()
		return parts, nil
	})
}

// Instant returns the store's content up to which the last call of Changes has reported.
func (t *Tracker) Instant() *Snapshot { return &Snapshot{t.seen} }

// Close implements storedump.Tracker.
func (*Tracker) Close() {}

// Identify returns the store's mark, as Redis does for backups. It was never filled by an import.
func (c *Client) Identify(ctx context.Context) (mark, imported string, err error) {
	mark, err = call(ctx, c, "Identify", func(s *Store) (string, error) { return s.mark, nil })
	return mark, "", err
}
