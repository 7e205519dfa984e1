package deletion

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/limpet-games/limpet/internal/base/userroom"
	"github.com/limpet-games/limpet/snapshot"
)

// clockError is how far the clock of the machine that restores a store may be ahead of the store's.
const clockError = time.Minute

// Export returns the records of all deletions, for [Merge], or nil if there are none. Equal records give equal bytes. It
// needs no keys: what the store has encrypted stays so.
func Export(ctx context.Context, store snapshot.Tables) ([]byte, error) {
	all, raw := map[string][]byte{}, newRecords(store).raw
	for _, table := range recordTables() {
		t, err := raw.Table(ctx, table, 0)
		if err != nil {
			return nil, fmt.Errorf("read the records of deleted users: %w", err)
		}
		maps.Copy(all, t.Rows)
	}
	if len(all) == 0 {
		return nil, nil
	}
	return json.Marshal(all)
}

// Merge adds exported records to a store, which may be in use. Hosts then repeat the deletions that the store has not
// known, and Merge returns their number. It is idempotent.
func Merge(ctx context.Context, store snapshot.Tables, exported []byte) (deletions int, err error) {
	if len(exported) == 0 {
		return 0, nil
	}
	rs := newRecords(store)
	rows, known, err := rs.compare(ctx, exported)
	if err != nil {
		return 0, err
	}
	now, changes := time.Now(), map[string]map[string][]byte{repeatTable: {}}
	for _, name := range slices.Sorted(maps.Keys(rows)) {
		r, err := parseRecord(name)
		if err != nil {
			return 0, err
		}
		// The store may have dropped an expired record, and its user may have returned long ago.
		if known[name] || r.expired(now) {
			continue
		}
		if changes[r.table()] == nil {
			changes[r.table()] = map[string][]byte{}
		}
		changes[r.table()][name] = rows[name]
		if !known[r.deletion] {
			known[r.deletion], changes[repeatTable][repeat{record: r}.String()] = true, dueAt(now.Add(-clockError))
		}
	}
	// The repeats come first. After an interruption, a record without one would pass for a deletion that is done.
	for _, table := range append([]string{repeatTable}, recordTables()...) {
		if err := setRows(ctx, rs.raw, table, changes[table]); err != nil {
			return 0, fmt.Errorf("store the records of deleted users: %w", err)
		}
	}
	return len(changes[repeatTable]), nil
}

// compare decodes exported records. known has the names of the store's own records, and of their deletions.
func (rs *records) compare(ctx context.Context, exported []byte) (rows map[string][]byte, known map[string]bool, err error) {
	if err := json.Unmarshal(exported, &rows); err != nil {
		return nil, nil, fmt.Errorf("decode the records of deleted users: %w", err)
	}
	known = map[string]bool{}
	for _, table := range recordTables() {
		t, err := rs.read(ctx, table)
		if err != nil {
			return nil, nil, fmt.Errorf("read the records of deleted users: %w", err)
		}
		for _, r := range t.all {
			known[r.deletion], known[r.String()] = true, true
		}
	}
	return rows, known, nil
}

// Unknown returns the users whom [Merge] would have the hosts delete, and changes nothing. An ID that is encrypted is
// returned as "(encrypted)".
func Unknown(ctx context.Context, store snapshot.Tables, exported []byte) (users []string, err error) {
	if len(exported) == 0 {
		return nil, nil
	}
	rows, known, err := newRecords(store).compare(ctx, exported)
	if err != nil {
		return nil, err
	}
	for name, data := range rows {
		r, err := parseRecord(name)
		if err != nil {
			return nil, err
		}
		if known[r.deletion] || r.expired(time.Now()) {
			continue
		}
		user := string(data)
		if hashOf(userroom.Name(user)) != r.hash {
			user = "(encrypted)"
		}
		known[r.deletion], users = true, append(users, user)
	}
	slices.Sort(users)
	return users, nil
}

// Join combines results of [Export], without the records that have expired.
func Join(exports ...[]byte) ([]byte, error) {
	var all map[string][]byte
	for _, exported := range exports {
		if len(exported) == 0 {
			continue
		}
		if err := json.Unmarshal(exported, &all); err != nil { // which adds to the map
			return nil, fmt.Errorf("decode the records of deleted users: %w", err)
		}
	}
	maps.DeleteFunc(all, func(name string, _ []byte) bool {
		r, err := parseRecord(name) // Merge reports the error
		return err == nil && r.expired(time.Now())
	})
	if len(all) == 0 {
		return nil, nil
	}
	return json.Marshal(all)
}

// HasWork reports whether a table of the store has deletions that hosts carry out as soon as they see them.
func HasWork(name string) bool { return name == table || name == repeatTable }
