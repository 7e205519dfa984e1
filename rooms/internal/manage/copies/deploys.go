package copies

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/internal/base/sys/retry"
	"github.com/limpet-games/limpet/internal/base/sys/version"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

// Only the store knows what ran before, however a process was started. So each host compares itself with the latest
// recorded deploy of its kinds, and records a new one if they differ.

// deploy is the record under which this host runs. It is immutable.
type deploy struct {
	api.Change
	superseded bool            // a deploy of another build has followed
	shortened  map[string]bool // kinds that a recently replaced deploy has kept for longer
	loss       string          // see RecordedLoss
}

// inherits reports whether a room may come from an earlier deploy, and this one is recent enough to keep its copy.
func (d *deploy) inherits(c snapshot.Claim, now time.Time) bool {
	return d.Finished.IsZero() || (!createdAt(c).After(d.Finished) && now.Sub(d.Time) < KeptFor)
}

// sameProgram reports whether two deploys have the same build and settings. An isolated process knows only its own kind.
func sameProgram(a, b api.Change) bool {
	for kind, keep := range a.KeepSeconds {
		if other, shared := b.KeepSeconds[kind]; shared && other != keep {
			return false
		}
	}
	return identityOf(a).SameSources(identityOf(b))
}

func identityOf(c api.Change) version.Identity {
	return version.Identity{Name: c.Build, Executable: c.Executable}
}

// deploysBeside returns the deploys that share a kind with c. The hosts of other kinds are deployed independently.
func deploysBeside(c api.Change, all []api.Change) (deploys []api.Change) {
	for _, other := range all {
		for kind := range c.KeepSeconds {
			if _, shared := other.KeepSeconds[kind]; shared {
				deploys = append(deploys, other)
				break
			}
		}
	}
	return deploys
}

// newDeploy returns the record for a host that starts, and whether the store lacks it.
func (k *Keeper) newDeploy(all []api.Change) (c api.Change, isNew bool) {
	c = api.Change{Time: k.now(), Action: api.ActionDeploy, Build: k.cfg.Build, Executable: k.cfg.Executable, Program: k.cfg.Program,
		Commit: version.Commit(), Author: k.cfg.Host.Author(), KeepSeconds: map[string]float64{}}
	for kind, keep := range k.cfg.KeepFor {
		c.KeepSeconds[kind] = keep.Seconds()
	}
	c.ID = nextID(all, c.Time)
	if k.cfg.Alone {
		c.Finished = c.Time
	}
	earlier := deploysBeside(c, all)
	n := len(earlier)
	if n == 0 {
		return c, true
	}
	last := earlier[n-1]
	if sameProgram(c, last) {
		return last, false
	}
	c.Previous = last.Build
	if n > 1 && last.Action != api.ActionRollback && sameProgram(c, earlier[n-2]) {
		c.Action = api.ActionRollback
	}
	return c, true
}

// ownDeploy returns the latest record of this host's program, and whether the store lacks it.
func (k *Keeper) ownDeploy(all []api.Change) (c api.Change, isNew bool) {
	known := k.deploy.Load()
	if known == nil {
		return k.newDeploy(all)
	}
	for _, c := range slices.Backward(deploysBeside(known.Change, all)) {
		if c.ID >= known.ID && sameProgram(c, known.Change) {
			return c, false
		}
	}
	return known.Change, true // the store has lost it
}

var errNotAccepted = wire.Refuse(wire.CodeUnavailable, "this host's build is not accepted")

// awaitAccepted reports whether the host's build was accepted before ctx was done.
func (k *Keeper) awaitAccepted(ctx context.Context) bool {
	if k.cfg.Accepted == nil {
		return true
	}
	select {
	case <-k.cfg.Accepted:
		return true
	case <-ctx.Done():
		return false
	}
}

