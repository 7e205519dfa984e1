//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/limpet-games/limpet/bench/system"
	"github.com/limpet-games/limpet/client"
	"github.com/limpet-games/limpet/test/harness/check"
	"github.com/limpet-games/limpet/test/harness/cluster"
	"github.com/limpet-games/limpet/test/harness/load"
	"github.com/limpet-games/limpet/wire"
)

// failoverRun measures how long members wait after a node fails.
type failoverRun struct {
	*runner
	fault, kind, store    string
	rooms, large, members int
	rate                  float64
	system                string // as for startClusterOf

	cluster *cluster.Cluster
	fleet   *load.Fleet
	began   time.Time // of the players' records
	watch   atomic.Pointer[recoveryWatch]
}

// suspendFor is how long -kill stop suspends a host.
const suspendFor = 10 * time.Second

func failoverCommand(r *runner, f *flags) action {
	m := &failoverRun{runner: r, system: "limpet"}
	m.kind, m.rooms, m.large, m.members, m.rate = "chat", 2000, 10_000, 1, 0.1
	if f.peek("kill", "") != "" {
		m.kind, m.rooms, m.large, m.members, m.rate = "ledger", 200, 0, 4, 1
	}
	f.choiceVar(&m.fault, "kill", "host", "what to kill; stop suspends a host for 10 s. If given, the defaults are 200 ticking rooms of 4", "host", "gateway", "stop")
	f.StringVar(&m.kind, "kind", m.kind, "room kind of the end-to-end tests; ledger ticks at 10 Hz, so two cores cannot run 10,000. state sends only in its ticks")
	f.storeVar(&m.store)
	f.intVar(&m.rooms, "rooms", m.rooms, 1, "number of rooms")
	f.intVar(&m.large, "large", m.large, 0, "rooms in a second run after each kill of a host, for the ratio; 0 skips it")
	f.require("large", "0 with -kill gateway", func() bool { return m.large == 0 || m.fault != "gateway" })
	f.intVar(&m.members, "members", m.members, 1, "members per room")
	f.Float64Var(&m.rate, "rate", m.rate, "inputs per second per member")
	f.StringVar(&r.profiles, "profiles", "", "write the surviving nodes' CPU profiles of the last kill to this directory")
	release := f.String("release", "", "version or commit to compare with, or release for the last one: each round also fails a host of that, and -large is ignored")
	f.require("release", "empty with -kill gateway", func() bool { return *release == "" || m.fault != "gateway" })
	return func(ctx context.Context) error {
		if *release != "" {
			return m.compare(ctx, *release)
		}
		if m.fault == "gateway" {
			return m.killGateways(ctx)
		}
		var all []time.Duration
		err := r.eachRound(func(int) error {
			waits, err := m.failHost(ctx, m.rooms)
			if all = append(all, waits...); err == nil && m.large > 0 {
				if _, err = m.failHost(ctx, m.large); err == nil {
					r.of(m.figure(m.large)).by(fmt.Sprint(m.rooms, " rooms"), percentile(waits, 99).Seconds())
				}
			}
			return err
		})
		if err != nil {
			return err
		}
		return r.addPercentiles(fmt.Sprint(m.rooms, " rooms, all rounds together"), all)
	}
}

// compare fails a host of the working tree and one of a release in each round. They take turns to be first.
func (m *failoverRun) compare(ctx context.Context, release string) error {
	name, commit, err := lookUpRelease(release)
	if err != nil {
		return err
	}
	systems := [2]string{"limpet", "limpet@" + commit}
	return m.eachRound(func(round int) error {
		var waits [2][]time.Duration
		for _, i := range []int{round % 2, 1 - round%2} {
			m.system = systems[i]
			if waits[i], err = m.failHost(ctx, m.rooms); err != nil {
				return fmt.Errorf("%s: %w", m.system, err)
			}
		}
		ours, theirs := waits[0], waits[1]
		m.of(m.figure(m.rooms)).by(name, percentile(theirs, 99).Seconds())
		m.add("p50 above "+name+", ms", 1000*(percentile(ours, 50)-percentile(theirs, 50)).Seconds())
		m.add("p99 above "+name+", ms", 1000*(percentile(ours, 99)-percentile(theirs, 99)).Seconds())
		return nil
	})
}

