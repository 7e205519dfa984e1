package deletion

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/limpet-games/limpet/internal/base/userroom"
	"github.com/limpet-games/limpet/snapshot"
)

// A deletion leaves a record when it begins, and one when it ends. Data that was saved in the span of a record is
// data of the deleted user. A record is a row whose name says everything but the user's ID, so records can be looked up
// and copied without the store's keys.

// KeepRecords is how long the store keeps the records of a deletion.
const KeepRecords = 2 * 366 * 24 * time.Hour

// A table is read as a whole, so records are spread over one table for each first digit of their hashes.
const recordTablePrefix, hexDigits = "deleted-", "0123456789abcdef"

// record is the name of a row. The row's data is the user's ID.
type record struct {
	hash     string // of the name of the user's rooms
	deletion string // the name of the deletion's row in the queue
	// The store had the user's data in this span of Unix milliseconds, by its clock. from is 0, unless a restore had
	// brought the data back.
	from, at int64
}

func hashOf(roomName string) string {
	sum := sha256.Sum256([]byte(roomName))
	return hex.EncodeToString(sum[:16])
}

func (r record) String() string { return fmt.Sprintf("%s.%s.%d.%d", r.hash, r.deletion, r.from, r.at) }
func (r record) table() string  { return recordTablePrefix + r.hash[:1] }

// covers reports whether data that was current at the given time may be the deleted user's.
func (r record) covers(asOf time.Time) bool {
	return r.from <= max(asOf.UnixMilli(), 0) && asOf.UnixMilli() <= r.at
}

func (r record) expired(now time.Time) bool { return now.Sub(time.UnixMilli(r.at)) > KeepRecords }

func parseRecord(name string) (record, error) {
	parts := strings.Split(name, ".")
	if len(parts) == 4 && parts[0] != "" && strings.Trim(parts[0], hexDigits) == "" {
		from, badFrom := strconv.ParseInt(parts[2], 10, 64)
		at, badAt := strconv.ParseInt(parts[3], 10, 64)
		if badFrom == nil && badAt == nil {
			return record{parts[0], parts[1], from, at}, nil
		}
	}
	return record{}, fmt.Errorf("%.100q is not the record of a deletion", name)
}

// SealedTables returns the names of this package's tables whose rows are sealed with the store's keys.
func SealedTables() []string { return append(recordTables(), table) }

func recordTables() (names []string) {
	for _, digit := range hexDigits {
		names = append(names, recordTablePrefix+string(digit))
	}
	return names
}

// records reads and writes the records in a store. Its methods are safe for concurrent use.
type records struct {
	store, raw snapshot.Tables // raw does not decrypt

	mu     sync.Mutex
	cached map[string]recordTable // by name; guarded by mu
}

// recordTable is one revision of a table. It is immutable.
type recordTable struct {
	revision uint64
	all      []record
}

func newRecords(store snapshot.Tables) *records {
	rs := &records{store: store, raw: store, cached: map[string]recordTable{}}
	if s, ok := store.(snapshot.Store); ok {
		rs.raw = snapshot.Unsealed(s)
	}
	return rs
}

// read returns the current revision of a table.
func (rs *records) read(ctx context.Context, table string) (recordTable, error) {
	rs.mu.Lock()
	known := rs.cached[table]
	rs.mu.Unlock()
	t, err := rs.raw.Table(ctx, table, known.revision)
	if err != nil || t.Revision == known.revision {
		return known, err
	}
	current := recordTable{revision: t.Revision}
	for name := range t.Rows {
		r, err := parseRecord(name)
		if err != nil {
			return recordTable{}, err
		}
		current.all = append(current.all, r)
	}
	rs.mu.Lock()
	defer rs.mu.Unlock()
	rs.cached[table] = current
	return current, nil
}

// covering returns the latest record that covers data of the user whose rooms have a name.
func (rs *records) covering(ctx context.Context, roomName string, asOf time.Time) (latest record, found bool, err error) {
	latest.hash = hashOf(roomName)
	t, err := rs.read(ctx, latest.table())
	for _, r := range t.all {
		if r.hash == latest.hash && r.covers(asOf) && r.at > latest.at {
			latest, found = r, true
		}
	}
	return latest, found, err
}

// users returns the user of each record.
func (rs *records) users(ctx context.Context, of []record) (map[record]string, error) {
	users := map[record]string{}
	for _, table := range recordTables() {
		here := slices.DeleteFunc(slices.Clone(of), func(r record) bool { return r.table() != table })
		if len(here) == 0 {
			continue
		}
		t, err := rs.store.Table(ctx, table, 0) // it omits the rows that it cannot decrypt, which may be others
		for _, r := range here {
			if user, ok := t.Rows[r.String()]; ok {
				users[r] = string(user)
			} else if err != nil {
				return nil, err
			}
		}
	}
	return users, nil
}

// add stores a record, and removes the expired ones from its table.
func (rs *records) add(ctx context.Context, user, deletion string, from int64, now time.Time) error {
	r := record{hashOf(userroom.Name(user)), deletion, from, now.UnixMilli()}
	return untilUnchanged(ctx, func() error {
		t, err := rs.read(ctx, r.table())
		if err != nil {
			return err
		}
		rows := map[string][]byte{}
		for _, old := range t.all {
			if old.deletion == deletion && old.at >= r.at {
				return nil
			}
			if old.expired(now) {
				rows[old.String()] = nil
			}
		}
		rows[r.String()] = []byte(user)
		return rs.store.ChangeTable(ctx, r.table(), t.revision, nextRevision(t.revision), rows)
	})
}

// nextRevision follows the clock, so that a store that has lost writes does not repeat a revision that hosts have cached.
func nextRevision(after uint64) uint64 { return max(after+1, uint64(time.Now().UnixMilli())) }

// setRows sets and deletes rows, whatever else changes in the table.
func setRows(ctx context.Context, store snapshot.Tables, table string, rows map[string][]byte) error {
	if len(rows) == 0 {
		return nil
	}
	return untilUnchanged(ctx, func() error {
		t, err := store.Table(ctx, table, 0)
		if err != nil {
			return err
		}
		return store.ChangeTable(ctx, table, t.Revision, nextRevision(t.Revision), rows)
	})
}

// untilUnchanged repeats a change of a table for as long as another change gets ahead of it.
func untilUnchanged(ctx context.Context, change func() error) error {
	for range backoff.Attempts(ctx) {
		if err := change(); !errors.Is(err, snapshot.ErrTableChanged) {
			return err
		}
	}
	return context.Cause(ctx)
}
