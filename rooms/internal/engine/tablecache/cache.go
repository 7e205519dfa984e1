// Package tablecache keeps a host's copy of each rooms.Table. It reads the tables' rooms from the store, so it depends on no other
// host.
//
// Only an edit changes a table, and each edit restarts the table's room under a new claim. So once the cache has read a
// checkpoint that was saved under the room's current claim, it only has to ask whether that claim still stands.
//
// Invariants:
//
//  1. A table has no value until the store has answered. Its defaults stand in only for a room that the store really lacks.
//  2. The version of a value only rises, so a store that rolls back does not take an edit back.
//  3. A value that has been published is never changed.
package tablecache

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/internal/base/sys/retry"
	"github.com/limpet-games/limpet/internal/base/sys/timer"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/game"
	"github.com/limpet-games/limpet/rooms/internal/kind/gametable"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

// interval is the time between two polls. The other second of the two within which an edit arrives is for the store.
const interval = time.Second

// firstReads paces the polls until every table has a value.
var firstReads = retry.Backoff{Initial: 20 * time.Millisecond, Max: interval}

// Config configures a Cache.
type Config struct {
	Kinds []rooms.Kind // all kinds of the program
	Store snapshot.Store
	// Vouch returns an error if the store may lack confirmed writes of a room.
	Vouch   func(context.Context, wire.RoomID) error
	Log     zerolog.Logger
	Metrics prometheus.Registerer // may be nil
}

// Cache holds the tables of one program. Its methods are safe for concurrent use.
type Cache struct {
	cfg     Config
	entries []*entry
	values  atomic.Pointer[gametable.Values]
	loaded  chan struct{}         // closed once every table has a value
	lacking atomic.Pointer[error] // why that is not so yet
}

// entry is what Run knows of one table.
type entry struct {
	kind     *rooms.Kind
	hasValue bool
	version  version        // of the value
	final    snapshot.Claim // under which the value cannot change any more; zero if there is none
	logged   bool           // that it cannot be read, since it last could
	current  atomic.Int64   // when the value was last known to be the store's, in Unix nanoseconds
}

// New returns a cache without values.
func New(cfg Config) *Cache {
	c, values := &Cache{cfg: cfg, loaded: make(chan struct{})}, gametable.Values{}
	for _, k := range cfg.Kinds {
		if !game.IsTable(&k) {
			continue
		}
		e := &entry{kind: &k}
		e.current.Store(time.Now().UnixNano())
		c.entries, values[k.Name] = append(c.entries, e), gametable.Value{}
		if cfg.Metrics != nil {
			cfg.Metrics.MustRegister(prometheus.NewGaugeFunc(prometheus.GaugeOpts{
				Name: "limpet_table_age_seconds", Help: "Time since this host last knew its value of a table to be current.",
				ConstLabels: prometheus.Labels{"kind": k.Name},
			}, func() float64 { return time.Since(time.Unix(0, e.current.Load())).Seconds() }))
		}
	}
	c.values.Store(&values)
	c.lacking.Store(new(errors.New("host has not read the game's tables yet")))
	if len(c.entries) == 0 {
		close(c.loaded)
	}
	return c
}

// Tables implements gametable.Source.
func (c *Cache) Tables() gametable.Set { return *c.values.Load() }

// Holds reports whether a kind is a table. Its room reads no table, and may have to repair the store, so it never waits for the cache.
func (c *Cache) Holds(kind string) bool {
	_, is := (*c.values.Load())[kind]
	return is
}

// Check returns nil once every table has a value, and otherwise the reason why not.
func (c *Cache) Check() error {
	select {
	case <-c.loaded:
		return nil
	default:
		return *c.lacking.Load()
	}
}

// Await waits until every table has a value, or ctx is done. It returns the result of Check.
func (c *Cache) Await(ctx context.Context) error {
	select {
	case <-c.loaded:
	case <-ctx.Done():
	}
	return c.Check()
}

// Run follows the store until ctx is done. It returns at once if there are no tables.
func (c *Cache) Run(ctx context.Context) error {
	if len(c.entries) == 0 {
		return nil
	}
	for range firstReads.Attempts(ctx) {
		c.poll(ctx)
		if !slices.ContainsFunc(c.entries, func(e *entry) bool { return !e.hasValue }) {
			close(c.loaded)
			break
		}
	}
	for ctx.Err() == nil {
		timer.Tick(ctx, interval)
		c.poll(ctx)
	}
	return nil
}

