package builds

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/internal/base/sys/recent"
	"github.com/limpet-games/limpet/internal/base/sys/retry"
	"github.com/limpet-games/limpet/rooms/internal/kind/compat"
	"github.com/limpet-games/limpet/snapshot"
)

const (
	table     = "builds" // a compat.Build for each ID
	maxBuilds = 64       // beyond that, the oldest is deleted

	// syncEvery is how soon a host stores its build again if the store has lost it.
	syncEvery = time.Minute
	// A host reads the table at most once per minSyncPause, and for the same missing build once per missingFor.
	minSyncPause = 100 * time.Millisecond
	missingFor   = time.Second
)

// catalog has the descriptions of recent builds. They are in the store, because a message can outlive all hosts of its
// author. Its methods are safe for concurrent use.
type catalog struct {
	own    *compat.Build
	store  snapshot.Tables
	log    zerolog.Logger
	wanted chan struct{} // capacity 1

	mu     sync.Mutex
	builds map[compat.ID]*compat.Build      // guarded by mu, like the rest
	missed recent.Map[compat.ID, time.Time] // when each was first asked for
	readAt time.Time                        // when the last successful read began
}

func newCatalog(own *compat.Build, store snapshot.Tables, log zerolog.Logger) *catalog {
	return &catalog{
		own: own, store: store, log: log, wanted: make(chan struct{}, 1),
		builds: map[compat.ID]*compat.Build{own.ID: own}, missed: recent.NewMap[compat.ID, time.Time](maxBuilds),
	}
}

// get returns a build, or nil. It returns false if the store has yet to be asked for it.
func (c *catalog) get(id compat.ID) (b *compat.Build, sure bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if b := c.builds[id]; b != nil || id == compat.Unknown || id == compat.Outsider {
		return b, true
	}
	first, ok := c.missed.Get(id)
	if !ok {
		first = time.Now()
		c.missed.Put(id, first)
	}
	sure = c.readAt.Sub(first) >= missingFor // a host that has just started may still be storing it
	if !sure || time.Since(c.readAt) >= missingFor {
		select {
		case c.wanted <- struct{}{}:
		default:
		}
	}
	return nil, sure
}

// precedes reports whether a build is known to have run before this one first did.
func (c *catalog) precedes(id compat.ID) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.builds[id] != nil && compareAges(c.builds[id], c.builds[c.own.ID]) < 0
}

func compareAges(a, b *compat.Build) int {
	return cmp.Or(a.Since.Compare(b.Since), cmp.Compare(a.ID, b.ID))
}

// run keeps this build in the store, and reads the others, until ctx is done.
func (c *catalog) run(ctx context.Context) {
	for ctx.Err() == nil {
		next := syncEvery
		switch err := c.sync(ctx); {
		case errors.Is(err, snapshot.ErrTableChanged):
			next = minSyncPause
		case err != nil: // the host reports outages of the store
			c.log.Debug().Err(err).Msg("failed to exchange the descriptions of builds with the store")
			next = time.Second
		}
		retry.Sleep(ctx, minSyncPause)
		select {
		case <-c.wanted:
		case <-time.After(next):
		case <-ctx.Done():
		}
	}
}

// sync reads the table, and adds this build if it is missing.
func (c *catalog) sync(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	began := time.Now()
	t, err := c.store.Table(ctx, table, 0) // after a rollback of the store, a known revision may have other rows
	if err != nil && t.Revision == 0 {     // otherwise some rows have a retired key, and count as missing
		return err
	}
	c.mu.Lock()
	known := c.builds // which is never modified
	c.mu.Unlock()
	builds, changes := map[compat.ID]*compat.Build{}, map[string][]byte{}
	for name, row := range t.Rows {
		id, _ := strconv.ParseUint(name, 16, 64) // 0 matches no build
		b := known[id]
		if b == nil || b == c.own { // another host may have run this build earlier
			b = new(compat.Build)
			if err := json.Unmarshal(row, b); err != nil || b.ID != id {
				c.log.Warn().Err(err).Str("row", name).Msg("deleting the invalid description of a build")
				changes[name] = nil
				continue
			}
		}
		builds[id] = b
	}
	if builds[c.own.ID] == nil {
		if len(builds) >= maxBuilds {
			changes[rowOf(slices.MinFunc(slices.Collect(maps.Values(builds)), compareAges))] = nil
		}
		builds[c.own.ID] = known[c.own.ID]
		if changes[rowOf(c.own)], err = json.Marshal(builds[c.own.ID]); err != nil {
			return err
		}
	}
	c.mu.Lock()
	c.builds, c.readAt = builds, began
	c.mu.Unlock()
	if len(changes) == 0 {
		return nil
	}
	return c.store.ChangeTable(ctx, table, t.Revision, t.Revision+1, changes)
}

func rowOf(b *compat.Build) string { return strconv.FormatUint(b.ID, 16) }