func (m *failoverRun) figure(rooms int) string {
	what := map[string]string{"host": "killed", "stop": "suspended"}[m.fault]
	return fmt.Sprintf("host %s with %d rooms: p99 until members hear from them, s", what, rooms)
}

// start starts a cluster and fills its rooms. If a host is to fail, all rooms are on the first one.
func (m *failoverRun) start(ctx context.Context, rooms int) (err error) {
	cfg := cluster.Config{Hosts: 3, Gateways: 2}
	if m.store == "sqlite" {
		if cfg.Data, err = os.MkdirTemp(m.dir, "data-"); err != nil {
			return err
		}
		cfg.NoRedis = true
	}
	kinds := "e2e"
	if m.kind == "state" {
		kinds = ""
	}
	if m.cluster, err = m.startClusterOf(ctx, m.system, kinds, cfg); err != nil {
		return err
	}
	var absent []*cluster.Process
	if m.fault != "gateway" {
		absent = m.cluster.Hosts[1:]
	}
	for _, h := range absent {
		h.Signal(syscall.SIGTERM)
	}
	m.began = time.Now()
	if m.fleet, err = m.join(ctx, m.cluster, load.Config{
		Kind: m.kind, Rooms: rooms, PerRoom: m.members, Insist: true, Record: m.fault == "stop", Began: m.began, OnEvent: m.event,
	}); err != nil {
		return err
	}
	if err := startAgain(ctx, absent...); err != nil {
		return err
	}
	return m.cluster.Met(ctx)
}

// killGateways kills the two gateways of one cluster in turn.
func (m *failoverRun) killGateways(ctx context.Context) (err error) {
	if err := m.start(ctx, m.rooms); err != nil {
		return err
	}
	stop := sendInputs(ctx, m.fleet, m.rate)
	defer func() { err = errors.Join(err, stop()) }()
	var all []time.Duration
	if err := m.eachRound(func(round int) error {
		victim := m.cluster.Gateways[round%2]
		if err := cluster.Sleep(ctx, 3*time.Second); err != nil {
			return err
		}
		waits, err := m.fail(ctx, victim, syscall.SIGKILL)
		if err != nil {
			return err
		}
		all = append(all, waits...)
		return startAgain(ctx, victim)
	}); err != nil {
		return err
	}
	return m.addPercentiles("gateway killed, until its clients resume, all rounds together", all)
}

// failHost kills or suspends a host that has all rooms of a new cluster, and returns the members' waits.
func (m *failoverRun) failHost(ctx context.Context, rooms int) (waits []time.Duration, err error) {
	defer m.stopClusters()
	if err := m.start(ctx, rooms); err != nil {
		return nil, err
	}
	var profiling errgroup.Group
	stop := sendInputs(ctx, m.fleet, m.rate)
	defer func() { err = errors.Join(err, stop(), profiling.Wait()) }()
	if err := cluster.Sleep(ctx, 1500*time.Millisecond); err != nil { // every room saves its members
		return nil, err
	}
	c := m.cluster
	if m.profiles != "" {
		for _, p := range slices.Concat(c.Hosts[1:], c.Gateways) {
			node := system.Measure(p.Name, p)
			file := filepath.Join(m.profiles, p.Name+".pprof")
			profiling.Go(func() error { return node.Profile(time.Duration(1+rooms/3000)*time.Second, file) })
		}
		time.Sleep(50 * time.Millisecond)
	}
	groups := [][]*cluster.Process{c.Hosts[1:], c.Gateways}
	if m.store == "redis" {
		groups = append(groups, []*cluster.Process{c.Redis})
	}
	used, sig := measureCPU(groups...), syscall.SIGKILL
	if m.fault == "stop" {
		sig = syscall.SIGSTOP
	}
	host := m.fleet.Players[0].Room.Status().Host
	waits, err = m.fail(ctx, c.Hosts[0], sig)
	cpu, errCPU := used()
	if err := errors.Join(err, errCPU); err != nil {
		return nil, err
	}
	if m.system != "limpet" { // compare reports it
		return waits, nil
	}
	m.add(m.figure(rooms), percentile(waits, 99).Seconds())
	m.add(fmt.Sprintf("- %d rooms: p50, s", rooms), percentile(waits, 50).Seconds())
	m.add(fmt.Sprintf("- %d rooms: the first member, s", rooms), percentile(waits, 0).Seconds())
	for i, of := range []string{"hosts", "gateways", "Redis"}[:len(groups)] {
		m.add(fmt.Sprintf("- %d rooms: CPU of %s per room, us", rooms, of), float64(cpu[i].Microseconds())/float64(rooms))
	}
	m.add(fmt.Sprintf("- %d rooms: closed sockets", rooms), float64(m.watch.Load().dropped.Load()))
	if m.fault == "stop" {
		err = m.resumeHost(ctx, host)
	}
	return waits, err
}

