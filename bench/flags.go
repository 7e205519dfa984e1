//go:build linux

package main

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"github.com/limpet-games/limpet/bench/state"
	"github.com/limpet-games/limpet/bench/system"
)

// options are flags that are no part of a plan.
type options struct {
	json, profiles, systems, built string
	rounds                         int
	beside                         string // a scenario that compare plays too, with Limpet
	step, top                      int    // of a ladder
	repeats                        int    // of a disturbed run
}

// prepare sees that what a run writes can be written, before it is played.
func (o options) prepare() error {
	if o.json != "" {
		if err := os.MkdirAll(filepath.Dir(o.json), 0o755); err != nil {
			return fmt.Errorf("write results: %w", err)
		}
	}
	if o.profiles == "" {
		return nil
	}
	if err := os.MkdirAll(o.profiles, 0o755); err != nil {
		return fmt.Errorf("write profiles: %w", err)
	}
	return nil
}

// errUsage marks what the command line is to blame for.
var errUsage = errors.New("see bench -h")

func usage(w io.Writer) {
	fmt.Fprintf(w, "bench SCENARIO [flags], bench compare, ladder, capacity, room or memory [-scenario SCENARIO] [flags], or bench shared [flags]; "+
		"bench SCENARIO -h lists the flags\n\n")
	for _, name := range scenarioNames() {
		fmt.Fprintf(w, "  %-14s %s\n", name, scenarios[name].about)
	}
	fmt.Fprintf(w, "  %-14s interleaves Limpet with baselines and prints ratios\n", "compare")
	fmt.Fprintf(w, "  %-14s does the same with increasing load, and prints each system's maximum clients\n", "ladder")
	fmt.Fprintf(w, "  %-14s predicts a scenario's needs from a small run, by the formulas of docs/operations/scaling.md, and verifies them\n", "capacity")
	fmt.Fprintf(w, "  %-14s measures the host's cost per tick, with all clients in one room and with 10%% of them\n", "room")
	fmt.Fprintf(w, "  %-14s measures which part of the servers' CPU goes to accounting for the cost of rooms\n", "accounting")
	fmt.Fprintf(w, "  %-14s measures memory per member, from runs with all clients and with 10%% of them\n", "memory")
	fmt.Fprintf(w, "  %-14s measures every figure that has an aim, and prints one table (about 30 minutes; needs all that the others need)\n", "targets")
	fmt.Fprintf(w, "  %-14s compares a game of small rooms with the same on Colyseus, each with its JavaScript client (from npm, on Node)\n", "ordinary")
	fmt.Fprintf(w, "  %-14s compares state sync with @colyseus/schema (from npm, on Node) and with hand-written encoding\n", "shared")
	fmt.Fprintf(w, "  %-14s kills a host with thousands of rooms, and measures their recovery (needs Redis)\n", "failover")
	fmt.Fprintf(w, "  %-14s measures one more ban with many bans and rooms, and with few (needs Redis)\n", "bans")
	fmt.Fprintf(w, "  %-14s measures a tick of a room with many shared rows, of which one changes, with and without marks (needs Redis)\n", "rows")
	fmt.Fprintf(w, "  %-14s compares messages between rooms with inputs, and with tasks that call the backend API (needs Redis)\n", "messages")
	fmt.Fprintf(w, "  %-14s measures how many shots at a moving target hit, with and without lag compensation (needs Node)\n", "shots")
	fmt.Fprintf(w, "  %-14s measures the memory and lateness of alarms in unloaded rooms (needs Redis)\n", "alarms")
	fmt.Fprintf(w, "  %-14s measures one pass of the matchmaking queue\n", "matchmaking")
}

// scenarioFlag looks ahead: the scenario decides the other flags' defaults.
func scenarioFlag(args []string, otherwise string) string {
	for i, a := range args {
		a = strings.TrimLeft(a, "-")
		if v, ok := strings.CutPrefix(a, "scenario="); ok {
			return v
		}
		if a == "scenario" && i+1 < len(args) {
			return args[i+1]
		}
	}
	return otherwise
}

