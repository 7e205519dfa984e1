package copies

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/internal/base/sys/version"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/rooms/internal/engine/lease"
	"github.com/limpet-games/limpet/snapshot"
)

// Past is what a store's recorded deploys say about a build that is about to run.
type Past struct {
	// Current is set if the build has run last, so that to run it is no change of build.
	Current bool
	// Latest is the ID of the latest deploy of its kinds, or "".
	Latest   string
	latestAt time.Time
	// ReplacedAt is when other builds have begun to run in its place. It is zero unless to run it is a rollback.
	ReplacedAt time.Time
	// Dropped lists the kinds that its predecessor serves, and that it does not.
	Dropped []string
}

// IsRollback reports whether the build has run before, and another has since.
func (p Past) IsRollback() bool { return !p.ReplacedAt.IsZero() }

// MayHaveChanged reports whether a stored room may have been saved by a build that has replaced this one.
func (p Past) MayHaveChanged(e snapshot.Entry) bool {
	return e.Holder != lease.Idle || claimedSince(e, p.ReplacedAt)
}

// IsRecent reports whether a checkpoint was saved by the build that has run last.
func (p Past) IsRecent(h snapshot.Header) bool {
	return p.Latest != "" && int64(h.Epoch) >= p.latestAt.UnixMilli()
}

// PastOf returns the past of a build of this program that serves some kinds. It does not write to the store.
func PastOf(ctx context.Context, s snapshot.Store, build version.Identity, kinds []string) (Past, error) {
	all, err := newChangeTable(s, zerolog.Nop()).read(ctx)
	next := api.Change{Build: build.Name, Executable: build.Executable, Program: version.MainPackage(), KeepSeconds: map[string]float64{}}
	for _, kind := range kinds {
		next.KeepSeconds[kind] = 0
	}
	return pastOf(next, all), err
}

func pastOf(next api.Change, all []api.Change) (p Past) {
	isNext := func(c api.Change) bool { return identityOf(c).SameSources(identityOf(next)) }
	deploys := deploysBeside(next, all)
	if n := len(deploys); n > 0 {
		last := deploys[n-1]
		// An old host that restarts in the middle of a rollout records a deploy too, which that rollout then outlasts.
		outlasted := slices.ContainsFunc(deploys, func(c api.Change) bool { return !isNext(c) && c.Finished.After(last.Time) })
		p.Latest, p.latestAt = last.ID, last.Time
		p.Current = isNext(last) && (!outlasted || !last.Finished.IsZero())
	}
	if p.Current {
		return p
	}
	hasRun := false
	for _, c := range deploys {
		switch {
		case isNext(c) && !c.Finished.IsZero():
			hasRun, p.ReplacedAt = true, time.Time{}
		case isNext(c):
			hasRun = true
		case hasRun && p.ReplacedAt.IsZero():
			p.ReplacedAt = c.Time
		}
	}
	if before, found := predecessorOf(next, all); found && !isNext(before) {
		for _, kind := range slices.Sorted(maps.Keys(before.KeepSeconds)) {
			if _, served := next.KeepSeconds[kind]; !served {
				p.Dropped = append(p.Dropped, kind)
			}
		}
	}
	return p
}

// predecessorOf returns the deploy that next replaces. Other programs may serve other kinds on the same store, so that is the
// latest one with a kind and the main package in common, or else with a kind, or else with the package.
func predecessorOf(next api.Change, all []api.Change) (_ api.Change, found bool) {
	ofProgram := func(list []api.Change) []api.Change {
		return slices.DeleteFunc(slices.Clone(list), func(c api.Change) bool { return c.Program == "" || c.Program != next.Program })
	}
	beside := deploysBeside(next, all)
	for _, candidates := range [][]api.Change{ofProgram(beside), beside, ofProgram(all)} {
		if n := len(candidates); n > 0 {
			return candidates[n-1], true
		}
	}
	return api.Change{}, false
}