// resumeHost resumes the suspended host, and verifies that no member accepts output from the rooms that it has lost.
func (m *failoverRun) resumeHost(ctx context.Context, id string) error {
	if err := cluster.Sleep(ctx, time.Until(m.watch.Load().failed.Add(suspendFor))); err != nil {
		return err
	}
	wake := check.Wake{Host: id, At: time.Since(m.began)}
	m.cluster.Hosts[0].Signal(syscall.SIGCONT)
	if err := cluster.Sleep(ctx, 2*time.Second); err != nil {
		return err
	}
	if stale := check.Woken(m.fleet.History(nil), wake); len(stale) > 0 {
		return fmt.Errorf("%d members accepted output from the resumed host, for example: %v", len(stale), stale[0])
	}
	return nil
}

// recoveryWatch records when each member that a fault affects has recovered.
type recoveryWatch struct {
	failed  time.Time
	dropped atomic.Int64  // sockets
	done    chan struct{} // closed when waiting is empty

	mu      sync.Mutex
	waiting map[*load.Player]wire.Epoch // with the epoch before the fault; guarded by mu, as is waits
	waits   []time.Duration
}

// fail sends a signal to a node, and returns how long each of its members took to recover.
func (m *failoverRun) fail(ctx context.Context, victim *cluster.Process, sig syscall.Signal) ([]time.Duration, error) {
	w := &recoveryWatch{done: make(chan struct{}), waiting: map[*load.Player]wire.Epoch{}}
	for _, p := range m.fleet.Players {
		if gateway, _, _ := strings.Cut(p.Client.Stats().Gateway, "#"); m.fault != "gateway" || gateway == victim.Name {
			w.waiting[p] = p.Room.Status().Epoch
		}
	}
	if len(w.waiting) == 0 {
		return nil, nil
	}
	w.failed = time.Now()
	m.watch.Store(w)
	victim.Signal(sig)
	select {
	case <-w.done:
		return w.waits, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	case <-time.After(30 * time.Second):
		w.mu.Lock()
		defer w.mu.Unlock()
		return nil, fmt.Errorf("%d members have not recovered 30 s after the failure of %s", len(w.waiting), victim.Name)
	}
}

// event notes a member's first output from its room's next instance, or its resume after a gateway's failure.
func (m *failoverRun) event(p *load.Player, e client.Event) {
	w := m.watch.Load()
	if w == nil {
		return
	}
	var epoch wire.Epoch
	var resumed bool
	switch e := e.(type) {
	case *client.Message:
		epoch = e.Epoch
	case *client.Shared:
		epoch = e.Epoch
	case *client.Resumed:
		resumed = m.fault == "gateway"
	case *client.Dropped:
		w.dropped.Add(1)
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if before, ok := w.waiting[p]; ok && (resumed || m.fault != "gateway" && epoch > before) {
		w.waits = append(w.waits, time.Since(w.failed))
		if delete(w.waiting, p); len(w.waiting) == 0 {
			close(w.done)
		}
	}
}
