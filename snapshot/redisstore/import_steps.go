package redisstore

import (
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/snapshot/storedump"
)

// This file translates records into the layout that layout.go describes. Every command has one key, so it works on a
// Cluster, even while slots move.

// step is a command that writes to a key, and one that reads the result back.
type step struct {
	write, read []any // write is nil if the step only checks the result of others
	holds       func(reply any) bool
}

// size returns the bytes of data that the step transfers.
func (st step) size() (n int) {
	for _, arg := range st.write {
		if text, ok := arg.(string); ok {
			n += len(text)
		}
	}
	return n
}

func is(want any) func(any) bool { return func(reply any) bool { return reply == want } }

func setString(key, value string) step {
	return step{[]any{"SET", key, value}, []any{"GET", key}, is(value)}
}

// setFields sets fields of a hash, given as names and values in turn.
func setFields(key string, fields ...string) step {
	st := step{write: []any{"HSET", key}, read: []any{"HMGET", key}}
	var values []any
	for pair := range slices.Chunk(fields, 2) {
		st.write, st.read, values = append(st.write, pair[0], pair[1]), append(st.read, pair[0]), append(values, pair[1])
	}
	st.holds = func(reply any) bool {
		list, _ := reply.([]any)
		return slices.Equal(list, values)
	}
	return st
}

func setScore(key, member string, at time.Time) step {
	return step{[]any{"ZADD", key, at.UnixMilli(), member}, []any{"ZSCORE", key, member}, func(reply any) bool {
		text, _ := reply.(string)
		score, err := strconv.ParseFloat(text, 64)
		return err == nil && score == float64(at.UnixMilli())
	}}
}

// minImportTTL keeps imported keys from expiring before they are verified. Keeping any of them longer is harmless.
const minImportTTL = 24 * time.Hour

// expire uses a duration rather than a time, because the server's clock may differ from the source's.
func expire(key string, ttl time.Duration) step {
	return step{[]any{"PEXPIRE", key, max(ttl, minImportTTL).Milliseconds()}, []any{"PTTL", key}, func(reply any) bool {
		left, _ := reply.(int64)
		return left > 0
	}}
}

func decimal[N ~uint64](n N) string { return strconv.FormatUint(uint64(n), 10) }

func (im *importer) stepsOf(record storedump.Record) ([]step, error) {
	s := im.store
	switch r := record.(type) {
	case storedump.Room:
		return im.roomSteps(r), nil
	case storedump.Entry:
		key, data := s.roomKey(r.Room)+journalOf, string(r.Data)
		return []step{{[]any{"RPUSH", key, data}, []any{"LINDEX", key, r.Index}, is(data)}}, nil
	case storedump.Damaged:
		key, field := s.roomKey(r.Room)+asideOf, "checkpoint"
		if r.Entry > 0 {
			field = "journal entry " + decimal(r.Entry)
		}
		return []step{setFields(key, fmt.Sprintf("%s at %d", field, r.At.UnixMilli()), string(r.Data)), expire(key, damagedDataTTL)}, nil
	case storedump.Reminder:
		keys, who := s.reminders.keysOf(r.Room), reminderName(r.Room, r.Incarnation)
		steps := []step{setScore(keys[0], who, r.At)} // never expires: an alarm may be months away
		if len(r.Data) > 0 {
			steps = append(steps, setFields(keys[1], who, string(r.Data)), expire(keys[1], snapshot.RemindersKept))
		}
		return steps, nil
	case storedump.ReminderVersion:
		keys, who := s.reminders.keysOf(r.Room), reminderName(r.Room, r.Incarnation)
		return []step{
			setFields(keys[2], who, decimal(r.Version)), expire(keys[2], versionTTL),
			setScore(keys[3], who, r.Written.Add(versionTTL)), expire(keys[3], versionTTL),
		}, nil
	case storedump.Receipts:
		key, field := s.receiptsKey(r.Room), receiptsField(r.ReceiptBatch)
		return []step{setFields(key, field, string(r.Data)), expire(key, r.Expires.Sub(im.now))}, nil
	case storedump.Copy:
		key := s.copiesKey(r.Room)
		return []step{setFields(key, copyField(snapshot.Copy(r)), string(r.Data)), expire(key, r.Expires.Sub(im.now))}, nil
	case storedump.Row:
		return []step{setFields(s.tableKeys(r.Table)[0], r.Name, string(r.Data))}, nil
	case storedump.Lease:
		keys, ttl := s.leaseKeys(r.Holder), r.Expires.Sub(im.now)
		// In one command, because a lease that does not expire yet would look like that of a running host.
		lease := expire(keys[0], ttl)
		lease.write = []any{"SET", keys[0], "1", "PX", max(ttl, 2*storedump.MaxProcessLease).Milliseconds()}
		return []step{lease, setString(keys[1], "1"), expire(keys[1], leaseMarkerTTL)}, nil
	}
	return nil, fmt.Errorf("cannot import a record of type %T", record)
}

// roomFields returns the fields of a room's hash and their values in turn, except for its checkpoints.
func roomFields(r storedump.Room) []string {
	bit := map[bool]string{false: "0", true: "1"}
	fields := []string{
		"inc", decimal(r.Claim.Incarnation), "epoch", decimal(r.Claim.Epoch), "nonce", decimal(r.Claim.Nonce),
		"holder", string(r.Holder), "seq", decimal(r.Seq), "created", bit[r.Created], "owed", bit[r.Owed],
	}
	if r.Data != nil {
		fields = append(fields, "len", strconv.Itoa(len(r.Data)))
	}
	if last := r.Base + r.Entries; last > 0 {
		fields = append(fields, "jbase", decimal(r.Base), "jlast", decimal(last))
	}
	if r.Mended > 0 {
		fields = append(fields, "mended", decimal(r.Mended))
	}
	if r.Noted > 0 {
		fields = append(fields, "noted", decimal(r.Noted), "note", string(r.Note))
	}
	if !r.Closed.IsZero() {
		fields = append(fields, "closed", "1")
	}
	return fields
}

func (im *importer) roomSteps(r storedump.Room) (steps []step) {
	key, fields := im.store.roomKey(r.Claim.Room), roomFields(r)
	checkpoint := func(data []byte, inline, pointer, name string) {
		if len(data) > inlineLimit {
			blob := key + ":blob:copy:" + name // unlike any key that a save chooses
			steps, fields = append(steps, setString(blob, string(data))), append(fields, pointer, blob)
		} else if data != nil {
			fields = append(fields, inline, string(data))
		}
	}
	checkpoint(r.Data, "data", "blob", "last")
	checkpoint(r.Previous, "pdata", "pblob", "previous")
	if r.Base+r.Entries > 0 {
		steps = append(steps, step{read: []any{"LLEN", key + journalOf}, holds: is(int64(r.Entries))})
	}
	if steps = append(steps, setFields(key, fields...)); r.Closed.IsZero() {
		return steps
	}
	return append(steps, expire(key, r.Closed.Add(tombstone).Sub(im.now)))
}

func receiptsField(b snapshot.ReceiptBatch) string {
	return fmt.Sprintf("%d:%d", max(1, b.Expires.UnixMilli()), b.ID)
}
