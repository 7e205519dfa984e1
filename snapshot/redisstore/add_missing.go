package redisstore

import (
	"context"
	_ "embed" // the scripts
	"fmt"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/snapshot/storedump"
)

var (
	//go:embed scripts/add_room.lua
	addRoomSource string
	//go:embed scripts/add_field.lua
	addFieldSource string

	addRoomScript  = redis.NewScript(common + packedSource + addRoomSource)
	addFieldScript = redis.NewScript(addFieldSource)
)

var _ storedump.Target = (*Store)(nil)

// AddMissing implements [storedump.Target], for restores. It takes one round trip.
func (s *Store) AddMissing(ctx context.Context, records []storedump.Record) error {
	var others []*call
	now := time.Now()
	addField := func(key, field string, data []byte, expires time.Time) {
		if ttl := expires.Sub(now).Milliseconds(); ttl > 0 {
			others = append(others, &call{script: addFieldScript, keys: []string{key}, args: []any{field, data, ttl}})
		}
	}
	for _, record := range records {
		switch r := record.(type) {
		case storedump.Reminder:
			keys := s.reminders.keysOf(r.Room)
			others = append(others, &call{script: addFieldScript, keys: []string{keys[1], keys[0]},
				args: []any{reminderName(r.Room, r.Incarnation), r.Data, snapshot.RemindersKept.Milliseconds(), r.At.UnixMilli()}})
		case storedump.Receipts:
			addField(s.receiptsKey(r.Room), receiptsField(r.ReceiptBatch), r.Data, r.Expires)
		case storedump.Copy:
			addField(s.copiesKey(r.Room), copyField(snapshot.Copy(r)), r.Data, r.Expires)
		case storedump.Lease:
			ttl := max(r.Expires.Sub(now), 2*storedump.MaxProcessLease)
			others = append(others, &call{script: takeLeaseScript, keys: s.leaseKeys(r.Holder), args: []any{ttl.Milliseconds(), leaseMarkerTTL.Milliseconds()}})
		default:
			return fmt.Errorf("cannot add a record of type %T", record)
		}
	}
	return s.runAll(ctx, others)
}

// ReplaceRooms implements [storedump.Target], for restores. It takes one round trip.
func (s *Store) ReplaceRooms(ctx context.Context, rooms []storedump.Replacement) (replaced []bool, err error) {
	var calls []*call
	for _, r := range rooms {
		calls = append(calls, s.addRoom(r, time.Now()))
	}
	if err := s.runAll(ctx, calls); err != nil {
		return nil, err
	}
	for _, c := range calls {
		replaced = append(replaced, c.succeeded())
	}
	return replaced, nil
}

func (s *Store) runAll(ctx context.Context, calls []*call) error {
	s.run(ctx, calls)
	for _, c := range calls {
		if err := c.failure(); err != nil {
			return fmt.Errorf("write %s: %w", c.keys[0], explained(err))
		}
	}
	return nil
}

// addRoom keeps a checkpoint of any size in the room's hash, so that the room arrives in one step.
func (s *Store) addRoom(with storedump.Replacement, now time.Time) *call {
	r, seen := with.Room, with.Seen
	fields := roomFields(r)
	if r.Data != nil {
		fields = append(fields, "data", string(r.Data))
	}
	var ttl time.Duration
	if !r.Closed.IsZero() {
		ttl = max(r.Closed.Add(tombstone).Sub(now), minImportTTL)
	}
	c := &call{script: addRoomScript, keys: s.roomKeys(r.Claim.Room), args: []any{
		uint64(seen.Epoch), seen.Seq, seen.Entry, map[bool]int{true: 1}[seen.Closed], ttl.Milliseconds(), len(fields),
	}}
	for _, field := range fields {
		c.args = append(c.args, field)
	}
	for _, entry := range with.Entries {
		c.args = append(c.args, entry)
	}
	c.pack()
	return c
}
