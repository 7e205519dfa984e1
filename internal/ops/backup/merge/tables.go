package merge

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/limpet-games/limpet/internal/ops/access"
	"github.com/limpet-games/limpet/internal/ops/deletion"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/snapshot/storedump"
	"github.com/limpet-games/limpet/snapshot/storeloss"
)

// tables holds a backup's tables by name, until they are written.
type tables map[string]*snapshot.Table

func (ts tables) collect(row storedump.Row) {
	if row.Table == storeloss.Table || row.Table == storeloss.StampTable { // they describe the backup's store
		return
	}
	t := ts[row.Table]
	if t == nil {
		t = &snapshot.Table{Rows: map[string][]byte{}}
		ts[row.Table] = t
	}
	if row.Name == "" {
		t.Revision, _ = strconv.ParseUint(string(row.Data), 10, 64) // without it, the store's own table counts as later
	} else {
		t.Rows[row.Name] = row.Data
	}
}

// addTo writes and forgets the tables that are wanted.
func (ts tables) addTo(ctx context.Context, store snapshot.Tables, isOlder bool, wanted func(name string) bool) error {
	for _, name := range slices.Sorted(maps.Keys(ts)) {
		if !wanted(name) {
			continue
		}
		err := snapshot.ErrTableChanged
		for errors.Is(err, snapshot.ErrTableChanged) {
			err = addTable(ctx, store, name, ts[name], isOlder)
		}
		if err != nil {
			return fmt.Errorf("restore the table %s: %w", name, err)
		}
		delete(ts, name)
	}
	return nil
}

// precedesRooms reports whether a table must be there before a room starts. A deletion that hosts carried out
// before its user's rooms are back would miss them.
func precedesRooms(name string) bool { return !deletion.HasWork(name) }

// addTable adds the rows that the store's table lacks. If the store is an earlier state of the backup's, the rows of a later revision
// replace its own too. Bans are taken whole or not at all: nodes keep them in memory, and write them again with a later revision,
// so one that is missing there was lifted.
func addTable(ctx context.Context, store snapshot.Tables, name string, backup *snapshot.Table, isOlder bool) error {
	stored, err := store.Table(ctx, name, 0)
	if err != nil {
		return err
	}
	// The clock keeps the revision from being one that a host has cached before the loss.
	next := max(stored.Revision+1, backup.Revision+1, uint64(time.Now().UnixMilli()))
	isOutdated := isOlder && stored.Revision < backup.Revision
	changes := maps.Clone(backup.Rows)
	maps.DeleteFunc(changes, func(row string, data []byte) bool {
		return stored.Rows[row] != nil && (!isOutdated || bytes.Equal(stored.Rows[row], data))
	})
	if name == access.Table {
		if stored.Revision >= backup.Revision {
			return nil
		}
		next = backup.Revision
		for row := range stored.Rows {
			if isOutdated && backup.Rows[row] == nil {
				changes[row] = nil
			}
		}
	}
	if len(changes) == 0 {
		return nil
	}
	return store.ChangeTable(ctx, name, stored.Revision, next, changes)
}
