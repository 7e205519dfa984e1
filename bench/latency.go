//go:build linux

package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/limpet-games/limpet/client"
	"github.com/limpet-games/limpet/test/harness/cluster"
	"github.com/limpet-games/limpet/test/harness/load"
	"github.com/limpet-games/limpet/test/kinds/ledger"
	"github.com/limpet-games/limpet/test/kinds/pace"
)

// samples collects durations from the players' goroutines.
type samples struct {
	mu      sync.Mutex
	sent    map[*load.Player][]time.Time // inputs that await their echo; guarded by mu, as is the rest
	took    []time.Duration
	reports int
}

// alternate measures a kind and its baseline in turn, and adds the percentiles of each over all rounds.
func (r *runner) alternate(name, baseline string, measure func(round int, isBaseline bool) ([]time.Duration, error)) error {
	var own, base []time.Duration
	if err := r.eachRound(func(round int) error {
		b, err := measure(round, true)
		if err != nil {
			return err
		}
		o, err := measure(round, false)
		own, base = append(own, o...), append(base, b...)
		return err
	}); err != nil {
		return err
	}
	if len(own) == 0 || len(base) == 0 {
		return errors.New("no samples: try a longer -duration")
	}
	for _, p := range []int{50, 99, 100} {
		r.add(fmt.Sprintf("%s: p%d, ms", name, p), ms(percentile(own, p))).by(baseline, ms(percentile(base, p)))
		r.add(fmt.Sprintf("- added to p%d, ms", p), ms(percentile(own, p)-percentile(base, p)))
	}
	return nil
}

// latencyCommand alternates the same inputs between journaled and checkpointed rooms of one cluster.
func latencyCommand(r *runner, f *flags) action {
	var rate, rooms int
	f.intVar(&rate, "rate", 1000, 1, "inputs per second")
	f.intVar(&rooms, "rooms", 100, 1, "rooms of each kind, with one member each")
	duration := f.Duration("duration", 4*time.Second, "duration of each measurement")
	return func(ctx context.Context) error {
		c, err := r.startCluster(ctx, "e2e", cluster.Config{Hosts: 3, Gateways: 1})
		if err != nil {
			return err
		}
		s, fleets := &samples{sent: map[*load.Player][]time.Time{}}, map[bool]*load.Fleet{}
		for isBaseline, kind := range map[bool]string{true: "ledger", false: "ledger-journal"} {
			if fleets[isBaseline], err = r.join(ctx, c, load.Config{Kind: kind, Rooms: rooms, PerRoom: 1, OnEvent: s.echo}); err != nil {
				return err
			}
		}
		return r.alternate("round trip with a journal", "checkpoints", func(_ int, isBaseline bool) ([]time.Duration, error) {
			err := s.send(ctx, fleets[isBaseline], rate, *duration)
			return s.take(), err
		})
	}
}

// send sends inputs evenly, and waits until all are durable.
func (s *samples) send(ctx context.Context, f *load.Fleet, rate int, duration time.Duration) error {
	every := time.NewTicker(time.Millisecond)
	defer every.Stop()
	for sent, start := 0, time.Now(); time.Since(start) < duration && ctx.Err() == nil; {
		<-every.C
		for want := int(time.Since(start).Seconds() * float64(rate)); sent < want; sent++ {
			p := f.Players[sent%len(f.Players)]
			s.mu.Lock()
			s.sent[p] = append(s.sent[p], time.Now())
			s.mu.Unlock()
			if _, err := p.Send(); err != nil {
				return err
			}
		}
	}
	return cmp.Or(ctx.Err(), f.Settle(ctx))
}

// echo records the round trip of an input.
func (s *samples) echo(p *load.Player, e client.Event) {
	m, ok := e.(*client.Message)
	var note ledger.Note
	if !ok || json.Unmarshal(m.Payload, &note) != nil || note.N == 0 {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if at := s.sent[p]; len(at) > 0 { // its room has no other player
		s.took, s.sent[p] = append(s.took, time.Since(at[0])), at[1:]
	}
}

func (s *samples) take() (took []time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	took, s.took = s.took, nil
	return took
}

// ticksCommand alternates between rooms with a checkpoint every second and rooms with none, on one host.
func ticksCommand(r *runner, f *flags) action {
	var rooms int
	f.intVar(&rooms, "rooms", 200, 1, "number of rooms")
	duration := f.Duration("duration", 4*time.Second, "duration of each measurement")
	return func(ctx context.Context) error {
		c, err := r.startCluster(ctx, "e2e", cluster.Config{Hosts: 1, Gateways: 1})
		if err != nil {
			return err
		}
		return r.alternate("tick lag with checkpoints", "none", func(round int, isBaseline bool) ([]time.Duration, error) {
			kind := map[bool]string{true: "pace-none", false: "pace"}[isBaseline]
			return tickLag(ctx, load.Config{URLs: c.URLs(), Kind: kind, Prefix: fmt.Sprintf("t%d-", round), Rooms: rooms, PerRoom: 1}, *duration)
		})
	}
}

// tickLag creates rooms, and returns how late their ticks were by the rooms' own reports.
func tickLag(ctx context.Context, cfg load.Config, duration time.Duration) ([]time.Duration, error) {
	var s samples
	cfg.OnEvent = func(_ *load.Player, e client.Event) {
		var report pace.Report
		if m, ok := e.(*client.Message); ok && json.Unmarshal(m.Payload, &report) == nil && report.Late != nil {
			s.mu.Lock()
			defer s.mu.Unlock()
			s.took, s.reports = append(s.took, report.Late...), s.reports+1
		}
	}
	f, err := load.Join(ctx, cfg)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	for i, input := range []string{pace.Begin, pace.End} {
		if err := cluster.Sleep(ctx, []time.Duration{time.Second, duration}[i]); err != nil {
			return nil, err
		}
		for _, p := range f.Players {
			if _, err := p.Room.Send([]byte(input)); err != nil {
				return nil, err
			}
		}
	}
	err = poll(ctx, 10*time.Millisecond, func() (bool, error) {
		s.mu.Lock()
		defer s.mu.Unlock()
		return s.reports == len(f.Players), nil
	})
	return s.take(), err
}
