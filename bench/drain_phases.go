//go:build linux

package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"syscall"
	"time"

	"github.com/limpet-games/limpet/bench/system"
	"github.com/limpet-games/limpet/test/harness/cluster"
)

// phase is an operation or a fault.
type phase struct {
	name          string
	closes, kills bool // sockets may close; rooms may rewind
	run           func(*drainRun, context.Context) error
}

var phases = []phase{
	{name: "drain", run: (*drainRun).drainHost},
	{name: "cancel", run: (*drainRun).cancelHalfway},
	{name: "restart", run: (*drainRun).handOverHosts},
	{name: "hosts", run: (*drainRun).replaceHosts},
	{name: "gateways", closes: true, run: (*drainRun).replaceGateways},
	{name: "kill-source", kills: true, run: func(d *drainRun, ctx context.Context) error { return d.killInDrain(ctx, d.cluster.Hosts[0]) }},
	{name: "kill-target", kills: true, run: func(d *drainRun, ctx context.Context) error { return d.killInDrain(ctx, d.cluster.Hosts[1]) }},
}

// via returns the node that receives the operator's requests.
func (d *drainRun) via() *cluster.Process { return d.cluster.Gateways[0] }

func (d *drainRun) drain(ctx context.Context, host string) (cluster.DrainStatus, error) {
	s, err := cluster.Drain(ctx, d.via(), host, map[string]any{"at_once": 8, "rate": 1000})
	if err == nil && s.State != "drained" {
		err = fmt.Errorf("drain %s: %+v", host, s)
	}
	return s, err
}

// drainSlowly starts a drain that would take about four seconds, and waits for part of that.
func (d *drainRun) drainSlowly(ctx context.Context, host string, wait time.Duration) error {
	return cmp.Or(d.via().Admin(ctx, "/v1/drain", map[string]any{"host": host, "rate": float64(d.rooms) / 12}, nil), cluster.Sleep(ctx, wait))
}

func (d *drainRun) cancelDrain(ctx context.Context, host string, status any) error {
	return d.via().Admin(ctx, "/v1/drain/cancel", map[string]any{"host": host}, status)
}

// drainHost moves all rooms to one host, and measures its drain.
func (d *drainRun) drainHost(ctx context.Context) error {
	for _, host := range []string{"host-2", "host-3"} {
		if _, err := d.drain(ctx, host); err != nil {
			return err
		}
	}
	// Gossip needs some time to report that the two accept rooms again.
	if err := cmp.Or(d.cancelDrain(ctx, "host-2", nil), d.cancelDrain(ctx, "host-3", nil), cluster.Sleep(ctx, 3*time.Second)); err != nil {
		return err
	}
	s, err := d.drain(ctx, "host-1")
	metrics, errMetrics := system.Scrape(d.cluster.Hosts[0].Ops("/metrics"))
	if err := errors.Join(err, errMetrics); err != nil {
		return err
	}
	d.add(fmt.Sprintf("drain of %d rooms, s", s.Moved), s.Elapsed)
	d.add("- failed migrations", float64(s.Failures))
	d.add("pause per room: p50, ms", s.Pause.P50)
	d.add("pause per room: p99, ms", s.Pause.P99)
	d.add("pause per room: maximum, ms", s.Pause.Max)
	for _, step := range []string{"pack", "send", "hand_off", "begin"} {
		series := func(suffix string) float64 {
			return metrics[fmt.Sprintf("limpet_host_move_step_seconds_%s{step=%q}", suffix, step)]
		}
		d.add("- mean of the step "+step+", ms", 1000*series("sum")/max(series("count"), 1))
	}
	return d.cancelDrain(ctx, "host-1", nil)
}

func (d *drainRun) cancelHalfway(ctx context.Context) error {
	var s cluster.DrainStatus
	if err := cmp.Or(d.drainSlowly(ctx, "host-2", 2*time.Second), d.cancelDrain(ctx, "host-2", &s)); err != nil {
		return err
	}
	if s.State != "cancelled" || s.Moved == 0 || s.Left == 0 {
		return fmt.Errorf("want a drain that was canceled halfway, got %+v", s)
	}
	return nil
}

func (d *drainRun) handOverHosts(ctx context.Context) error {
	for _, h := range d.cluster.Hosts {
		s, err := handOver(ctx, d.via(), h)
		if err := cmp.Or(err, cluster.Sleep(ctx, time.Second)); err != nil {
			return err
		}
		d.add(fmt.Sprintf("handover of %s with %d rooms, s", h.Name, s.Last.Rooms), s.Last.TotalMS/1000)
		d.add("- rooms of "+h.Name+" restored from the store", float64(s.Last.Stored))
	}
	return nil
}

// rejoin starts a node that has exited, and gives the others time to notice.
func rejoin(ctx context.Context, p *cluster.Process) error {
	return cmp.Or(startAgain(ctx, p), cluster.Sleep(ctx, 2*time.Second))
}

// replaceHosts shuts each host down, and starts it again.
func (d *drainRun) replaceHosts(ctx context.Context) error {
	for _, h := range d.cluster.Hosts {
		began := time.Now()
		h.Signal(syscall.SIGTERM)
		d.add(fmt.Sprintf("shutdown of %s with exit status %d, s", h.Name, h.Status()), time.Since(began).Seconds())
		if err := rejoin(ctx, h); err != nil {
			return err
		}
	}
	return nil
}

// replaceGateways shuts each gateway down, and starts it again when its clients have resumed on the other.
func (d *drainRun) replaceGateways(ctx context.Context) error {
	for _, g := range d.cluster.Gateways {
		dials, before, began := d.dials(), d.disruptions(), time.Now()
		g.Signal(syscall.SIGTERM)
		var s disruptions
		if err := poll(ctx, 20*time.Millisecond, func() (bool, error) { s = d.disruptions(); return len(s.resumes) >= s.drops, nil }); err != nil {
			return fmt.Errorf("%d of %d connections have not resumed: %w", s.drops-len(s.resumes), s.drops, err)
		}
		var waits []time.Duration
		for _, at := range s.resumes[len(before.resumes):] {
			waits = append(waits, at.Sub(began))
		}
		if err := d.addPercentiles(fmt.Sprintf("shutdown of %s, until its %d clients resume", g.Name, len(waits)), waits); err != nil {
			return err
		}
		d.add("- attempts per client of "+g.Name, float64(d.dials()-dials)/float64(len(waits)))
		if err := rejoin(ctx, g); err != nil {
			return err
		}
	}
	return nil
}

func (d *drainRun) dials() (n int64) {
	for _, p := range d.fleet.Players {
		n += p.Dials()
	}
	return n
}

// killInDrain kills a host during the drain of the first.
func (d *drainRun) killInDrain(ctx context.Context, victim *cluster.Process) error {
	if err := d.drainSlowly(ctx, "host-1", time.Second); err != nil {
		return err
	}
	victim.Signal(syscall.SIGKILL)
	if err := cmp.Or(cluster.Sleep(ctx, 4*time.Second), rejoin(ctx, victim)); err != nil || victim.Name == "host-1" {
		return err
	}
	if _, err := cluster.AwaitDrain(ctx, d.via(), "host-1"); err != nil {
		return err
	}
	return d.cancelDrain(ctx, "host-1", nil)
}
