//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"github.com/limpet-games/limpet/bench/system"
	"github.com/limpet-games/limpet/test/harness/cluster"
	"github.com/limpet-games/limpet/test/harness/load"
	"github.com/limpet-games/limpet/test/kinds/ledger"
)

// startCluster starts a cluster with an empty store, and waits until its nodes know each other. Its hosts serve the
// given set of kinds of bench/roomd. It runs until stopClusters, or the end of the benchmark.
func (r *runner) startCluster(ctx context.Context, kinds string, cfg cluster.Config) (*cluster.Cluster, error) {
	return r.startClusterOf(ctx, "limpet", kinds, cfg)
}

// startClusterOf is like startCluster, for the system "limpet" or "limpet@COMMIT".
func (r *runner) startClusterOf(ctx context.Context, name, kinds string, cfg cluster.Config) (c *cluster.Cluster, err error) {
	if err := system.Build(ctx, r.programs, name); err != nil {
		return nil, err
	}
	if cfg.Dir, err = os.MkdirTemp(r.dir, "cluster-"); err != nil {
		return nil, err
	}
	programs := system.Programs(r.programs, name)
	cfg.Gatewayd, cfg.Roomd = filepath.Join(programs, "gatewayd"), filepath.Join(programs, "roomd")
	cfg.Env = append(cfg.Env, "BENCH_KINDS="+kinds)
	if c, err = cluster.Start(ctx, cfg); err != nil {
		return nil, err
	}
	r.started = append(r.started, func() { _ = c.Stop() }) // SIGKILL does not fail
	return c, nil
}

// buildCLI builds the limpet command, and returns its path.
func (r *runner) buildCLI(ctx context.Context) (string, error) {
	path := filepath.Join(r.programs, "limpet-cli")
	_, err := cluster.Output(ctx, ".", "go", "build", "-o", path, "github.com/limpet-games/limpet/cmd/limpet")
	return path, err
}

// join connects players to a cluster. They stay until it stops.
func (r *runner) join(ctx context.Context, c *cluster.Cluster, cfg load.Config) (*load.Fleet, error) {
	cfg.URLs = c.URLs()
	fleet, err := load.Join(ctx, cfg)
	if err == nil {
		r.started = append(r.started, fleet.Close)
	}
	return fleet, err
}

// stopClusters stops each cluster before its players, so that the nodes do not handle their departures.
func (r *runner) stopClusters() {
	for _, stop := range r.started {
		stop()
	}
	r.started = nil
}

// sendInputs makes each player send inputs at a rate, until stop is called.
func sendInputs(ctx context.Context, fleet *load.Fleet, rate float64) (stop func() error) {
	ctx, cancel := context.WithCancel(ctx)
	done := make(chan error, 1)
	go func() { done <- fleet.Play(ctx, rate) }()
	return func() error { cancel(); return <-done }
}

// checkInputs waits until all inputs are durable, and verifies that the rooms have applied each once and in order.
func checkInputs(ctx context.Context, fleet *load.Fleet) (books map[string]ledger.Book, sent uint64, err error) {
	if err := fleet.Settle(ctx); err != nil {
		return nil, 0, err
	}
	if books, err = fleet.Books(ctx); err != nil {
		return nil, 0, err
	}
	for _, p := range fleet.Players {
		applied := books[p.RoomName].Applied[p.Name].Numbers()
		if sent += p.Sent(); uint64(len(applied)) != p.Sent() || !slices.IsSorted(applied) {
			return nil, 0, fmt.Errorf("%s in %s: sent %d inputs, but the room applied %v", p.Name, p.RoomName, p.Sent(), applied)
		}
	}
	return books, sent, nil
}

// startAgain starts processes that have exited, and waits until they are ready.
func startAgain(ctx context.Context, procs ...*cluster.Process) error {
	for _, p := range procs {
		if err := p.Start(); err != nil {
			return err
		}
		if err := p.Ready(ctx); err != nil {
			return err
		}
	}
	return nil
}

// handOver replaces a host's process with SIGUSR2. It follows the progress through the node via.
func handOver(ctx context.Context, via, host *cluster.Process) (cluster.RestartStatus, error) {
	return cluster.RestartInPlace(ctx, via, host.Name, func() error { host.Signal(syscall.SIGUSR2); return nil })
}

// measureCPU starts measuring groups of processes. used returns each group's CPU time since then.
func measureCPU[P interface{ Pid() int }](groups ...[]P) (used func() ([]time.Duration, error)) {
	read := func() (sums []time.Duration, err error) {
		sums = make([]time.Duration, len(groups))
		for i, group := range groups {
			for _, p := range group {
				d, errCPU := system.CPUTime(p.Pid())
				sums[i], err = sums[i]+d, errors.Join(err, errCPU)
			}
		}
		return sums, err
	}
	before, errBefore := read()
	return func() ([]time.Duration, error) {
		sums, err := read()
		for i := range sums {
			sums[i] -= before[i]
		}
		return sums, errors.Join(errBefore, err)
	}
}

// pid identifies a process for measureCPU.
type pid int

func (p pid) Pid() int { return int(p) }
