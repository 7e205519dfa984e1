package rekey

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/limpet-games/limpet/internal/ops/deletion"
	"github.com/limpet-games/limpet/snapshot"
)

// rowsPerChange keeps a large table from holding up the store.
const rowsPerChange = 256

// sealedTables lists every table that hosts write with their keys, the most important first. Stores cannot list them.
var sealedTables = []struct {
	what  string
	names []string
}{
	{"bans and maintenance", []string{"access"}},
	{"deletions of users", deletion.SealedTables()},
	{"deploys and changes", []string{"changes", "builds", "client-fields", "rehearsals"}},
}

// table is one revision of a table, as the keys see it.
type table struct {
	name     string
	revision uint64
	outdated map[string][]byte // the contents of the rows that are readable, but lack the current seal
}

// CheckTables returns an [Unreadable] for each kind of rows that the keys do not open. It writes nothing.
func (k *Keeper) CheckTables(ctx context.Context) (unreadable []error, err error) {
	for attempt := range backoff.Attempts(ctx) {
		if unreadable, err = k.readTables(ctx, func(table) {}); !errors.Is(err, snapshot.ErrTableChanged) || attempt == maxRereads {
			return unreadable, err
		}
	}
	return nil, context.Cause(ctx)
}

// maxRereads is how often CheckTables starts over because hosts change a table.
const maxRereads = 5

// readTables is one attempt of CheckTables, which also passes each table to visit.
func (k *Keeper) readTables(ctx context.Context, visit func(table)) (unreadable []error, err error) {
	for _, group := range sealedTables {
		found := Unreadable{What: group.what}
		for _, name := range group.names {
			t, err := k.read(ctx, name, &found)
			if err != nil {
				return nil, err
			}
			visit(t)
		}
		if found.Count > 0 {
			unreadable = append(unreadable, found)
		}
	}
	return unreadable, nil
}

// read reads a table, and adds its unreadable rows to found.
func (k *Keeper) read(ctx context.Context, name string, found *Unreadable) (table, error) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	raw, err := k.raw.Table(ctx, name, 0)
	if err != nil || len(raw.Rows) == 0 {
		return table{}, err
	}
	opened, err := k.open(ctx, name, raw)
	if err != nil {
		return table{}, err
	}
	t := table{name, raw.Revision, map[string][]byte{}}
	for _, row := range slices.Sorted(maps.Keys(raw.Rows)) {
		data, readable := opened[row]
		switch key := snapshot.KeyOf(raw.Rows[row]); {
		case readable && k.sealer != nil && !k.sealer.IsCurrent(raw.Rows[row]):
			t.outdated[row] = data
		case readable, k.isLost(key):
		case key == "":
			found.Count, found.Cause = found.Count+1, snapshot.ErrUnsealed
		default:
			found.Count, found.Cause = found.Count+1, fmt.Errorf("key %s is missing, or the seal is damaged", key)
		}
	}
	return t, nil
}

// open returns the contents of the readable rows of raw.
func (k *Keeper) open(ctx context.Context, name string, raw snapshot.Table) (map[string][]byte, error) {
	if k.sealer == nil {
		rows := maps.Clone(raw.Rows)
		maps.DeleteFunc(rows, func(_ string, data []byte) bool { return snapshot.KeyOf(data) != "" })
		return rows, nil
	}
	t, err := k.opened.Table(ctx, name, 0)
	if err := ofStore(err); err != nil {
		return nil, err
	}
	if t.Revision != raw.Revision {
		return nil, snapshot.ErrTableChanged
	}
	return t.Rows, nil
}

// ofStore returns err, unless that is a failure to unseal.
func ofStore(err error) error {
	for _, ofSeal := range []error{snapshot.ErrNoKey, snapshot.ErrUnsealed, snapshot.ErrDamaged, snapshot.ErrNewerFormat} {
		if errors.Is(err, ofSeal) {
			return nil
		}
	}
	return err
}

// reseal writes the outdated rows of a table again, unless the table has changed.
func (k *Keeper) reseal(ctx context.Context, t table) error {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	for names := range slices.Chunk(slices.Sorted(maps.Keys(t.outdated)), rowsPerChange) {
		rows := map[string][]byte{}
		for _, row := range names {
			rows[row] = t.outdated[row]
		}
		if err := k.opened.ChangeTable(ctx, t.name, t.revision, t.revision, rows); err != nil {
			return err
		}
	}
	return nil
}