// amendDeploy records or refreshes this host's deploy. amend may modify the record, and reports whether it has.
func (k *Keeper) amendDeploy(ctx context.Context, amend func(*api.Change) bool) (*deploy, error) {
	if !k.awaitAccepted(ctx) { // the record would make it so
		return nil, errNotAccepted
	}
	d := &deploy{shortened: map[string]bool{}}
	all, err := k.changes.update(ctx, func(all []api.Change) *api.Change {
		var isNew bool
		d.Change, isNew = k.ownDeploy(all)
		if amended := amend(&d.Change); amended || isNew {
			return &d.Change
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	for _, other := range slices.Backward(deploysBeside(d.Change, all)) {
		d.superseded = d.superseded || other.ID > d.ID
		for kind, keep := range retentionOf(other) {
			d.shortened[kind] = d.shortened[kind] || Shorter(k.cfg.KeepFor[kind], keep)
		}
		if k.now().Sub(other.Time) >= KeptFor {
			break
		}
	}
	d.loss = latestLoss(all, k.now())
	k.deploy.Store(d)
	return d, nil
}

// currentDeploy returns this host's deploy, which it records if necessary.
func (k *Keeper) currentDeploy(ctx context.Context) (*deploy, error) {
	return persist(ctx, func() (*deploy, error) {
		if d := k.deploy.Load(); d != nil {
			return d, nil
		}
		return k.amendDeploy(ctx, func(*api.Change) bool { return false })
	})
}

// AwaitDeploy waits briefly until the deploy is recorded. Before that, MayCopy is true for every room.
func (k *Keeper) AwaitDeploy(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, keepTimeout)
	defer cancel()
	if _, err := k.currentDeploy(ctx); err != nil {
		k.cfg.Log.Debug().Err(err).Msg("failed to record the deploy") // followDeploys retries
	}
}

// followDeploys keeps the deploy and its record up to date. Its first pause gives gossip time to find the other hosts.
func (k *Keeper) followDeploys(ctx context.Context) error {
	if !k.awaitAccepted(ctx) {
		return nil
	}
	k.AwaitDeploy(ctx)
	for wasMixed := k.cfg.Host.OtherBuilds(); retry.Sleep(ctx, followInterval); {
		mixed := k.cfg.Host.OtherBuilds()
		wasMixed = wasMixed || mixed
		_, err := k.amendDeploy(ctx, func(c *api.Change) (amended bool) {
			if k.missed.Load() && !c.Incomplete {
				c.Incomplete, amended = true, true
			}
			if mixed || !c.Finished.IsZero() {
				return amended
			}
			c.Finished = k.now()
			if c.Previous == "" && !wasMixed {
				c.Finished = c.Time
			}
			return true
		})
		if err != nil {
			k.cfg.Log.Debug().Err(err).Msg("failed to refresh the record of the deploy") // the host reports the store's trouble
		}
	}
	return nil
}

// maxLostNames limits Change.Lost for each kind.
const maxLostNames = 8

// addLost adds names to c.Lost, without modifying the map, and reports whether any were new.
func addLost(c *api.Change, kind string, names []string) bool {
	all := slices.Clone(c.Lost[kind])
	for _, name := range names {
		if len(all) < maxLostNames && len(name) <= maxText && !slices.Contains(all, name) {
			all = append(all, name)
		}
	}
	if len(all) == len(c.Lost[kind]) {
		return false
	}
	lost := map[string][]string{}
	maps.Copy(lost, c.Lost)
	lost[kind] = all
	c.Lost = lost
	return true
}

// RecordedLoss describes the latest deploy that has lost data and still has its copies, or returns "". Unlike RecentLosses, it
// outlasts restarts and rollbacks.
func (k *Keeper) RecordedLoss() string {
	if d := k.deploy.Load(); d != nil {
		return d.loss
	}
	return ""
}

func latestLoss(all []api.Change, now time.Time) string {
	for _, c := range slices.Backward(all) {
		if len(c.Lost) > 0 && now.Sub(c.Time) < KeptFor {
			kind := slices.Min(slices.Collect(maps.Keys(c.Lost)))
			return fmt.Sprintf("%s %s: build %s had no place for %s of kind %s", c.Action, c.ID, c.Build, strings.Join(c.Lost[kind], ", "), kind)
		}
	}
	return ""
}

func retentionOf(c api.Change) map[string]time.Duration {
	periods := map[string]time.Duration{}
	for kind, seconds := range c.KeepSeconds {
		periods[kind] = time.Duration(seconds * float64(time.Second)).Round(time.Millisecond)
	}
	return periods
}

// Shorter reports whether the retention period a is shorter than b. A period of 0 never ends.
func Shorter(a, b time.Duration) bool { return a > 0 && (b == 0 || a.Round(time.Millisecond) < b) }

// Retention returns the retention period of each kind under its latest deploy. It does not write to the store.
func Retention(ctx context.Context, s snapshot.Store) (map[string]time.Duration, error) {
	all, err := newChangeTable(s, zerolog.Nop()).read(ctx)
	periods := map[string]time.Duration{}
	for _, c := range all {
		maps.Copy(periods, retentionOf(c))
	}
	return periods, err
}
