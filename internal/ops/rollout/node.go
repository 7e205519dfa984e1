package rollout

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/limpet-games/limpet/internal/ops/api"
)

// upgrade restarts a node in place with the new build.
func (r *run) upgrade(ctx context.Context, name string) (api.RestartState, error) {
	if s, err := r.awaitServing(ctx, name); err != nil { // it may have crashed since the plan, with the previous build
		return s, err
	}
	s, err := r.fleet.upgrade(ctx, r, name, api.RestartOrder{Force: r.forces(name), Accept: r.Accept, AcceptBuild: r.acceptedBuild(name)})
	if err == nil {
		r.report.Restart(name, s)
	}
	return s, err
}

// rollInPlace upgrades a node and watches it.
func (r *run) rollInPlace(ctx context.Context, name, reason string) (api.RestartState, error) {
	s, err := r.upgrade(ctx, name)
	if err != nil {
		return s, err
	}
	return r.watch(ctx, name, s, reason, r.WatchFor)
}

// watch monitors a node whose state is s for d, starting when the node and its isolated kinds are ready. Being unready for the
// given reason counts as ready. It returns the node's final state.
func (r *run) watch(ctx context.Context, name string, s api.RestartState, reason string, d time.Duration) (api.RestartState, error) {
	lost, why := Losses(s)
	late, end := time.Now().Add(r.Within), time.Now().Add(d)
	for {
		err := cmp.Or(r.failing(name, s), r.losing(r.plans[name], s))
		if err != nil {
			return s, err
		}
		if lost > r.Tolerate { // not caused by the new build
			return s, why
		}
		switch now := time.Now(); {
		case s.NotReady != "" && s.NotReady != reason && now.After(late):
			return s, fmt.Errorf("%s is not ready: %s", name, s.NotReady)
		case s.NotReady != "" && s.NotReady != reason:
			end = now.Add(d)
		case now.After(end):
			return s, nil
		}
		if err := wait(ctx, restartPoll); err != nil {
			return s, err
		}
		if s, err = r.nextState(ctx, name, s.Node); err != nil {
			return s, err
		}
	}
}

// nextState returns the current state of a host, or an error if it is no longer the process with a node's ID. A busy machine
// can hide a node from the others for a moment, which says nothing about its build.
func (r *run) nextState(ctx context.Context, name, node string) (api.RestartState, error) {
	s, err := r.state(ctx, name)
	if err != nil {
		s, err = r.awaitServing(ctx, name)
	}
	switch {
	case err != nil:
		return s, fmt.Errorf("%s is unreachable: %w", name, err)
	case s.Node != node:
		return s, fmt.Errorf("%s has crashed with the new build (see its log)", name)
	}
	return s, nil
}

// losing returns an error if a host's new build has no place for the stored data of more than the tolerated number of
// rooms. It does not if the host's previous build had such rooms too, which would block every fix.
func (r *run) losing(plan, s api.RestartState) error {
	if s.Failures.Lost <= int64(r.Tolerate) || r.Force || r.Accept.HasAny(api.Lost) || plan.Failures.Lost > 0 {
		return nil
	}
	return fmt.Errorf("build %s has no place for stored data of %d rooms: limpet data changes or the host's log names it, and "+
		"limpet data restore --before brings it back after a rollback", s.Build, s.Failures.Lost)
}
