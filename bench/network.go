//go:build linux

package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"time"

	"github.com/limpet-games/limpet/bench/network"
	"github.com/limpet-games/limpet/test/harness/netns"
	"github.com/limpet-games/limpet/test/harness/relay"
)

// builtSystems is the variable that passes the systems into the network namespace, where nothing can be downloaded.
const builtSystems = "BENCH_SYSTEMS"

// lastRelease names a system.
const lastRelease = "release"

func networkCommand(r *runner, f *flags) action {
	var cfg network.Config
	only := f.only("experiments", network.Names())
	systems := f.String("systems", "limpet,release,colyseus",
		"comma-separated systems: limpet (the working tree), release (the last one), a version, a commit or colyseus")
	f.require("systems", "names between commas", func() bool { return !slices.Contains(strings.Split(*systems, ","), "") })
	f.DurationVar(&cfg.RTT, "rtt", 200*time.Millisecond, "round trip of the players' paths")
	f.require("rtt", "1ms to 2s", func() bool { return cfg.RTT >= time.Millisecond && cfg.RTT <= 2*time.Second })
	f.rangeVar(&cfg.Players, "players", 5, 1, 20, "players of each experiment and system; loss has six times as many")
	f.DurationVar(&cfg.LossFor, "loss-for", 2*time.Minute, "duration of the experiment loss")
	f.require("loss-for", "at least 1s", func() bool { return cfg.LossFor >= time.Second })
	serveFlags := f.String("serve", "", "further flags of Limpet's serve command, separated by spaces")
	f.StringVar(&cfg.Dir, "keep", "", "keep the servers' logs and data in this directory")
	return func(ctx context.Context) error {
		if !netns.Entered() {
			return r.buildAndEnter(ctx, strings.Split(*systems, ","))
		}
		cfg.Only, cfg.ServeFlags, cfg.Progress = only(), strings.Fields(*serveFlags), r.progress.line
		return r.measureNetwork(ctx, cfg)
	}
}

// buildWithClients builds a game for systems, as -systems names them.
func (r *runner) buildWithClients(ctx context.Context, gamePackage string, names ...string) (all []network.System, err error) {
	releases, err := os.ReadFile("test/releases.txt")
	if err != nil {
		return nil, fmt.Errorf("run this in the repository's root: %w", err)
	}
	for _, version := range names {
		name, what := findRelease(string(releases), version)
		r.progress.line("building %s", name)
		s, err := network.Build(ctx, r.programs, what, gamePackage)
		if err != nil {
			return nil, fmt.Errorf("build %s: %w", name, err)
		}
		s.Name = name
		all = append(all, s)
	}
	return all, nil
}

// buildAndEnter builds the systems, and runs this program again in a network namespace.
func (r *runner) buildAndEnter(ctx context.Context, names []string) error {
	r.json = "" // the second program writes it
	systems, err := r.buildWithClients(ctx, network.GamePackage, names...)
	if err != nil {
		return err
	}
	encoded, err := json.Marshal(systems)
	if err != nil {
		return err
	}
	if err := os.Setenv(builtSystems, string(encoded)); err != nil {
		return err
	}
	status, _, err := netns.Enter()
	if err == nil && status != 0 {
		return errors.New("the measurement has failed")
	}
	return err
}

// measureNetwork runs in the namespace.
func (r *runner) measureNetwork(ctx context.Context, cfg network.Config) (err error) {
	if _, _, err := netns.Enter(); err != nil {
		return fmt.Errorf("set up loopback (is iproute2 installed?): %w", err)
	}
	if err := json.Unmarshal([]byte(os.Getenv(builtSystems)), &cfg.Systems); err != nil {
		return fmt.Errorf("%s: %w", builtSystems, err)
	}
	if cfg.Dir, err = filepath.Abs(cmp.Or(cfg.Dir, r.dir)); err != nil {
		return err
	}
	if err := os.MkdirAll(cfg.Dir, 0o755); err != nil {
		return err
	}
	began := time.Now()
	usedBefore, err := used()
	if err != nil {
		return err
	}
	if cfg.Relay, err = relay.Start(); err != nil {
		return err
	}
	b := network.New(cfg)
	err = r.eachRound(func(int) error { return b.Round(ctx) })
	if figures := b.Figures(); len(figures) > 0 {
		r.report["figures"] = figures
		_, errPrint := fmt.Fprintf(r.out, "\nHTTPS, round trip %v: the median player (and the worst), or for rates the mean\n", cfg.RTT)
		networkGrid(cfg.Systems, figures).write(r.out)
		err = errors.Join(err, errPrint, r.reportLoad(usedBefore, began))
	}
	return errors.Join(err, cfg.Relay.Close())
}

// reportLoad prints how busy the machine has been. A wait for a CPU would count as the network's time.
func (r *runner) reportLoad(before usedCPU, began time.Time) error {
	const mostLoad = 60 // percent
	now, err := used()
	if err != nil {
		return err
	}
	load := 100 * now.since(before).Seconds() / time.Since(began).Seconds() / float64(runtime.NumCPU())
	r.report["machine_cpu_percent"] = load
	text := fmt.Sprintf("all programs together used %.0f%% of the CPUs", load)
	if load > mostLoad {
		text = "THE MACHINE WAS NOT QUIET: " + text
	}
	_, err = fmt.Fprintln(r.out, text)
	return err
}
