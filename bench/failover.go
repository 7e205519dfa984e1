//go:build linux

package main

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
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
	"github.com/limpet-games/limpet/test/harness/cluster"
	"github.com/limpet-games/limpet/test/harness/load"
	"github.com/limpet-games/limpet/wire"
)

// failoverRun measures how the failover of a host grows with its rooms.
type failoverRun struct {
	options
	kind    string
	members int
	rate    float64
}

// measureFailover is the command "bench failover".
func measureFailover(args []string) error {
	var m failoverRun
	f := flag.NewFlagSet("bench failover", flag.ContinueOnError)
	f.IntVar(&m.rounds, "rounds", 3, "rounds")
	f.StringVar(&m.json, "json", "", "write results to this file")
	f.StringVar(&m.profiles, "profiles", "", "write the surviving nodes' CPU profiles of the last kill to this directory")
	f.StringVar(&m.kind, "kind", "chat", "room kind of test/programs/roomd; ledger ticks at 10 Hz, so two cores cannot run 10,000")
	f.IntVar(&m.members, "members", 1, "members per room")
	f.Float64Var(&m.rate, "rate", 0.1, "inputs per second per member")
	small := f.Int("rooms", 2000, "rooms on the killed host")
	large := f.Int("large", 10_000, "rooms in a second run, for the ratio; 0 skips it")
	if err := errors.Join(f.Parse(args), m.prepare()); err != nil {
		return err
	}
	if m.rounds < 1 || m.members < 1 || *small < 1 || *large < 0 {
		return fmt.Errorf("want at least one round, room and member (%w)", errUsage)
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	var all figures
	err := withPrograms(ctx, 3, 2, func(cfg cluster.Config) error {
		for round := range m.rounds {
			fmt.Fprintf(os.Stderr, "round %d of %d\n", round+1, m.rounds)
			p99, err := m.round(ctx, cfg, *small, 0.5, &all)
			if err != nil {
				return err
			}
			if *large > 0 {
				if _, err := m.round(ctx, cfg, *large, 0.5*float64(*large)/float64(*small), &all); err != nil {
					return err
				}
				all.of(failoverFigure(*large)).by(fmt.Sprintf("%d rooms", *small), float64(*large)/float64(*small), p99)
			}
		}
		return nil
	})
	all.write(os.Stdout)
	return errors.Join(err, writeJSON(m.options, map[string]any{"figures": all}))
}

func failoverFigure(rooms int) string {
	return fmt.Sprintf("host killed with %d rooms: p99 until members hear from them, s", rooms)
}

// round kills a host that has all rooms of a new cluster, and returns the p99 of the members' waits in seconds.
func (m *failoverRun) round(ctx context.Context, cfg cluster.Config, rooms int, aim float64, all *figures) (p99 float64, err error) {
	c, err := startCluster(ctx, cfg)
	if err != nil {
		return 0, err
	}
	w := &killWatch{waits: make([]time.Duration, rooms*m.members), done: make(chan struct{})}
	var fleet *load.Fleet
	defer func() { err = errors.Join(err, stopCluster(c, fleet)) }()
	victim, others := c.Hosts[0], c.Hosts[1:]
	for _, h := range others {
		h.Signal(syscall.SIGTERM)
	}
	if fleet, err = load.Join(ctx, load.Config{URLs: c.URLs(), Kind: m.kind, Rooms: rooms, PerRoom: m.members, Insist: true,
		OnEvent: w.event}); err != nil {
		return 0, err
	}
	for _, h := range others {
		if err := h.Start(); err != nil {
			return 0, err
		}
		if err := h.Ready(ctx); err != nil {
			return 0, err
		}
	}
	if err := c.Met(ctx); err != nil {
		return 0, err
	}
	playing, stop := context.WithCancel(ctx)
	var background errgroup.Group
	defer func() { stop(); err = errors.Join(err, background.Wait()) }()
	background.Go(func() error { return fleet.Play(playing, m.rate) })
	if err := cluster.Sleep(ctx, 1500*time.Millisecond); err != nil { // every room saves its members
		return 0, err
	}
	if m.profiles != "" {
		for _, p := range slices.Concat(others, c.Gateways) {
			node := system.Process{Name: p.Name, Ops: strings.TrimPrefix(p.Ops(""), "http://")}
			file := filepath.Join(m.profiles, p.Name+".pprof")
			background.Go(func() error { return node.Profile(time.Duration(1+rooms/3000)*time.Second, file) })
		}
		if err := cluster.Sleep(ctx, 50*time.Millisecond); err != nil {
			return 0, err
		}
	}
	used, err := measureCPU(others, c.Gateways, []*cluster.Process{c.Redis})
	if err != nil {
		return 0, err
	}
	w.begin(fleet)
	victim.Signal(syscall.SIGKILL)
	select {
	case <-w.done:
	case <-time.After(30 * time.Second):
		return 0, fmt.Errorf("%d members have not heard from their rooms after 30 s", w.left.Load())
	case <-ctx.Done():
		return 0, ctx.Err()
	}
	cpu, err := used()
	if err != nil {
		return 0, err
	}
	w.mu.Lock()
	waits := slices.Sorted(slices.Values(w.waits))
	w.mu.Unlock()
	p99 = waits[(len(waits)-1)*99/100].Seconds()
	all.add(failoverFigure(rooms), aim, p99)
	all.add(fmt.Sprintf("- %d rooms: p50, s", rooms), none, waits[len(waits)/2].Seconds())
	all.add(fmt.Sprintf("- %d rooms: the first member, s", rooms), none, waits[0].Seconds())
	for i, of := range []string{"hosts", "gateways", "Redis"} {
		all.add(fmt.Sprintf("- %d rooms: CPU of %s per room, us", rooms, of), none, float64(cpu[i].Microseconds())/float64(rooms))
	}
	return p99, nil
}

// killWatch records when each member first hears from its room's next instance.
type killWatch struct {
	done chan struct{} // closed when all have
	left atomic.Int64

	mu     sync.Mutex
	killed time.Time       // guarded by mu, as is the rest
	epochs []wire.Epoch    // before the kill, by seat
	waits  []time.Duration // by seat; 0 until the member has heard
}

func (w *killWatch) begin(fleet *load.Fleet) {
	epochs := make([]wire.Epoch, len(fleet.Players))
	for i, p := range fleet.Players {
		epochs[i] = p.Room.Status().Epoch
	}
	w.left.Store(int64(len(epochs)))
	w.mu.Lock()
	defer w.mu.Unlock()
	w.killed, w.epochs = time.Now(), epochs
}

func (w *killWatch) event(p *load.Player, e client.Event) {
	var epoch wire.Epoch
	switch e := e.(type) {
	case *client.Message:
		epoch = e.Epoch
	case *client.Shared:
		epoch = e.Epoch
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if seat := p.Number(); w.epochs != nil && epoch > w.epochs[seat] && w.waits[seat] == 0 {
		w.waits[seat] = cmp.Or(time.Since(w.killed), 1)
		if w.left.Add(-1) == 0 {
			close(w.done)
		}
	}
}
