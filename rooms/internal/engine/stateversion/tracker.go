// Package stateversion decides in which state version each kind is saved.
//
// A rolling upgrade can be rolled back until it is confirmed. Until then, rooms are saved in the previous state
// version, if the kind's handler can write that. A confirmation is stored as a lease that does not expire. Hosts are
// notified of it, and also poll for it. If the store loses it, the previous version is written again, which this build
// can read too.
package stateversion

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/internal/base/sys/retry"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/game"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

// Config configures a Tracker.
type Config struct {
	Store snapshot.Store
	Kinds map[string]*rooms.Kind // all that the program serves, with their defaults
	// Confirmed is called once for a kind whose rooms are saved in its current version from now on.
	Confirmed func(kind string)
	Log       zerolog.Logger
}

// Tracker knows which kinds are confirmed. Its methods are safe for concurrent use.
type Tracker struct {
	cfg  Config
	open map[string]*atomic.Bool // whether confirmed, by kind; the keys are constant
}

const (
	confirmedFor  = 10 * 365 * 24 * time.Hour
	confirmedPoll = 5 * time.Second
)

// New returns a Tracker that knows of no confirmation until Run runs.
func New(cfg Config) *Tracker {
	v := &Tracker{cfg: cfg, open: map[string]*atomic.Bool{}}
	for _, k := range cfg.Kinds {
		if game.Downgrades(*k) {
			v.open[k.Name] = new(atomic.Bool)
		}
	}
	return v
}

// Kinds returns all kinds that the program serves, with their defaults. The caller must not modify them.
func (v *Tracker) Kinds() map[string]*rooms.Kind { return v.cfg.Kinds }

// PerUser reports whether the program serves a PerUser kind of that name.
func (v *Tracker) PerUser(kind string) bool {
	return v.cfg.Kinds[kind] != nil && v.cfg.Kinds[kind].PerUser
}

// HasCodes reports whether the program serves a kind of that name with Codes.
func (v *Tracker) HasCodes(kind string) bool {
	return v.cfg.Kinds[kind] != nil && v.cfg.Kinds[kind].Codes
}

// Written returns the state version in which a kind is currently saved.
func (v *Tracker) Written(k rooms.Kind) uint32 {
	if confirmed := v.open[k.Name]; confirmed != nil && !confirmed.Load() {
		return k.StateVersion - 1
	}
	return k.StateVersion
}

// Unconfirmed lists, in order, the kinds that are still saved in their previous state version.
func (v *Tracker) Unconfirmed() (names []string) {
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

// Run polls for confirmations that this host missed, until it has all or ctx is done.
func (v *Tracker) Run(ctx context.Context) error {
	for len(v.Unconfirmed()) > 0 && ctx.Err() == nil {
		for _, name := range v.Unconfirmed() {
			v.check(ctx, *v.cfg.Kinds[name])
		}
		retry.Sleep(ctx, confirmedPoll)
	}
	return nil
}

func (v *Tracker) check(ctx context.Context, k rooms.Kind) {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	if there, err := v.cfg.Store.LeaseAlive(ctx, confirmation(k)); err == nil && there {
		v.confirmed(k)
	}
}

// confirmed switches a kind to its current state version.
func (v *Tracker) confirmed(k rooms.Kind) {
	if v.open[k.Name].Swap(true) {
		return
	}
	v.cfg.Log.Info().Str("kind", k.Name).Uint32("state_version", k.StateVersion).
		Msg("state version confirmed: the previous build can no longer load these rooms")
	v.cfg.Confirmed(k.Name)
}

// Confirm records in the store, for all hosts, that the kinds served here will not be rolled back to an older build. It
// returns the newly confirmed kinds.
func (v *Tracker) Confirm(ctx context.Context) (names []string, err error) {

	for _, name := range v.Unconfirmed() {
		k := *v.cfg.Kinds[name]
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
