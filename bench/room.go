//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
)

// These are played in one room, so that each shows what a kind of game costs there.
func init() {
	scenarios["stands"] = scenario{"one room of 1,000 who watch the same 50 bodies move, as shared state",
		plan{Clients: 1000, PerRoom: 1000, World: "stands"}}
	scenarios["everybody"] = scenario{"one room of 1,000; a 32-byte input a second from each, a 256-byte state at 20 Hz to all",
		plan{Clients: 1000, PerRoom: 1000, Rate: 1}}
}

// largeRoom has a plan put 10,000 clients behind two gateways, at a rate that two CPUs serve, unless flags say otherwise.
func (p *plan) largeRoom() { p.Clients, p.Gateways, p.Tick, p.Joining = 10_000, 2, 5, 256 }

// room plays a plan with all clients in one room and with a tenth of them, in turns.
func (r *runner) room(ctx context.Context, p plan, rounds int) ([]result, error) {
	p.PerRoom = p.members()
	small := p.tenth()
	small.PerRoom = small.members()
	return r.inTurns(ctx, p, small, rounds)
}

// roomCost is what rooms of one size measured, as medians.
type roomCost struct {
	Name      string  `json:"name"`
	Members   int     `json:"members"`
	Ticks     float64 `json:"ticks_delivered_percent"`
	LateP50   float64 `json:"tick_lateness_p50_ms"`
	LateP99   float64 `json:"tick_lateness_p99_ms"`
	Input     float64 `json:"input_to_state_p99_ms"`
	Host      float64 `json:"host_cpu_ms_per_tick"`
	Gateways  float64 `json:"gateways_cpu_ms_per_tick"`
	Delivery  float64 `json:"cpu_us_per_delivery"`
	Outputs   float64 `json:"link_outputs_per_tick"`
	JoinHost  float64 `json:"host_cpu_us_per_join"`
	JoinGates float64 `json:"gateways_cpu_us_per_join"`
}

// ofProcesses adds up what those processes have whose names begin so.
func ofProcesses[T any](all []T, begins string, of func(T) (name string, v float64)) (sum float64) {
	for _, p := range all {
		if name, v := of(p); strings.HasPrefix(name, begins) {
			sum += v
		}
	}
	return sum
}

func roomCostOf(name string, runs []result) roomCost {
	of := func(f func(result) float64) float64 {
		var all []float64
		for _, r := range runs {
			all = append(all, f(r))
		}
		return median(all)
	}
	perTick := func(begins string) float64 {
		return of(func(r result) float64 {
			share := ofProcesses(r.Processes, begins, func(p process) (string, float64) { return p.Name, p.CPUShare })
			return share / 100 * 1e3 / float64(r.Plan.Tick)
		})
	}
	perJoin := func(begins string) float64 {
		return of(func(r result) float64 {
			return ofProcesses(r.JoinCosts, begins, func(c joinCost) (string, float64) { return c.Name, c.CPU })
		})
	}
	return roomCost{
		Name: name, Members: runs[0].Plan.members(),
		Ticks:   of(func(r result) float64 { return r.Ticks }),
		LateP50: of(func(r result) float64 { return r.Lateness.P50 / 1e3 }),
		LateP99: of(func(r result) float64 { return r.Lateness.P99 / 1e3 }),
		Input:   of(func(r result) float64 { return r.Input.P99 / 1e3 }),
		Host:    perTick("roomd"), Gateways: perTick("gatewayd"),
		Delivery: of(func(r result) float64 { return r.CPU }),
		Outputs:  of(func(r result) float64 { return r.Gates.OutputsPerTick }),
		JoinHost: perJoin("roomd"), JoinGates: perJoin("gatewayd"),
	}
}

// roomCosts are those of both sizes, the larger first.
func roomCosts(all []result) []roomCost {
	var names []string
	for _, r := range all {
		if len(names) == 0 || r.System != names[0] && len(names) == 1 {
			names = append(names, r.System)
		}
	}
	var costs []roomCost
	for _, name := range names {
		costs = append(costs, roomCostOf(name, runsOf(name, all)))
	}
	return costs
}

func roomTable(w io.Writer, p plan, costs []roomCost, rounds int) {
	fmt.Fprintf(w, "\none room, %s: %s, %d gateways, medians of %d rounds of %s\n", p.Scenario, p.play(), p.Gateways, rounds, p.Duration)
	gridOf(costs, func(c roomCost) string { return c.Name }, []column[roomCost]{
		{"ticks %", "%.1f", func(c roomCost) float64 { return c.Ticks }},
		{"late p50 ms", "%.1f", func(c roomCost) float64 { return c.LateP50 }},
		{"p99 ms", "%.1f", func(c roomCost) float64 { return c.LateP99 }},
		{"input p99 ms", "%.1f", func(c roomCost) float64 { return some(c.Input) }},
		{"host CPU ms/tick", "%.2f", func(c roomCost) float64 { return c.Host }},
		{"gateways", "%.1f", func(c roomCost) float64 { return c.Gateways }},
		{"us/delivery", "%.2f", func(c roomCost) float64 { return c.Delivery }},
		{"outputs/tick", "%.2f", func(c roomCost) float64 { return some(c.Outputs) }},
		{"host us/join", "%.0f", func(c roomCost) float64 { return c.JoinHost }},
		{"gateways", "%.0f", func(c roomCost) float64 { return c.JoinGates }},
	}).write(w)
}

// roomRanges lists the large room's figures.
func roomRanges(all []result) []figureRange {
	host := func(r result) float64 { return roomCostOf(r.System, []result{r}).Host }
	return []figureRange{
		bySizes(all, "ticks %", func(large, _ result) float64 { return large.Ticks }),
		bySizes(all, "late p99 ms", func(large, _ result) float64 { return large.Lateness.P99 / 1e3 }),
		bySizes(all, "host CPU a tick, x a tenth", func(large, small result) float64 { return host(large) / host(small) }),
	}
}

// playRoom plays and reports.
func (r *runner) playRoom(ctx context.Context, o options, p plan, w io.Writer) error {
	all, err := r.room(ctx, p, o.rounds)
	if len(all) < 2 {
		return err
	}
	costs := roomCosts(all)
	roomTable(w, p, costs, o.rounds)
	fmt.Fprintln(w, "\nthe large room, round by round")
	rangeGrid(roomRanges(all)).write(w)
	fmt.Fprintln(w, quietness(all))
	return errors.Join(err, writeJSON(o, map[string]any{"plan": p, "rooms": costs, "runs": all}))
}