// parse reads the flags of a scenario. Help goes to w, and is flag.ErrHelp.
func parse(args []string, p *plan, w io.Writer) (options, error) {
	var o options
	f := flag.NewFlagSet("bench", flag.ContinueOnError)
	f.SetOutput(io.Discard)
	rooms := f.Int("rooms", 0, "number of rooms; overrides -per-room")
	f.IntVar(&p.Clients, "clients", p.Clients, "connections")
	f.IntVar(&p.PerRoom, "per-room", p.PerRoom, "members per room")
	f.IntVar(&p.Seats, "seats", p.Seats, "rooms per connection, at most 16")
	f.Float64Var(&p.Rate, "rate", p.Rate, "inputs per second per member; switches the echo scenario from closed loop to a fixed rate")
	f.IntVar(&p.Tick, "tick", p.Tick, "states per second")
	f.IntVar(&p.Size, "size", p.Size, "state size in bytes")
	f.IntVar(&p.Messages, "messages", p.Messages, "states per tick")
	f.DurationVar(&p.Duration, "duration", p.Duration, "duration of the measurement")
	f.DurationVar(&p.Heartbeat, "heartbeat", 0, "the gateway's --heartbeat: idle clients only answer its pings, as the JavaScript client does; 0: they ping every 15 s")
	f.Float64Var(&p.Slow, "slow", p.Slow, "fraction of slow clients")
	f.Float64Var(&p.Churn, "churn", p.Churn, "reconnects per second")
	f.IntVar(&p.Joining, "joining", p.Joining, "concurrent connection attempts")
	f.IntVar(&p.Gateways, "gateways", p.Gateways, "number of Limpet gateways")
	f.BoolVar(&p.Reliable, "reliable", p.Reliable, "send states as reliable messages")
	f.BoolVar(&p.Watch, "watch", p.Watch, "record the processes' resource usage every 10 s")
	f.BoolVar(&p.TLS, "tls", p.TLS, "use TLS for clients (limpet and gorilla only)")
	f.BoolVar(&p.Tickets, "tickets", p.Tickets, "use TLS session resumption, as returning players do")
	f.BoolVar(&p.Pin, "pin", false, "servers on CPU 0; clients and Redis on CPU 1")
	f.StringVar(&p.Store, "store", defaultStore(), "redis or sqlite")
	f.StringVar(&o.json, "json", "", "write results to this file")
	f.StringVar(&o.profiles, "profiles", "", "write CPU and heap profiles into this directory; profiling costs some CPU itself")
	f.StringVar(&o.systems, "systems", strings.Join(system.Names(), ","), "systems for compare and ladder; colyseus is also available and is installed from npm")
	f.StringVar(&o.built, "built", "", "directory that caches the built programs")
	f.IntVar(&o.rounds, "rounds", 5, "rounds of compare, shared, room and memory")
	f.IntVar(&o.repeats, "repeats", 2, "retries of a run during which other programs used more than 10% of a CPU")
	f.StringVar(&o.beside, "beside", "", "second scenario that compare runs with Limpet next to each round, for paired ratios")
	f.IntVar(&o.step, "step", 500, "clients added per ladder step, starting at -clients")
	f.IntVar(&o.top, "top", 6000, "maximum clients of a ladder")
	f.String("scenario", p.Scenario, "scenario for compare, ladder, capacity, room and memory")
	switch err := f.Parse(args); {
	case errors.Is(err, flag.ErrHelp):
		fmt.Fprintf(w, "%s: %s\n", p.Scenario, scenarios[p.Scenario].about)
		f.SetOutput(w)
		f.PrintDefaults()
		return o, err
	case err != nil:
		return o, fmt.Errorf("%w (%w)", err, errUsage)
	case f.NArg() > 0:
		return o, fmt.Errorf("unexpected argument %q (%w)", f.Arg(0), errUsage)
	}
	if p.Rate > 0 {
		p.PingPong = false
	}
	if *rooms > 0 {
		p.PerRoom = (p.members() + *rooms - 1) / *rooms
	}
	if o.step < 1 {
		return o, fmt.Errorf("-step %d: want at least 1 (%w)", o.step, errUsage)
	}
	if o.rounds < 1 {
		return o, fmt.Errorf("-rounds %d: want at least 1 (%w)", o.rounds, errUsage)
	}
	return o, p.check()
}

// check holds a plan to what can be played.
func (p plan) check() error {
	for _, n := range []struct {
		flag           string
		is, least, top int
	}{
		{"clients", p.Clients, 1, 1 << 20}, {"per-room", p.PerRoom, 1, 1 << 20}, {"seats", p.Seats, 1, 16},
		{"tick", p.Tick, 1, 128}, {"size", p.Size, state.MinSize, maxSize}, {"messages", p.Messages, 1, 1 << 10},
		{"joining", p.Joining, 1, 1 << 20}, {"gateways", p.Gateways, 1, 100},
	} {
		if n.is < n.least || n.is > n.top {
			return fmt.Errorf("-%s %d: want %d to %d (%w)", n.flag, n.is, n.least, n.top, errUsage)
		}
	}
	switch {
	case p.Duration < 100*time.Millisecond:
		return fmt.Errorf("-duration %s: want at least 100ms (%w)", p.Duration, errUsage)
	case !(p.Rate >= 0) || !(p.Churn >= 0):
		return fmt.Errorf("-rate %g -churn %g: want none below 0 (%w)", p.Rate, p.Churn, errUsage)
	case !(p.Slow >= 0 && p.Slow < 1):
		return fmt.Errorf("-slow %g: want a share from 0 to below 1 (%w)", p.Slow, errUsage)
	case p.Store != "redis" && p.Store != "sqlite":
		return fmt.Errorf("-store %q: want redis or sqlite (%w)", p.Store, errUsage)
	}
	return nil
}

func defaultStore() string {
	if _, err := exec.LookPath("redis-server"); err == nil {
		return "redis"
	}
	return "sqlite"
}
