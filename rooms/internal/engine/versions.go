package engine

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/internal/base/sys/retry"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

// A rolling upgrade can be rolled back until it is confirmed. Until then, rooms are saved in the previous state
// version, if the kind's handler can write that. A confirmation is stored as a lease that does not expire. Hosts are
// notified of it, and also poll for it. If the store loses it, the previous version is written again, which this build
// can read too.

// Versions decides in which state version each kind is saved. Its methods are safe for concurrent use.
type Versions struct {
	cfg   *Config
	log   zerolog.Logger
	table *roomTable
	kinds map[string]*rooms.Kind  // all that the program serves; constant
	open  map[string]*atomic.Bool // whether confirmed, by kind; the keys are constant
}

const (
	confirmedFor  = 10 * 365 * 24 * time.Hour
	confirmedPoll = 5 * time.Second
)

// newVersions tracks the given kinds and those in Config.Served.
func newVersions(cfg *Config, kinds map[string]*rooms.Kind, table *roomTable) (*Versions, error) {
	v := &Versions{cfg: cfg, log: cfg.Log, table: table, kinds: maps.Clone(kinds), open: map[string]*atomic.Bool{}}
	for _, k := range cfg.Served {
		k, err := k.Checked()
		if err != nil {
			return nil, fmt.Errorf("room host: %w", err)
		}
		v.kinds[k.Name] = &k
	}
	for _, k := range v.kinds {
		if actor.Downgrades(*k) {
			v.open[k.Name] = new(atomic.Bool)
		}
	}
	return v, nil
}

// Kinds returns all kinds that the program serves, with their defaults. The caller must not modify them.
func (v *Versions) Kinds() map[string]*rooms.Kind { return v.kinds }

// perUser reports whether the program serves a PerUser kind of that name.
func (v *Versions) perUser(kind string) bool { return v.kinds[kind] != nil && v.kinds[kind].PerUser }

// Written returns the state version in which a kind is currently saved.
func (v *Versions) Written(k rooms.Kind) uint32 {
	if confirmed := v.open[k.Name]; confirmed != nil && !confirmed.Load() {
		return k.StateVersion - 1
	}
	return k.StateVersion
}

// Unconfirmed lists, in order, the kinds that are still saved in their previous state version.
func (v *Versions) Unconfirmed() (names []string) {
	for name, confirmed := range v.open {
		if !confirmed.Load() {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

func confirmation(k rooms.Kind) snapshot.Holder {
	return snapshot.Holder(fmt.Sprintf("confirmed/%s/%d", k.Name, k.StateVersion))
}

// run polls for confirmations that this host missed.
func (v *Versions) run(ctx context.Context) error {
	for len(v.Unconfirmed()) > 0 && ctx.Err() == nil {
		for _, name := range v.Unconfirmed() {
			v.check(ctx, *v.kinds[name])
		}
		retry.Sleep(ctx, confirmedPoll)
	}
	return nil
}

func (v *Versions) check(ctx context.Context, k rooms.Kind) {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	if there, err := v.cfg.Store.LeaseAlive(ctx, confirmation(k)); err == nil && there {
		v.confirmed(k)
	}
}

// confirmed saves all rooms of a kind in its current state version from now on.
func (v *Versions) confirmed(k rooms.Kind) {
	if v.open[k.Name].Swap(true) {
		return
	}
	v.log.Info().Str("kind", k.Name).Uint32("state_version", k.StateVersion).
		Msg("state version confirmed: the previous build can no longer load these rooms")
	for _, r := range v.table.all() {
		if r.kind.Name == k.Name && r.durable() {
			r.post(event{kind: evSaveAgain})
		}
	}
}

// Confirm records in the store, for all hosts, that the kinds served here will not be rolled back to an older build. It
// returns the newly confirmed kinds.
func (v *Versions) Confirm(ctx context.Context) (names []string, err error) {
	if err := v.cfg.refusalAtGate(); err != nil {
		return nil, err
	}
	for _, name := range v.Unconfirmed() {
		k := *v.kinds[name]
		err := v.cfg.Store.TakeLease(ctx, confirmation(k), confirmedFor)
		if errors.Is(err, snapshot.ErrLeaseEnded) { // it was confirmed before
			err = v.cfg.Store.RenewLease(ctx, confirmation(k), confirmedFor)
		}
		if err != nil {
			return names, &wire.Error{Code: wire.CodeUnavailable, RetryMS: 1000,
				Text: fmt.Sprintf("confirm kind %s in the store: %v", name, err)}
		}
		v.confirmed(k)
		names = append(names, name)
	}
	return names, nil
}
