//go:build linux

package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/limpet-games/limpet/client"
	"github.com/limpet-games/limpet/test/harness/check"
	"github.com/limpet-games/limpet/test/harness/cluster"
	"github.com/limpet-games/limpet/test/harness/load"
)

// drainRun measures the impact of deploys on players. It fails if anything is lost, or if a socket closes for another
// reason than its gateway's shutdown.
type drainRun struct {
	*runner
	rooms, members int
	rate           float64
	cluster        *cluster.Cluster
	fleet          *load.Fleet

	mu   sync.Mutex
	seen disruptions // in the current phase; guarded by mu
}

// disruptions counts what members notice.
type disruptions struct {
	drops, rewinds, gaps int
	resumes              []time.Time
}

func drainCommand(r *runner, f *flags) action {
	d := &drainRun{runner: r}
	f.intVar(&d.rooms, "rooms", 1000, 1, "number of rooms, which tick at 5 Hz")
	f.intVar(&d.members, "members", 5, 1, "members per room")
	f.Float64Var(&d.rate, "rate", 1, "inputs per second per member")
	var names []string
	for _, p := range phases {
		names = append(names, p.name)
	}
	only := f.only("phases", names)
	return func(ctx context.Context) (err error) {
		if d.cluster, err = r.startCluster(ctx, "e2e", cluster.Config{Hosts: 3, Gateways: 2}); err != nil {
			return err
		}
		if err := cluster.Yield(10); err != nil { // real clients have machines of their own
			return err
		}
		if d.fleet, err = r.join(ctx, d.cluster, load.Config{Kind: "ledger-slow", Rooms: d.rooms, PerRoom: d.members, OnEvent: d.event, Record: true}); err != nil {
			return err
		}
		stop := sendInputs(ctx, d.fleet, d.rate)
		for _, p := range phases {
			if !slices.Contains(only(), p.name) {
				continue
			}
			if err := d.runPhase(ctx, p); err != nil {
				return errors.Join(fmt.Errorf("%s: %w", p.name, err), stop())
			}
		}
		if err := stop(); err != nil {
			return err
		}
		return d.checkHistory(ctx)
	}
}

func (d *drainRun) runPhase(ctx context.Context, p phase) error {
	d.progress.line("phase %s", p.name)
	d.mu.Lock()
	d.seen = disruptions{}
	d.mu.Unlock()
	if err := cmp.Or(p.run(d, ctx), cluster.Sleep(ctx, 2*time.Second)); err != nil {
		return err
	}
	s := d.disruptions()
	d.progress.line("%s: %d sockets closed, %d rewinds, %d gaps", p.name, s.drops, s.rewinds, s.gaps)
	switch {
	case s.drops > 0 && !p.closes:
		return fmt.Errorf("%d sockets closed", s.drops)
	case s.drops > len(s.resumes):
		return fmt.Errorf("%d of %d connections have not resumed", s.drops-len(s.resumes), s.drops)
	case s.rewinds > 0 && !p.kills:
		return fmt.Errorf("%d members saw a rewind", s.rewinds)
	}
	return nil
}

func (d *drainRun) event(_ *load.Player, e client.Event) {
	d.mu.Lock()
	defer d.mu.Unlock()
	switch e.(type) {
	case *client.Dropped:
		d.seen.drops++
	case *client.Resumed:
		d.seen.resumes = append(d.seen.resumes, time.Now())
	case *client.Rewound:
		d.seen.rewinds++
	case *client.Gap:
		d.seen.gaps++
	}
}

func (d *drainRun) disruptions() disruptions {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.seen
}

// checkHistory compares all that the clients sent and received with the rooms' states.
func (d *drainRun) checkHistory(ctx context.Context) error {
	books, sent, err := checkInputs(ctx, d.fleet)
	if err != nil {
		return err
	}
	found := check.Check(d.fleet.History(books))
	for _, violation := range found[:min(len(found), 20)] {
		d.progress.line("%v", violation)
	}
	if len(found) > 0 {
		return fmt.Errorf("the history has %d violations of the guarantees", len(found))
	}
	d.add("inputs, each applied once and in order", float64(sent))
	return nil
}
