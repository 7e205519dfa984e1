//go:build linux

// Package network measures what players feel on bad network paths. Each system's JavaScript client plays against its server
// through [relay.Relay]. See docs/design/benchmarks.md.
package network

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/limpet-games/limpet/test/harness/relay"
)

// Config says what to measure.
type Config struct {
	Relay      *relay.Relay
	Dir        string // for data and logs
	Systems    []System
	Only       []string // some of Names
	RTT        time.Duration
	Players    int           // of each experiment
	LossFor    time.Duration // the duration of the experiments with packet loss
	ServeFlags []string      // further flags of Limpet's serve command
	Progress   func(format string, args ...any)
}

// Figure is one measured quantity.
type Figure struct {
	Name    string               `json:"name"`
	Floor   float64              `json:"floor,omitempty"` // what the path itself takes, as calculated
	Limit   float64              `json:"limit,omitempty"` // the sample of a player who has waited in vain
	IsRate  bool                 `json:"rate,omitempty"`  // of rare events, so only the samples' mean is meaningful
	Samples map[string][]float64 `json:"samples"`         // by system, one for each player
}

// Benchmark collects figures over one or more rounds.
type Benchmark struct {
	cfg    Config
	stages [][]experiment
	mu     sync.Mutex // guards the figures' samples during a round
}

// New returns a benchmark without samples.
func New(cfg Config) *Benchmark {
	b := &Benchmark{cfg: cfg}
	for _, stage := range stages(cfg.RTT) {
		stage = slices.DeleteFunc(stage, func(e experiment) bool { return !slices.Contains(cfg.Only, e.name) })
		if len(stage) > 0 {
			b.stages = append(b.stages, stage)
		}
	}
	return b
}

// Names lists the experiments.
func Names() []string { return names(slices.Concat(stages(0)...)) }

func names(experiments []experiment) (all []string) {
	for _, e := range experiments {
		all = append(all, e.name)
	}
	return slices.Compact(all)
}

// Figures returns the figures that have samples.
func (b *Benchmark) Figures() (all []Figure) {
	for _, e := range slices.Concat(b.stages...) {
		all = append(all, e.figures...)
	}
	return slices.DeleteFunc(all, func(f Figure) bool { return f.Samples == nil })
}

// Round runs every experiment once. A stage that fails does not keep the others from running.
func (b *Benchmark) Round(ctx context.Context) (err error) {
	for _, stage := range b.stages {
		b.cfg.Progress("measuring %v", names(stage))
		err = errors.Join(err, b.runStage(ctx, stage))
		if ctx.Err() != nil {
			break
		}
	}
	return err
}

// runStage runs experiments on new servers of all systems, all at the same time.
func (b *Benchmark) runStage(ctx context.Context, stage []experiment) (err error) {
	// No stage needs this long, but a client may try to join for ever.
	ctx, cancel := context.WithTimeout(ctx, b.cfg.LossFor+5*time.Minute)
	defer cancel()
	var servers []*server
	for _, s := range b.cfg.Systems {
		if s.Client != Colyseus || !stage[0].restarts {
			servers = append(servers, &server{System: s})
		}
	}
	defer func() { err = errors.Join(err, onAll(servers, (*server).stop)) }()
	if err := onAll(servers, func(s *server) error { return s.start(ctx, b.cfg.Dir, b.cfg.ServeFlags) }); err != nil {
		return err
	}
	var trials []*trial
	for _, s := range servers {
		more, err := b.prepareTrials(ctx, s, stage)
		if err != nil {
			return fmt.Errorf("%s: %w", s.Name, err)
		}
		trials = append(trials, more...)
	}
	running, ctx := errgroup.WithContext(ctx)
	for _, t := range trials {
		running.Go(func() error { return b.runTrial(ctx, stage[t.experiment], t) })
	}
	return running.Wait()
}

// prepareTrials also starts the processes that the trials need, which would disturb trials that have begun.
func (b *Benchmark) prepareTrials(ctx context.Context, s *server, stage []experiment) (trials []*trial, err error) {
	restart := newRestart(ctx, s, len(stage)*b.cfg.Players)
	for number, e := range stage {
		players := b.cfg.Players * max(1, e.crowd)
		for i := range players {
			t := &trial{
				Config: &b.cfg, server: s, players: s.players, restart: restart, rtt: cmp.Or(e.rtt, b.cfg.RTT),
				experiment: number, index: i, phase: (float64(i) + rand.Float64()) / float64(players),
			}
			if e.suspends {
				if t.players, err = s.addProcess(ctx, "turns"); err != nil {
					return nil, err
				}
			}
			trials = append(trials, t)
		}
	}
	return trials, nil
}

func onAll(servers []*server, do func(*server) error) error {
	var group errgroup.Group
	for _, s := range servers {
		group.Go(func() error {
			if err := do(s); err != nil {
				return fmt.Errorf("%s: %w", s.Name, err)
			}
			return nil
		})
	}
	return group.Wait()
}

func (b *Benchmark) runTrial(ctx context.Context, e experiment, t *trial) error {
	samples, err := e.run(ctx, t)
	if err != nil {
		return fmt.Errorf("%s on %s: %w", e.name, t.server.Name, err)
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	for i, sample := range samples {
		f := &e.figures[i]
		if f.Samples == nil {
			f.Samples = map[string][]float64{}
		}
		f.Samples[t.server.Name] = append(f.Samples[t.server.Name], sample)
	}
	return nil
}
