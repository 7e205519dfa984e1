package serve

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"sync"

	"github.com/limpet-games/limpet/internal/ops/rollout"
)

// fleet is the server as a rollout sees it. The gateway is no part of it, because its TLS connections cannot be handed over.
type fleet struct {
	programs
	server    *server
	builds    map[rollout.Build]build // those that the rollout may name; constant
	assigning sync.Mutex              // guards the hosts' builds and links during the rollout
}

// fleetFor returns the hosts, for one change to the build next.
func (srv *server) fleetFor(next build) (*rollout.Server, error) {
	if err := srv.checkRelease(next); err != nil {
		return nil, err
	}
	f := &fleet{programs: programs{srv.settings, srv.builds.dir}, server: srv, builds: map[rollout.Build]build{}}
	for _, b := range append(srv.inUse(), srv.current, next) {
		f.builds[b.ref()] = b
	}
	client, err := srv.admin()
	return &rollout.Server{Admin: &client, Supervisor: f, From: srv.current.ref(), To: next.ref()}, err
}

// ref returns the build as a rollout names it.
func (b build) ref() rollout.Build { return rollout.Build{Name: b.Version, Program: b.program} }

// Hosts implements rollout.Supervisor.
func (f *fleet) Hosts() (all []rollout.Host) {
	for _, n := range f.server.hosts {
		all = append(all, fleetHost{f, n})
	}
	return all
}

// RollingBack implements rollout.Supervisor. The pages go back before the hosts, as they have arrived after them.
func (f *fleet) RollingBack(bad, good rollout.Build) error {
	if bad == good { // only some hosts have another build
		return nil
	}
	srv := f.server
	err := srv.builds.reject(f.builds[bad].id)
	if srv.current.ref() != good {
		srv.current = f.builds[good]
		srv.notDeployed.Store(nil)
		err = errors.Join(err, srv.builds.publish(srv.current, slices.Collect(maps.Values(f.builds))...))
	}
	if err != nil {
		return unrecordedRollback(bad, err)
	}
	return nil
}

func unrecordedRollback(bad rollout.Build, cause error) error {
	return fmt.Errorf("the rollback is not recorded, so a restart of the server may bring back build %s: %w", bad.Name, cause)
}

// fleetHost implements rollout.Host.
type fleetHost struct {
	fleet *fleet
	node  *node
}

func (h fleetHost) Name() string { return h.node.Name }
func (h fleetHost) Replace()     { h.node.Restart() }

// OnExit also tells whose turn it is: a rollout sets a function whenever it turns to a host.
func (h fleetHost) OnExit(f func()) {
	for _, n := range h.fleet.server.hosts {
		n.inTurn.Store(n == h.node && f != nil)
	}
	h.node.onExit.set(f)
}

func (h fleetHost) Assigned() rollout.Build {
	h.fleet.assigning.Lock()
	defer h.fleet.assigning.Unlock()
	return h.node.build.ref()
}

func (h fleetHost) Assign(b rollout.Build) error {
	h.fleet.assigning.Lock()
	defer h.fleet.assigning.Unlock()
	return h.fleet.server.assign(h.node, h.fleet.builds[b])
}

func (h fleetHost) Runs(b rollout.Build) bool {
	return h.fleet.builds[b].runsIn(strconv.Itoa(h.node.Status().PID))
}

func (h fleetHost) Ready(ctx context.Context) (err error) {
	for name, why := range notReady(ctx, h.node.ops) {
		if name == "process" {
			return rollout.ErrSilent
		}
		err = fmt.Errorf("%s: %s", name, why)
	}
	return err
}
