package renames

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

	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/internal/sys/retry"
	"github.com/limpet-games/limpet/snapshot"
)

const (
	table      = "client-fields"
	maxRecords = 4096 // beyond that, the oldest of other builds are deleted

	loadTimeout   = time.Second // rooms wait for it
	syncTimeout   = 10 * time.Second
	retryInterval = 2 * time.Second
	syncInterval  = 10 * time.Minute // the store may have lost the table
)

// record is a row of the table: one version of a type.
type record struct {
	typeName
	Fields   []string `json:"fields"`
	Revision uint64   `json:"revision"` // of the table, when the row was added
}

func (r record) key() string {
	sum := sha256.Sum256(fmt.Appendf(nil, "%q %q", r.typeName, r.Fields))
	return fmt.Sprintf("%x", sum[:12])
}

// History keeps the fields of all builds in the store. Its methods are safe for concurrent use.
type History struct {
	Store snapshot.Tables // may be nil
	Kinds []*Kind
	Log   zerolog.Logger
}

// During tells the kinds about the other builds, and then calls run, which runs the rooms. If the store does not respond, the
// rooms start without that knowledge, and get it when the store is back.
func (h History) During(ctx context.Context, run func(context.Context) error) error {
	if h.Store == nil || !slices.ContainsFunc(h.Kinds, func(k *Kind) bool { return len(k.fields) > 0 }) {
		return run(ctx)
	}
	loading, cancel := context.WithTimeout(ctx, loadTimeout)
	_, _, _ = h.read(loading) // keep reports an error that lasts
	cancel()

	var keeper sync.WaitGroup
	defer keeper.Wait()
	keeping, stop := context.WithCancel(ctx)
	defer stop()
	keeper.Go(func() { h.keep(keeping) })
	return run(ctx)
}

// keep records this build's fields, and keeps the kinds informed, until ctx is done.
func (h History) keep(ctx context.Context) {
	for failing := false; ctx.Err() == nil; {
		err := h.sync(ctx)
		switch {
		case err == nil:
			failing = false
			retry.Sleep(ctx, syncInterval)
		case errors.Is(err, snapshot.ErrTableChanged), ctx.Err() != nil: // another host was faster
		default:
			if !failing {
				h.Log.Warn().Err(err).Msg("cannot compare the fields of inputs with those of other builds; retrying")
			}
			failing = true
			retry.Sleep(ctx, retryInterval)
		}
	}
}

// read passes the table to the kinds, and returns its records, oldest first.
func (h History) read(ctx context.Context) (records []record, revision uint64, err error) {
	t, err := h.Store.Table(ctx, table, 0)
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
		h.Log.Warn().Err(err).Msg("cannot read the fields of some inputs of earlier builds")
	}
	slices.SortStableFunc(records, func(a, b record) int { return cmp.Compare(a.Revision, b.Revision) })
	for _, k := range h.Kinds {
		k.learn(records)
	}
	return records, t.Revision, nil
}

// sync reads the table, and adds this build's records if it lacks any.
func (h History) sync(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, syncTimeout)
	defer cancel()
	records, revision, err := h.read(ctx)
	if err != nil {
		return err
	}
	rows := map[string][]byte{}
	for _, k := range h.Kinds {
		for name, fields := range k.fields {
			r := record{name, fields, revision + 1}
			if rows[r.key()], err = json.Marshal(r); err != nil {
				return err
			}
		}
	}
	spare := max(0, maxRecords-len(rows))
	for _, r := range slices.Backward(records) {
		switch key := r.key(); {
		case rows[key] != nil: // it is stored already
			delete(rows, key)
		case spare > 0:
			spare--
		default:
			rows[key] = nil
		}
	}
	if len(rows) == 0 {
		return nil
	}
	return h.Store.ChangeTable(ctx, table, revision, revision+1, rows)
}
