//go:build linux

package main

import (
	"context"
	"runtime/debug"
	"strings"
	"time"

	"github.com/limpet-games/limpet/bench/state"
	"github.com/limpet-games/limpet/bench/system"
)

// scenarioOptions holds the flags of a command that runs a scenario.
type scenarioOptions struct {
	plan
	systems   []string
	beside    string // a second scenario for compare
	step, top int    // of a ladder
}

const pinUsage = "run the servers on CPU 0, and the clients and Redis on CPU 1"

// scenarioFlags defines the flags that all commands with a scenario share. adjust, if not nil, changes the scenario's
// defaults. The returned action builds the programs and calls measure.
func (r *runner) scenarioFlags(f *flags, scenario string, adjust func(*plan), measure func(context.Context, scenarioOptions) error) action {
	o := scenarioOptions{plan: planned(scenario)}
	p := &o.plan
	if adjust != nil {
		adjust(p)
	}
	f.choiceVar(new(string), "scenario", scenario, "scenario of compare, ladder, capacity, room and memory", scenarioNames()...)
	rooms := f.Int("rooms", 0, "number of rooms; overrides -per-room")
	f.rangeVar(&p.Clients, "clients", p.Clients, 1, 1<<20, "number of connections")
	f.rangeVar(&p.PerRoom, "per-room", p.PerRoom, 1, 1<<20, "members per room")
	f.rangeVar(&p.Seats, "seats", p.Seats, 1, 16, "rooms per connection, at most 16")
	f.Float64Var(&p.Rate, "rate", p.Rate, "inputs per second per member; switches the echo scenario from closed loop to a fixed rate")
	f.rangeVar(&p.Tick, "tick", p.Tick, 1, 128, "ticks per second")
	f.rangeVar(&p.Size, "size", p.Size, state.MinSize, maxSize, "state size in bytes")
	f.rangeVar(&p.Messages, "messages", p.Messages, 1, 1<<10, "states per tick")
	f.DurationVar(&p.Duration, "duration", p.Duration, "duration of the measurement")
	f.DurationVar(&p.Heartbeat, "heartbeat", 0, "the gateway's --heartbeat: idle clients only answer its pings, as a hidden page does; 0: they ping every 15 s")
	f.Float64Var(&p.Slow, "slow", p.Slow, "fraction of slow clients")
	f.Float64Var(&p.Churn, "churn", p.Churn, "reconnects per second")
	f.rangeVar(&p.Joining, "joining", p.Joining, 1, 1<<20, "concurrent connection attempts")
	f.rangeVar(&p.Gateways, "gateways", p.Gateways, 1, 100, "number of Limpet gateways")
	f.BoolVar(&p.Reliable, "reliable", p.Reliable, "send states as reliable messages")
	f.BoolVar(&p.Watch, "watch", p.Watch, "record the processes' resource usage every 10 s")
	f.BoolVar(&p.TLS, "tls", p.TLS, "use TLS for clients (limpet and gorilla only)")
	f.BoolVar(&p.Tickets, "tickets", p.Tickets, "use TLS session resumption, as returning players do")
	f.BoolVar(&r.pin, "pin", false, pinUsage)
	f.storeVar(&p.Store)
	f.StringVar(&r.profiles, "profiles", "", "write CPU, mutex and heap profiles to this directory; profiling costs some CPU itself")
	systems := f.String("systems", strings.Join(system.Names(), ","),
		"systems for compare and ladder; also colyseus, which is installed from npm, and limpet@COMMIT, which is built from Git")
	f.IntVar(&r.repeats, "repeats", 2, "retries of a run during which other programs used more than 10% of a CPU")
	f.StringVar(&o.beside, "beside", "", "second scenario, which compare runs on Limpet in place of the baselines")
	f.intVar(&o.step, "step", 500, 1, "clients added per ladder step, starting at -clients")
	f.IntVar(&o.top, "top", 6000, "maximum number of clients of a ladder")
	f.require("duration", "at least 100ms", func() bool { return p.Duration >= 100*time.Millisecond })
	f.require("rate", "at least 0", func() bool { return p.Rate >= 0 })
	f.require("churn", "at least 0", func() bool { return p.Churn >= 0 })
	f.require("slow", "at least 0 and less than 1", func() bool { return p.Slow >= 0 && p.Slow < 1 })
	f.require("beside", "a scenario", func() bool { return o.beside == "" || scenarios[o.beside].about != "" })
	return func(ctx context.Context) error {
		debug.SetGCPercent(400) // the clients produce little garbage
		p.Pin, p.PingPong = r.pin, p.PingPong && p.Rate == 0
		if *rooms > 0 {
			p.PerRoom = (p.members() + *rooms - 1) / *rooms
		}
		o.systems = []string{"limpet"}
		if f.Name() == "compare" && o.beside == "" || f.Name() == "ladder" {
			o.systems = strings.Split(*systems, ",")
		}
		if err := system.Build(ctx, r.programs, o.systems...); err != nil {
			return err
		}
		r.report["plan"], r.report["standings"] = o.plan, nil
		return measure(ctx, o)
	}
}
