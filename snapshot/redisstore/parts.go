package redisstore

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/limpet-games/limpet/internal/base/sys/retry"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/snapshot/storedump"
	"github.com/limpet-games/limpet/wire"
)

// This file translates the layout that layout.go describes into records, for backups. It is the inverse of import_steps.go.

var _ storedump.Live = (*Store)(nil)

// fieldsPerRead is the number of fields in a reply, so that a large hash does not block the server.
const fieldsPerRead = 64

// partsOfRoom has the kinds of a room's keys, by their suffixes. Every change of its journal or of a large checkpoint also
// changes its hash.
var partsOfRoom = map[string]storedump.PartKind{"": storedump.RoomPart, ":receipts": storedump.ReceiptsPart, ":copies": storedump.CopiesPart}

// partOf returns the part that a key belongs to. The keys of reminders have many parts, so for those it returns the
// [storedump.Part.Scope].
func (s *Store) partOf(key string) (storedump.Part, bool) {
	tag, rest, _ := strings.Cut(key, "}")
	name, ok := strings.CutPrefix(tag, "{"+s.cfg.Prefix)
	if !ok {
		return storedump.Part{}, false
	}
	isShared := name == "" || strings.HasPrefix(name, slotTagInfix)
	if kind, ok := strings.CutPrefix(rest, dueInfix); ok && isShared {
		kind, _, _ = strings.Cut(kind, ":")
		return storedump.Part{Kind: storedump.ReminderPart, Name: kind}, true
	}
	if table, ok := strings.CutPrefix(rest, ":table:"); ok && isShared {
		return storedump.Part{Kind: storedump.TablePart, Name: table}, true
	}
	if holder, ok := strings.CutPrefix(name, ":lease:"); ok {
		return storedump.Part{Kind: storedump.LeasePart, Name: holder}, rest == ""
	}
	kind, known := partsOfRoom[rest]
	room, isRoom := s.roomOf(tag + "}")
	return storedump.Part{Kind: kind, Name: string(room)}, known && isRoom
}

// maxRereads is how often a read for a backup is repeated. One slow reply must not make a copy of the whole store start over.
const maxRereads = 8

// reread calls read until it succeeds, or has failed too often.
func reread(ctx context.Context, read func() error) error {
	backoff := retry.Backoff{Initial: 50 * time.Millisecond, Max: time.Second}
	for attempt := 0; ; attempt++ {
		err := read()
		if err == nil || attempt == maxRereads || !retry.Sleep(ctx, backoff.Delay(attempt)) {
			return err
		}
	}
}

// eachPage calls f with each page of a scan.
func eachPage(ctx context.Context, scan func(cursor uint64) *redis.ScanCmd, f func([]string) error) error {
	for cursor, more := uint64(0), true; more; more = cursor != 0 {
		var page *redis.ScanCmd
		err := reread(ctx, func() error {
			page = scan(cursor)
			return page.Err()
		})
		if err != nil {
			return err
		}
		var items []string
		items, cursor = page.Val()
		if err := f(items); err != nil {
			return err
		}
	}
	return nil
}

// ListParts implements [storedump.Live], for backups.
func (s *Store) ListParts(ctx context.Context, f func([]storedump.Part)) error {
	nodes, before, err := s.readSharding(ctx)
	if err != nil {
		return err
	}
	if err := s.listPartsOn(ctx, nodes, f); err != nil {
		return err
	}
	_, after, err := s.readSharding(ctx)
	if err == nil && (before.isMigrating || !maps.Equal(before.slots, after.slots)) {
		return fmt.Errorf("%w: the Redis Cluster is moving slots", storedump.ErrListingIncomplete)
	}
	return err
}

func (s *Store) listPartsOn(ctx context.Context, nodes map[string]redis.UniversalClient, f func([]storedump.Part)) error {
	for _, node := range nodes {
		scan := func(cursor uint64) *redis.ScanCmd { return node.Scan(ctx, cursor, "{"+s.cfg.Prefix+"*", importSteps) }
		if err := eachPage(ctx, scan, func(keys []string) error { return s.listPartsOf(ctx, keys, f) }); err != nil {
			return fmt.Errorf("list the keys: %w", explained(err))
		}
	}
	return nil
}

