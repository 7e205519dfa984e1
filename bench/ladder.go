//go:build linux

package main

import (
	"context"
	"fmt"
	"io"
	"math"
	"slices"
)

// criterion has the bounds that a round must keep. Latencies in ms, ticks in percent.
type criterion struct {
	name        string
	late, input float64 // p99, at most
	ticks       float64 // at least
	whole       bool    // nothing lost or duplicated
}

// criteria are from the strictest to the loosest.
var criteria = []criterion{
	{"lag 5 ms, input 55 ms, all ticks", 5, 55, 99.5, true},
	{"lag 50 ms, input 100 ms, 97% of ticks", 50, 100, 97, false},
	{"lag 50 ms, 97% of ticks", 50, math.Inf(1), 97, false},
}

func (c criterion) met(r result) bool {
	return r.Lateness.P99/1e3 <= c.late && r.Input.P99/1e3 <= c.input && r.Ticks >= c.ticks &&
		!(c.whole && r.Lost+r.Duplicated > 0)
}

// climb tells how far a system has come: by criterion, the most clients with which it
// was met, and at how many steps in a row it has not been.
type climb struct {
	system string
	most   []int
	missed []int
}

// enough steps in a row that miss a criterion end the climb by it: the
// machine alone makes one miss.
const enough = 2

// up reports whether there is a criterion left to climb by.
func (c *climb) up() bool {
	return slices.ContainsFunc(c.missed, func(n int) bool { return n < enough })
}

// take judges a step.
func (c *climb) take(r result) {
	for i, k := range criteria {
		switch {
		case c.missed[i] >= enough:
		case k.met(r):
			c.most[i], c.missed[i] = r.Plan.Clients, 0
		default:
			c.missed[i]++
		}
	}
}

// ladderCommand adds clients step by step, and runs all systems at each step, until all have failed or -top is reached.
func ladderCommand(r *runner, f *flags) action {
	return r.scenarioFlags(f, f.peek("scenario", "arena"), nil, func(ctx context.Context, o scenarioOptions) error {
		var climbs []climb
		for _, name := range o.systems {
			climbs = append(climbs, climb{name, make([]int, len(criteria)), make([]int, len(criteria))})
		}
		defer func() {
			ladderTables(r.out, o.plan, r.runs, climbs)
			r.report["figures"] = systemFigures(o.plan, o.systems, r.runs)
		}()
		for p, n := o.plan, 0; p.Clients <= o.top; p.Clients, n = p.Clients+o.step, n+1 {
			for i := range climbs {
				c := &climbs[(i+n)%len(climbs)]
				if !c.up() {
					continue
				}
				res, err := r.undisturbed(ctx, c.system, p)
				if err != nil {
					return err
				}
				r.progress.line("%d clients, %s: CPU %.0f%%, ticks %.1f%%, %s", p.Clients, c.system, res.CPUShare, res.Ticks, res.brief())
				r.runs = append(r.runs, res)
				c.take(res)
			}
		}
		return nil
	})
}

// stepGrid has every run of a ladder.
func stepGrid(all []result) grid {
	return gridOf(all, func(r result) string { return fmt.Sprintf("%s %d", r.System, r.Plan.Clients) }, []column[result]{
		{"CPU us/delivery", "%.2f", func(r result) float64 { return r.CPU }},
		{"CPU %", "%.0f", func(r result) float64 { return r.CPUShare }},
		{"client CPU %", "%.0f", func(r result) float64 { return r.LoadCPU }},
		{"ticks %", "%.2f", func(r result) float64 { return r.Ticks }},
		{"lag p50", "%.1f", func(r result) float64 { return r.Lateness.P50 / 1e3 }},
		{"p99 ms", "%.1f", func(r result) float64 { return r.Lateness.P99 / 1e3 }},
		{"input p50", "%.1f", func(r result) float64 { return r.Input.P50 / 1e3 }},
		{"p99 ms", "%.1f", func(r result) float64 { return r.Input.P99 / 1e3 }},
		{"lost", "%.0f", func(r result) float64 { return float64(r.Lost) }},
		{"criteria met", "%.0f", func(r result) float64 {
			n := 0
			for _, k := range criteria {
				if k.met(r) {
					n++
				}
			}
			return float64(n)
		}},
	})
}

// climbGrid has the most clients of each system, with ratios to the others'.
func climbGrid(climbs []climb) grid {
	var columns []column[climb]
	for i, k := range criteria {
		most := func(c climb) float64 { return float64(c.most[i]) }
		columns = append(columns, column[climb]{k.name, "%.0f", most})
		for _, base := range climbs {
			if base.system != "limpet" {
				columns = append(columns, column[climb]{"x " + base.system, "%.2f", func(c climb) float64 { return most(c) / some(most(base)) }})
			}
		}
	}
	return gridOf(climbs, func(c climb) string { return c.system }, columns)
}

func ladderTables(w io.Writer, p plan, all []result, climbs []climb) {
	fmt.Fprintf(w, "\n%s with increasing load, in steps of %s, until %d consecutive steps fail\n", p.Scenario, p.Duration, enough)
	stepGrid(all).write(w)
	fmt.Fprintln(w, "\nmaximum number of clients, by p99 limits")
	climbGrid(climbs).write(w)
}
