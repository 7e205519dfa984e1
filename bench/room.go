//go:build linux

package main

import (
	"context"
	"fmt"
	"io"
	"strings"
)

// roomCommand compares one large room with one a tenth of its size.
func roomCommand(r *runner, f *flags) action {
	large := func(p *plan) { p.Clients, p.Gateways, p.Tick, p.Joining = 10_000, 2, 5, 256 } // a rate that two CPUs can serve
	return r.scenarioFlags(f, f.peek("scenario", "broadcast"), large, func(ctx context.Context, o scenarioOptions) error {
		large, small, err := r.twoSizes(ctx, o.plan, true)
		if len(r.runs) >= 2 {
			costs := []roomCost{roomCostOf(runsOf(large, r.runs)...), roomCostOf(runsOf(small, r.runs)...)}
			roomTable(r.out, o.plan, costs, r.rounds)
			r.report["rooms"], r.figures = costs, roomFigures(large, small, r.runs)
		}
		return err
	})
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

func roomCostOf(runs ...result) roomCost {
	perTick := func(prefix string) float64 {
		return medianOf(runs, func(r result) (sum float64) {
			for _, p := range r.Processes {
				if strings.HasPrefix(p.Name, prefix) {
					sum += p.CPUShare / 100 * 1e3 / float64(r.Plan.Tick)
				}
			}
			return sum
		})
	}
	perJoin := func(prefix string) float64 {
		return medianOf(runs, func(r result) (sum float64) {
			for _, c := range r.JoinCosts {
				if strings.HasPrefix(c.Name, prefix) {
					sum += c.CPU
				}
			}
			return sum
		})
	}
	return roomCost{
		Name: runs[0].System, Members: runs[0].Plan.members(),
		Ticks:    medianOf(runs, func(r result) float64 { return r.Ticks }),
		LateP50:  medianOf(runs, func(r result) float64 { return r.Lateness.P50 / 1e3 }),
		LateP99:  medianOf(runs, func(r result) float64 { return r.Lateness.P99 / 1e3 }),
		Input:    medianOf(runs, func(r result) float64 { return r.Input.P99 / 1e3 }),
		Delivery: medianOf(runs, func(r result) float64 { return r.CPU }),
		Outputs:  medianOf(runs, func(r result) float64 { return r.Gates.OutputsPerTick }),
		Host:     perTick("roomd"), Gateways: perTick("gatewayd"), JoinHost: perJoin("roomd"), JoinGates: perJoin("gatewayd"),
	}
}

func roomTable(w io.Writer, p plan, costs []roomCost, rounds int) {
	fmt.Fprintf(w, "\none room, %s: %s, %d gateways, medians of %d rounds of %s\n", p.Scenario, p.play(), p.Gateways, rounds, p.Duration)
	gridOf(costs, func(c roomCost) string { return c.Name }, []column[roomCost]{
		{"ticks %", "%.1f", func(c roomCost) float64 { return c.Ticks }},
		{"lag p50 ms", "%.1f", func(c roomCost) float64 { return c.LateP50 }},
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

func roomFigures(large, small string, runs []result) (all figures) {
	for l, s := range paired(large, small, runs) {
		all.add("ticks delivered, %", l.Ticks)
		all.add("tick lag p99, ms", l.Lateness.P99/1e3)
		all.add("host CPU per tick, ms", roomCostOf(l).Host).by(small, roomCostOf(s).Host)
	}
	return all
}