func (s *Store) listPartsOf(ctx context.Context, keys []string, f func([]storedump.Part)) error {
	var parts []storedump.Part
	for _, key := range keys {
		switch part, ok := s.partOf(key); {
		case !ok:
		case part.Kind != storedump.ReminderPart:
			parts = append(parts, part)
		case strings.HasSuffix(key, "}"+dueInfix+part.Name):
			if err := s.listReminders(ctx, key, f); err != nil {
				return err
			}
		}
	}
	f(parts)
	return nil
}

func (s *Store) listReminders(ctx context.Context, key string, f func([]storedump.Part)) error {
	scan := func(cursor uint64) *redis.ScanCmd { return s.client.ZScan(ctx, key, cursor, "", importSteps) }
	return eachPage(ctx, scan, func(pairs []string) error {
		var parts []storedump.Part
		for pair := range slices.Chunk(pairs, 2) {
			parts = append(parts, storedump.Part{Kind: storedump.ReminderPart, Name: pair[0]})
		}
		f(parts)
		return nil
	})
}

// partReader returns the records of a part, once the pipeline with its commands has run.
type partReader func() ([]storedump.Record, error)

// ReadParts implements [storedump.Live], for backups. It usually takes one round trip for the sizes, one for the rooms, and
// one for the rest.
func (s *Store) ReadParts(ctx context.Context, parts []storedump.Part) (all [][]storedump.Record, err error) {
	err = reread(ctx, func() (err error) {
		all, err = s.readParts(ctx, parts)
		return err
	})
	return all, err
}

// hashBytesSource returns the size of a hash's values.
const hashBytesSource = `local n = 0
for _, field in ipairs(redis.call('HKEYS', KEYS[1])) do n = n + redis.call('HSTRLEN', KEYS[1], field) end
return n`

// sizesOf returns the bytes of the parts that can be large, and 0 for the others.
func (s *Store) sizesOf(ctx context.Context, parts []storedump.Part) ([]int64, error) {
	p, replies := s.client.Pipeline(), map[int]interface{ Int64() (int64, error) }{}
	for i, part := range parts {
		switch room := wire.RoomID(part.Name); part.Kind {
		case storedump.RoomPart:
			replies[i] = p.HGet(ctx, s.roomKeys(room)[0], "len")
		case storedump.ReceiptsPart:
			replies[i] = p.Eval(ctx, hashBytesSource, []string{s.receiptsKey(room)})
		case storedump.CopiesPart:
			replies[i] = p.Eval(ctx, hashBytesSource, []string{s.copiesKey(room)})
		}
	}
	_, _ = p.Exec(ctx) // each command has its own error
	sizes := make([]int64, len(parts))
	for i, reply := range replies {
		var err error
		if sizes[i], err = reply.Int64(); err != nil && !errors.Is(err, redis.Nil) {
			return nil, fmt.Errorf("read the size of %s: %w", parts[i].Name, explained(err))
		}
	}
	return sizes, nil
}

func (s *Store) readParts(ctx context.Context, parts []storedump.Part) ([][]storedump.Record, error) {
	sizes, err := s.sizesOf(ctx, parts)
	if err != nil {
		return nil, err
	}
	parts = parts[:snapshot.FirstBatch(sizes, func(bytes int64) int64 { return bytes })]
	var rooms []wire.RoomID
	p, readers := s.client.Pipeline(), make([]partReader, len(parts))
	for i, part := range parts {
		if part.Kind == storedump.RoomPart {
			rooms = append(rooms, wire.RoomID(part.Name))
		} else {
			readers[i] = s.queueRead(ctx, p, part, sizes[i])
		}
	}
	_, _ = p.Exec(ctx) // each command has its own error
	loaded, err := storedump.LoadRooms(ctx, s, rooms)
	if err != nil {
		return nil, err
	}
	all := make([][]storedump.Record, len(parts))
	for i, read := range readers {
		if read == nil {
			all[i], loaded = loaded[0], loaded[1:]
		} else if all[i], err = read(); err != nil {
			return nil, fmt.Errorf("read the data of %s: %w", parts[i].Name, explained(err))
		}
	}
	return all, nil
}

