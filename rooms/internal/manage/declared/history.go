package declared

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/limpet-games/limpet/internal/base/sys/retry"
	"github.com/limpet-games/limpet/snapshot"
)

const (
	table      = "client-fields"
	maxRecords = 4096 // beyond that, the oldest of other builds are deleted

	loadTimeout   = time.Second // rooms wait for it
	syncTimeout   = 10 * time.Second
	retryInterval = time.Second
	syncInterval  = 10 * time.Minute // the store may have lost the table
)

// record is a row of the table: one version of a type, or else its lineage. Releases before 0.13.0 have recorded only
// versions, and hosts of 0.13.0 learn a later build's fields from them.
type record struct {
	typeName
	Fields   []string `json:"fields"`
	Revision uint64   `json:"revision"` // of the table, when the row was written
	Lineage  *lineage `json:"lineage,omitempty"`
}

func (r record) key() string {
	sum := sha256.Sum256(fmt.Appendf(nil, "%q %q", r.typeName, r.Fields))
	return fmt.Sprintf("%x", sum[:12])
}

// During records what this build declares and reads which fields were removed, and then calls run, which runs the rooms. If the store
// does not respond, the rooms start without that knowledge, and get it when the store is back.
func (f *Fields) During(ctx context.Context, run func(context.Context) error) error {
	if len(f.cfg.Kinds) == 0 {
		return run(ctx)
	}
	pause := syncInterval
	if f.sync(ctx, loadTimeout) != nil { // keep reports an error that lasts
		pause = retryInterval
	}
	var keeper sync.WaitGroup
	defer keeper.Wait()
	keeping, stop := context.WithCancel(ctx)
	defer stop()
	keeper.Go(func() { f.keep(keeping, pause) })
	return run(ctx)
}

// keep keeps this build's records in the store until ctx is done. It begins with a pause.
func (f *Fields) keep(ctx context.Context, pause time.Duration) {
	for failing := false; retry.Sleep(ctx, pause); {
		err := f.sync(ctx, syncTimeout)
		if err != nil && !failing && ctx.Err() == nil {
			f.cfg.Log.Warn().Err(err).Msg("cannot read which fields of inputs were removed, so they are rejected; retrying")
		}
		if failing, pause = err != nil, syncInterval; failing {
			pause = retryInterval
		}
	}
}

// read returns the table's records, oldest first, and its revision.
func (f *Fields) read(ctx context.Context) (records []record, revision uint64, err error) {
	t, err := f.cfg.Store.Table(ctx, table, 0)
	if err != nil && t.Revision == 0 {
		return nil, 0, err
	}
	for _, key := range slices.Sorted(maps.Keys(t.Rows)) {
		var r record
		if damage := json.Unmarshal(t.Rows[key], &r); damage != nil {
			err = errors.Join(err, fmt.Errorf("row %s: %w", key, damage))
			continue
		}
		records = append(records, r)
	}
	if err != nil { // such as rows that a former key has sealed, which must not keep this build from adding its own
		f.cfg.Log.Warn().Err(err).Msg("cannot read the fields of some inputs of earlier builds")
	}
	slices.SortStableFunc(records, func(a, b record) int { return cmp.Compare(a.Revision, b.Revision) })
	return records, t.Revision, nil
}

// learn continues the recorded lineages with this build, and returns them.
func (f *Fields) learn(records []record) map[typeName]lineage {
	byType := map[typeName][]record{}
	for _, r := range records {
		byType[r.typeName] = append(byType[r.typeName], r)
	}
	lineages := map[typeName]lineage{}
	for name, own := range f.own {
		l, written := (*f.lineages.Load())[name], uint64(0) // the store may have lost its copy
		for _, r := range byType[name] {
			if r.Lineage != nil {
				l, written = *r.Lineage, r.Revision
			}
		}
		var unseen [][]string
		for _, r := range byType[name] {
			if r.Revision > written {
				unseen = append(unseen, r.Fields)
			}
		}
		lineages[name] = l.after(f.cfg.Build, own, unseen)
	}
	f.lineages.Store(&lineages)
	return lineages
}

// sync reads the tables, and writes those of this build's records that they lack.
func (f *Fields) sync(ctx context.Context, timeout time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	for _, record := range []func(context.Context) error{f.recordFields, f.recordConstants} {
		err := record(ctx)
		for errors.Is(err, snapshot.ErrTableChanged) && ctx.Err() == nil { // another host was faster
			err = record(ctx)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// recordFields makes one attempt to bring the table up to date.
func (f *Fields) recordFields(ctx context.Context) error {
	if len(f.own) == 0 {
		return nil
	}
	records, revision, err := f.read(ctx)
	if err != nil {
		return err
	}
	own, lineages := map[string]record{}, f.learn(records)
	for name, fields := range f.own {
		r := record{typeName: name, Lineage: new(lineages[name]), Revision: revision + 1}
		own[r.key()] = r
		if len(fields) > 0 {
			r.Fields, r.Lineage = fields, nil
			own[r.key()] = r
		}
	}
	rows, spare := map[string][]byte{}, max(0, maxRecords-len(own))
	for _, stored := range slices.Backward(records) {
		key := stored.key()
		r, isOwn := own[key]
		switch {
		case isOwn:
			// A version never changes, and a lineage only when another build runs.
			if r.Lineage == nil || (stored.Lineage != nil && slices.Equal(stored.Lineage.Builds, r.Lineage.Builds)) {
				delete(own, key)
			}
		case spare > 0:
			spare--
		default:
			rows[key] = nil
		}
	}
	for key, r := range own {
		if rows[key], err = json.Marshal(r); err != nil {
			return err
		}
	}
	if len(rows) == 0 {
		return nil
	}
	return f.cfg.Store.ChangeTable(ctx, table, revision, revision+1, rows)
}