// poll reads the tables that may have changed.
func (c *Cache) poll(ctx context.Context) {
	for _, e := range c.changed(ctx) {
		err := c.refresh(ctx, e)
		if err == nil || ctx.Err() != nil {
			e.logged = false
			continue
		}
		if !e.hasValue {
			c.lacking.Store(new(fmt.Errorf("host cannot read table %s: %w", e.kind.Name, err)))
		}
		if isOutage := errors.Is(err, errNoResponse); !isOutage && !e.logged { // the host reports outages
			e.logged = true
			c.cfg.Log.Error().Err(err).Str("kind", e.kind.Name).Bool("has_earlier_value", e.hasValue).Msg("failed to read a table")
		}
	}
}

// changed returns the tables that have no final claim, or whose claim has been replaced.
func (c *Cache) changed(ctx context.Context) (changed []*entry) {
	var asked []*entry
	var claims []snapshot.Claim
	for _, e := range c.entries {
		if e.final == (snapshot.Claim{}) {
			changed = append(changed, e)
		} else {
			asked, claims = append(asked, e), append(claims, e.final)
		}
	}
	if len(asked) == 0 {
		return changed
	}
	ctx, cancel := context.WithTimeout(ctx, interval)
	defer cancel()
	verdicts, err := c.cfg.Store.Check(ctx, claims)
	for i, e := range asked {
		if err == nil && verdicts[i] == nil {
			e.current.Store(time.Now().UnixNano())
		} else { // a read has more time, which a slow store may need
			e.final, changed = snapshot.Claim{}, append(changed, e)
		}
	}
	return changed
}

var errNoResponse = errors.New("store does not respond")

// load returns a table's room, unless the store may have lost some of it.
func (c *Cache) load(ctx context.Context, id wire.RoomID) (snapshot.LoadResult, error) {
	ctx, cancel := context.WithTimeout(ctx, snapshot.DefaultTimeout)
	defer cancel()
	if err := c.cfg.Vouch(ctx, id); err != nil && ctx.Err() == nil {
		return snapshot.LoadResult{}, err
	}
	loaded, err := c.cfg.Store.Load(ctx, []wire.RoomID{id})
	if err = errors.Join(err, ctx.Err()); err == nil && errors.Is(loaded[0].Err, snapshot.ErrUnknown) {
		err = loaded[0].Err
	}
	if err != nil {
		return snapshot.LoadResult{}, fmt.Errorf("%w: %w", errNoResponse, err)
	}
	return loaded[0], nil
}

// refresh reads one table, and publishes it if it is newer.
func (c *Cache) refresh(ctx context.Context, e *entry) error {
	l, err := c.load(ctx, roomOf(e.kind))
	if err != nil {
		return err
	}
	stored, err := versionOf(l)
	switch order := stored.compare(e.version); {
	case err != nil:
		return err
	case e.hasValue && order < 0: // the table's room writes its state again
		return nil
	case !e.hasValue || order > 0:
		if err := c.publish(e, l); err != nil {
			return err
		}
		e.hasValue, e.version = true, stored
	}
	if l.Data != nil && !l.Closed && stored.epoch == l.Claim.Epoch {
		e.final = l.Claim
	}
	e.current.Store(time.Now().UnixNano())
	return nil
}

// publish replaces a table's value. One that fails its Check is better only than none. It comes from an edit under another build.
func (c *Cache) publish(e *entry, l snapshot.LoadResult) error {
	d, err := draftOf(e.kind, l)
	if err != nil {
		return err
	}
	switch err := new(d.Game()).CheckTable(); {
	case err != nil && e.hasValue:
		return fmt.Errorf("it fails this build's Check: %w", err)
	case err != nil:
		c.cfg.Log.Error().Err(err).Str("kind", e.kind.Name).Msg("table fails this build's Check: edit it")
	}
	v, err := d.TableValue()
	if err != nil {
		return err
	}
	next := maps.Clone(*c.values.Load())
	if e.hasValue && !reflect.DeepEqual(next[e.kind.Name].Shared, v.Shared) {
		c.cfg.Log.Info().Str("kind", e.kind.Name).Msg("table has changed")
	}
	next[e.kind.Name] = v
	c.values.Store(&next)
	return nil
}