func (s *Store) queueRead(ctx context.Context, p redis.Pipeliner, part storedump.Part, bytes int64) partReader {
	room, fields := wire.RoomID(part.Name), int64(fieldsPerRead)
	if bytes > snapshot.MaxBatchBytes {
		fields = 1
	}
	switch part.Kind {
	case storedump.TablePart:
		return s.queueHash(ctx, p, s.tableKeys(part.Name)[0], fields, func(field string, data []byte) (storedump.Record, error) {
			return storedump.Row{Table: part.Name, Name: field, Data: data}, nil
		})
	case storedump.ReceiptsPart:
		return s.queueHash(ctx, p, s.receiptsKey(room), fields, func(field string, data []byte) (storedump.Record, error) {
			expires, name, badTime := splitExpiring(field)
			id, badID := parse(name)
			return storedump.Receipts{Room: room, ReceiptBatch: snapshot.ReceiptBatch{ID: id, Expires: expires, Data: data}}, errors.Join(badTime, badID)
		})
	case storedump.CopiesPart:
		return s.queueHash(ctx, p, s.copiesKey(room), fields, func(field string, data []byte) (storedump.Record, error) {
			expires, key, err := splitExpiring(field)
			return storedump.Copy{Room: room, Key: key, Expires: expires, Data: data}, err
		})
	case storedump.LeasePart:
		return s.queueLease(ctx, p, snapshot.Holder(part.Name))
	default:
		return s.queueReminder(ctx, p, part)
	}
}

// splitExpiring splits a field of the form EXPIRES:NAME.
func splitExpiring(field string) (expires time.Time, name string, err error) {
	first, name, _ := strings.Cut(field, ":")
	ms, err := parse(first)
	return time.UnixMilli(int64(ms)), name, err
}

// queueHash reads a hash with a record in each field. Only its first page is in the pipeline.
func (s *Store) queueHash(ctx context.Context, p redis.Pipeliner, key string, perPage int64,
	recordOf func(field string, data []byte) (storedump.Record, error)) partReader {
	page := p.HScan(ctx, key, 0, "", perPage)
	return func() (records []storedump.Record, err error) {
		for {
			pairs, cursor, err := page.Result()
			if err != nil {
				return nil, err
			}
			for pair := range slices.Chunk(pairs, 2) {
				record, err := recordOf(pair[0], []byte(pair[1]))
				if err != nil {
					return nil, err
				}
				records = append(records, record)
			}
			if cursor == 0 {
				return records, nil
			}
			page = s.client.HScan(ctx, key, cursor, "", perPage)
		}
	}
}

func (s *Store) queueLease(ctx context.Context, p redis.Pipeliner, holder snapshot.Holder) partReader {
	ttl := p.PTTL(ctx, s.leaseKeys(holder)[0])
	return func() ([]storedump.Record, error) {
		if ttl.Val() <= storedump.MaxProcessLease {
			return nil, ttl.Err()
		}
		// The rounding keeps the record the same from one read to the next.
		return []storedump.Record{storedump.Lease{Holder: holder, Expires: time.Now().Add(ttl.Val()).Round(time.Hour)}}, nil
	}
}

// queueReminder reads a reminder. On a Cluster it may be in either layout, or in both: then the earlier time counts.
func (s *Store) queueReminder(ctx context.Context, p redis.Pipeliner, part storedump.Part) partReader {
	room, incarnation, err := part.Reminder()
	if err != nil {
		return func() ([]storedump.Record, error) { return nil, err }
	}
	layouts := []reminderLayout{s.reminders}
	if s.cluster {
		layouts = append(layouts, s.otherReminders)
	}
	var times []*redis.FloatCmd
	var data []*redis.StringCmd
	for _, layout := range layouts { // the time first, so that a reminder which is being added has its data
		keys := layout.keysOf(room)
		times, data = append(times, p.ZScore(ctx, keys[0], part.Name)), append(data, p.HGet(ctx, keys[1], part.Name))
	}
	return func() ([]storedump.Record, error) {
		found := storedump.Reminder{Room: room, Incarnation: incarnation}
		for i := range layouts {
			for _, err := range []error{times[i].Err(), data[i].Err()} {
				if err != nil && !errors.Is(err, redis.Nil) {
					return nil, err
				}
			}
			if times[i].Err() != nil {
				continue
			}
			if at := time.UnixMilli(int64(times[i].Val())); found.At.IsZero() || at.Before(found.At) {
				found.At = at
			}
			if found.Data == nil && data[i].Val() != "" {
				found.Data = []byte(data[i].Val())
			}
		}
		if found.At.IsZero() {
			return nil, nil
		}
		return []storedump.Record{found}, nil
	}
}

// Imported reports whether [Store.Import] has filled the store.
func (s *Store) Imported(ctx context.Context) (bool, error) {
	source, _, err := s.importState(ctx)
	return source != "", explained(err)
}
