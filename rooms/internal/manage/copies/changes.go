package copies

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

const (
	tableName = "changes"
	// The oldest records give way beyond these limits. Those of commands also expire with their copies.
	maxDeploys   = 100
	maxCommands  = 1000
	maxReversals = 2000 // commands that take a change back; other commands do not displace them
	maxText      = 500  // bytes of each text in a record
)

// changeTable is the store's table of changes, with a row of JSON for each ID.
type changeTable struct {
	store snapshot.Tables
	log   zerolog.Logger

	turn     chan struct{} // a mutex for the following fields, which callers can give up on
	revision uint64
	warned   bool
	all      []api.Change // the oldest first; replaced, never modified
}

func newChangeTable(store snapshot.Tables, log zerolog.Logger) *changeTable {
	return &changeTable{store: store, log: log, turn: make(chan struct{}, 1)}
}

// read returns all changes, the oldest first. The caller must not modify them.
func (t *changeTable) read(ctx context.Context) ([]api.Change, error) {
	return t.update(ctx, func([]api.Change) *api.Change { return nil })
}

// update atomically stores the change that decide returns, if any, and returns all changes. It calls decide again if
// another host was faster.
func (t *changeTable) update(ctx context.Context, decide func(all []api.Change) *api.Change) ([]api.Change, error) {
	select {
	case t.turn <- struct{}{}:
		defer func() { <-t.turn }()
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
	for range storeRetry.Attempts(ctx) {
		if err := t.refresh(ctx); err != nil {
			return nil, err
		}
		c := decide(t.all)
		if c == nil {
			return t.all, nil
		}
		if err := t.put(ctx, *c); !errors.Is(err, snapshot.ErrTableChanged) {
			return t.all, err
		}
	}
	return nil, context.Cause(ctx)
}

// flag sets a flag of a change, if its record is kept.
func (t *changeTable) flag(ctx context.Context, id string, field func(*api.Change) *bool) error {
	_, err := t.update(ctx, func(all []api.Change) *api.Change {
		i, found := indexOf(all, id)
		if !found || *field(&all[i]) {
			return nil
		}
		c := all[i]
		*field(&c) = true
		return &c
	})
	return err
}

// refresh reads the table if it has changed. An unreadable row, such as one whose key was retired, does not hide the
// others, because rooms could not start then.
func (t *changeTable) refresh(ctx context.Context) error {
	table, err := t.store.Table(ctx, tableName, t.revision)
	if partial := table.Revision > 0 && table.Rows != nil; err != nil && !partial {
		return err
	}
	if table.Revision == t.revision {
		return nil
	}
	t.revision, t.all = table.Revision, nil
	for _, id := range slices.Sorted(maps.Keys(table.Rows)) {
		var c api.Change
		if bad := json.Unmarshal(table.Rows[id], &c); bad != nil {
			err = errors.Join(err, fmt.Errorf("decode change %s: %w", id, bad))
			continue
		}
		t.all = append(t.all, c)
	}
	if err != nil && !t.warned {
		t.warned = true
		t.log.Warn().Err(err).Msg("some records of changes are unreadable")
	}
	return nil
}

// put stores a change, and deletes those that it displaces.
func (t *changeTable) put(ctx context.Context, c api.Change) error {
	row, err := json.Marshal(c)
	if err != nil {
		return err
	}
	rows, next := map[string][]byte{c.ID: row}, []api.Change{c}
	var deploys, reversals, commands int
	for _, old := range slices.Backward(t.all) {
		var stays bool
		switch {
		case old.ID == c.ID:
			continue
		case old.IsDeploy():
			deploys++
			stays = deploys < maxDeploys
		case old.Before != "":
			reversals++
			stays = reversals < maxReversals && c.Time.Sub(old.Time) < KeptFor
		default:
			commands++
			stays = commands < maxCommands && c.Time.Sub(old.Time) < KeptFor
		}
		if stays {
			next = append(next, old)
		} else {
			rows[old.ID] = nil
		}
	}
	// The clock keeps a store that has lost writes from reusing a revision that some host has cached.
	revision := max(t.revision+1, uint64(time.Now().UnixMilli()))
	if err := t.store.ChangeTable(ctx, tableName, t.revision, revision, rows); err != nil {
		return err
	}
	slices.SortFunc(next, func(a, b api.Change) int { return cmp.Compare(a.ID, b.ID) })
	t.revision, t.all = revision, next
	return nil
}

// nextID returns the ID of a new change. It comes from the clock, so that it is new even if the store has lost records.
func nextID(all []api.Change, now time.Time) string {
	n := now.UnixMilli()
	if len(all) > 0 {
		if last, err := strconv.ParseInt(all[len(all)-1].ID, 36, 64); err == nil {
			n = max(n, last+1)
		}
	}
	return strconv.FormatInt(n, 36)
}

// Record implements api.Changes.
func (k *Keeper) Record(ctx context.Context, c api.Change) (api.Change, error) {
	if c.Action == "" || c.IsDeploy() {
		return c, wire.Refuse(wire.CodeBadRequest, "action: want the name of a command; hosts record deploys themselves")
	}
	c = api.Change{Time: k.now(), Action: wire.Clip(c.Action, maxText), Rooms: wire.Clip(c.Rooms, maxText), Count: c.Count,
		Field: wire.Clip(c.Field, maxText), Before: wire.Clip(c.Before, maxText)}
	_, err := k.changes.update(ctx, func(all []api.Change) *api.Change {
		c.ID = nextID(all, c.Time)
		return &c
	})
	return c, err
}

func (k *Keeper) now() time.Time { return k.cfg.Host.Now().UTC().Truncate(time.Millisecond) }

// Changes implements api.Changes.
func (k *Keeper) Changes(ctx context.Context, o api.ChangesOrder) (api.ChangeList, error) {
	list := api.ChangeList{Changes: []api.Change{}}
	all, err := k.changes.read(ctx)
	if err != nil {
		return list, err
	}
	var copies []entry
	if o.Room != "" {
		if copies, err = k.lists.Do(ctx, wire.RoomID(o.Room)); err != nil {
			return list, err
		}
	}
	for i, c := range slices.Backward(all) {
		if o.Room == "" || slices.ContainsFunc(copies, func(e entry) bool { return e.Change == c.ID }) {
			c.Expired = k.expired(c, all[i+1:])
			list.Changes = append(list.Changes, c)
		}
	}
	return list, nil
}

// expired reports whether copies of a change may have expired, or given way to those of later deploys.
func (k *Keeper) expired(c api.Change, later []api.Change) bool {
	displaced := c.IsDeploy() && len(deploysBeside(c, later)) >= maxCopies
	return displaced || k.now().Sub(c.Time) >= KeptFor
}
