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

	"github.com/limpet-games/limpet/internal/sys/timer"
	"github.com/limpet-games/limpet/snapshot"
)

const (
	table      = "client-fields"
	maxRecords = 4096 // beyond that, the oldest of other builds are deleted

	loadTimeout  = time.Second // rooms wait for it
	syncTimeout  = 10 * time.Second
	pollInterval = time.Second      // while another build runs, or the store fails
	syncInterval = 10 * time.Minute // the store may have lost the table
)

// record is a row of the table: one version of a type, or else its lineage. Releases before 0.13.0 take the latter for a
// version without fields, which has no effect.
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

// During records this build's fields and reads those of the others, and then calls run, which runs the rooms. If the store
// does not respond, the rooms start without that knowledge, and get it when the store is back.
func (f *Fields) During(ctx context.Context, run func(context.Context) error) error {
	if f.cfg.Store == nil || len(f.own) == 0 {
		return run(ctx)
	}
	due := time.Now()
	if f.sync(ctx, loadTimeout) == nil { // keep reports an error that lasts
		due = due.Add(syncInterval)
	}
	var keeper sync.WaitGroup
	defer keeper.Wait()
	keeping, stop := context.WithCancel(ctx)
	defer stop()
	keeper.Go(func() { f.keep(keeping, due) })
	return run(ctx)
}

// keep keeps this build's fields in the store, and follows those of new builds, until ctx is done.
func (f *Fields) keep(ctx context.Context, due time.Time) {
	for failing := false; timer.Tick(ctx, pollInterval); {
		if time.Now().Before(due) {
			if f.cfg.Mixed() {
				f.Refresh(ctx)
			}
			continue
		}
		switch err := f.sync(ctx, syncTimeout); {
		case err == nil:
			failing, due = false, time.Now().Add(syncInterval)
		case !failing && ctx.Err() == nil:
			failing = true
			f.cfg.Log.Warn().Err(err).Msg("cannot compare the fields of inputs with those of other builds; retrying")
		}
	}
}

// locked calls do with the lock, and gives both a timeout.
func (f *Fields) locked(ctx context.Context, timeout time.Duration, do func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	select {
	case f.reading <- struct{}{}:
		defer func() { <-f.reading }()
		return do(ctx)
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// Refresh learns the fields of the builds that have started before the call, unless the store fails. Concurrent calls
// share a read.
func (f *Fields) Refresh(ctx context.Context) {
	asked := time.Now()
	err := f.locked(ctx, loadTimeout, func(ctx context.Context) (err error) {
		if f.cfg.Store != nil && !f.readAt.After(asked) {
			_, err = f.read(ctx, f.revision)
		}
		return err
	})
	if err != nil { // the host reports outages of the store
		f.cfg.Log.Debug().Err(err).Msg("failed to read the fields of other builds")
	}
}

// read learns the table and returns its records, oldest first, unless it is at the revision known.
func (f *Fields) read(ctx context.Context, known uint64) (records []record, err error) {
	began := time.Now()
	t, err := f.cfg.Store.Table(ctx, table, known)
	if err != nil && t.Revision == 0 {
		return nil, err
	}
	f.revision, f.readAt = t.Revision, began
	if known != 0 && t.Revision == known {
		return nil, nil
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
	f.learn(records)
	return records, nil
}

// sync reads the table, and writes those of this build's records that it lacks.
func (f *Fields) sync(ctx context.Context, timeout time.Duration) error {
	return f.locked(ctx, timeout, func(ctx context.Context) error {
		err := f.record(ctx)
		for errors.Is(err, snapshot.ErrTableChanged) && ctx.Err() == nil { // another host was faster
			err = f.record(ctx)
		}
		return err
	})
}

// record makes one attempt of sync.
func (f *Fields) record(ctx context.Context) error {
	records, err := f.read(ctx, 0)
	if err != nil {
		return err
	}
	own, revision := map[string]record{}, f.revision
	for name, fields := range f.own {
		r := record{typeName: name, Lineage: new(f.lineages[name]), Revision: revision + 1}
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
