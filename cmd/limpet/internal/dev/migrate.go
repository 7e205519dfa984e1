package dev

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/limpet-games/limpet/internal/base/sys/process"
	"github.com/limpet-games/limpet/internal/base/sys/retry"
	"github.com/limpet-games/limpet/internal/node/supervisor"
	"github.com/limpet-games/limpet/internal/ops/admin"
	"github.com/limpet-games/limpet/internal/ops/api"
)

// Only Linux can restart a host in place. Elsewhere, a reload starts a second set of hosts with the new build, migrates
// the rooms to them and stops the first set. The two sets of names and ports take turns.

const (
	hostStartTimeout = 30 * time.Second
	// migrateTimeout limits the drain of an old host, and again its shutdown. Rooms that remain, such as those that the
	// new build cannot load, are saved to the store.
	migrateTimeout = 3 * time.Second
)

var migratePoll = retry.Backoff{Initial: 20 * time.Millisecond, Max: 100 * time.Millisecond}

// migrates reports whether reloads replace the hosts.
func (cfg *Config) migrates() bool { return cfg.Watch && cfg.Restart == nil }

// replacement is a request to replace the hosts with ones that run a program.
type replacement struct {
	program string
	result  chan error // capacity 1
}

// migrateTo moves all rooms to new hosts that run program. After an error, the old hosts keep running.
func (c *Cluster) migrateTo(ctx context.Context, program string) error {
	r := replacement{program, make(chan error, 1)}
	select {
	case c.replace <- r:
	case <-ctx.Done():
		return ctx.Err()
	}
	select {
	case err := <-r.result:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}

// hostSet is a running set of hosts with the same program.
type hostSet struct {
	hosts  []*child
	cancel context.CancelFunc
	done   chan struct{} // closed when all have exited, and err is set
	err    error
}

func startHosts(ctx context.Context, hosts []*child) *hostSet {
	ctx, cancel := context.WithCancel(ctx)
	s := &hostSet{hosts: hosts, cancel: cancel, done: make(chan struct{})}
	go func() {
		defer close(s.done)
		defer cancel()
		s.err = supervisor.RunAll(ctx, hosts, (*child).run)
	}()
	return s
}

// retire stops the hosts and deletes their program, which is a copy from install.
func (s *hostSet) retire() {
	s.cancel()
	<-s.done
	_ = os.RemoveAll(filepath.Dir(s.hosts[0].Command[0])) // else the next run does
}

// runHosts runs the hosts and their replacements until ctx is done or a host cannot start.
func (c *Cluster) runHosts(ctx context.Context) error {
	for running := startHosts(ctx, c.currentHosts()); ; {
		select {
		case <-running.done:
			return running.err
		case r := <-c.replace:
			next, err := c.replaceHosts(ctx, running, r.program)
			if err == nil {
				running = next
			}
			r.result <- err
		}
	}
}

func (c *Cluster) replaceHosts(ctx context.Context, old *hostSet, program string) (*hostSet, error) {
	program, err := c.install(program)
	if err != nil {
		return nil, err
	}
	slots := c.slots[:c.cfg.Hosts]
	if old.hosts[0].Name == slots[0].name {
		slots = c.slots[c.cfg.Hosts:]
	}
	hosts := c.newHosts(slots, []string{program})
	for _, h := range hosts {
		h.log.appends = true
	}
	next := startHosts(ctx, hosts)
	if err := c.awaitJoin(ctx, next); err != nil {
		next.retire()
		return nil, err
	}
	c.mu.Lock()
	c.hosts, c.game = hosts, []string{program}
	c.mu.Unlock()
	if err := c.writeState(true); err != nil {
		c.out.Event("dev", "%v", err)
	}
	// Unlike a shutdown, this drain takes a host out of placement and does not let rooms postpone their migration.
	order := api.DrainOrder{Deadline: migrateTimeout.Seconds(), Patience: time.Millisecond.Seconds()}
	var draining sync.WaitGroup
	for _, h := range old.hosts {
		draining.Go(func() {
			if h.startDrain(ctx, order) == nil { // fails if it is down, or the new build lacks one of its rooms' kinds
				_, _ = h.awaitDrain(ctx) // its shutdown handles the remaining rooms
			}
		})
	}
	draining.Wait()
	old.retire()
	return next, nil
}

// awaitJoin waits until new hosts are ready, and all running nodes know them.
func (c *Cluster) awaitJoin(ctx context.Context, next *hostSet) error {
	ctx, cancel := context.WithTimeout(ctx, hostStartTimeout)
	defer cancel()
	client, waiting := readinessClient(), errors.New("no response")
	for range migratePoll.Attempts(ctx) {
		select {
		case <-next.done:
			return errors.Join(next.err, ctx.Err())
		default:
		}
		for _, h := range next.hosts {
			if s := h.Status(); s.Starts > 0 && s.PID == 0 {
				return h.cannotStart()
			}
		}
		if i := slices.IndexFunc(next.hosts, func(h *child) bool { return !h.ready(ctx, client) }); i >= 0 {
			waiting = fmt.Errorf("%s is not ready; see %s", next.hosts[i].Name, next.hosts[i].log.path)
		} else if waiting = c.allKnow(ctx, next.hosts); waiting == nil {
			return nil
		}
	}
	return fmt.Errorf("the new hosts did not start within %s: %w", hostStartTimeout, waiting)
}

// allKnow returns an error if a node that responds does not know all the given hosts yet.
func (c *Cluster) allKnow(ctx context.Context, hosts []*child) error {
	for _, node := range c.children() {
		seen, err := admin.GetCluster.Call(ctx, node.admin(), api.ClusterRequest{Rooms: 1})
		if err != nil {
			continue // it is down or hung, and so migrates nothing
		}
		for _, h := range hosts {
			if !slices.ContainsFunc(seen.Hosts, func(n api.NodeReport) bool { return n.Name == h.Name }) {
				return fmt.Errorf("%s does not see %s", node.Name, h.Name)
			}
		}
	}
	return ctx.Err()
}

// installed is the directory in bin for the copies from install.
const installed = "running"

// install copies a program to a directory of its own, and returns the copy. Windows does not let the next build replace
// a running program, and a crashed host must restart with the last good build.
func (c *Cluster) install(program string) (string, error) {
	raw, err := os.ReadFile(program)
	if err != nil {
		return "", err
	}
	if err := os.MkdirAll(c.path("bin", installed), 0o700); err != nil {
		return "", err
	}
	dir, err := os.MkdirTemp(c.path("bin", installed), "")
	if err != nil {
		return "", err
	}
	program = filepath.Join(dir, process.Exe("roomd"))
	if err := os.WriteFile(program, raw, 0o700); err != nil {
		return "", errors.Join(err, os.RemoveAll(dir))
	}
	return program, nil
}
