//go:build linux

package main

import (
	"context"
	"iter"
	"math"
	"slices"
	"strings"
)

// scenarioCommands returns a command for each scenario, which runs it once on Limpet.
func scenarioCommands() (all []command) {
	for _, name := range scenarioNames() {
		all = append(all, command{name, 1, func(r *runner, f *flags) action {
			return r.scenarioFlags(f, name, nil, func(ctx context.Context, o scenarioOptions) error {
				if r.rounds = 1; o.beside != "" {
					return r.compareScenarios(ctx, o)
				}
				res, err := r.undisturbed(ctx, "limpet", o.plan)
				if err == nil {
					table(r.out, res)
					r.runs = append(r.runs, res)
					r.report["standings"], r.report["figures"] = standings(o.systems, r.runs), systemFigures(o.plan, o.systems, r.runs)
				}
				return err
			})
		}, scenarios[name].about})
	}
	return all
}

func compareCommand(r *runner, f *flags) action {
	return r.scenarioFlags(f, f.peek("scenario", "arena"), nil, func(ctx context.Context, o scenarioOptions) error {
		if o.beside != "" {
			return r.compareScenarios(ctx, o)
		}
		var variants []variant
		for _, name := range o.systems {
			variants = append(variants, variant{name, name, o.plan})
		}
		err := r.interleave(ctx, variants...)
		if s := standings(o.systems, r.runs); len(s) > 0 { // also if a later round has failed
			comparison(r.out, o.plan, s, r.rounds)
			r.report["standings"], r.figures = s, systemFigures(o.plan, o.systems, r.runs)
		}
		return err
	})
}

// compareScenarios alternates two scenarios on Limpet. Many short pairs show a difference that noise hides in two runs.
func (r *runner) compareScenarios(ctx context.Context, o scenarioOptions) error {
	other := planned(o.beside)
	other.Clients, other.Duration, other.Pin, other.Store = o.Clients, o.Duration, o.Pin, o.Store
	err := r.interleave(ctx, variant{o.Scenario, "limpet", o.plan}, variant{o.beside, "limpet", other})
	r.report["standings"], r.figures = standings([]string{o.Scenario, o.beside}, r.runs), scenarioFigures(o.Scenario, o.beside, r.runs)
	return err
}

// variant is a plan on a system. Its runs carry the label in place of the system's name.
type variant struct {
	label, system string
	plan          plan
}

// interleave runs every variant once per round, so that background load affects all alike. The order rotates.
func (r *runner) interleave(ctx context.Context, variants ...variant) error {
	for round := range r.rounds {
		for i := range variants {
			v := variants[(i+round)%len(variants)]
			res, err := r.undisturbed(ctx, v.system, v.plan)
			if err != nil {
				return err
			}
			res.System = v.label
			r.runs = append(r.runs, res)
			r.progress.line("round %d of %d, %s: %s", round+1, r.rounds, v.label, res.brief())
		}
	}
	return nil
}

// paired yields the runs of two variants, for each round that has both.
func paired(label, other string, all []result) iter.Seq2[result, result] {
	return func(yield func(a, b result) bool) {
		as, bs := runsOf(label, all), runsOf(other, all)
		for i := range min(len(as), len(bs)) {
			if !yield(as[i], bs[i]) {
				return
			}
		}
	}
}

func scenarioFigures(name, other string, runs []result) (all figures) {
	for a, b := range paired(name, other, runs) {
		all.add("us of CPU per delivery", a.CPU).by(other, b.CPU)
		all.add("tick lag p50, ms", a.Lateness.P50/1e3).by(other, b.Lateness.P50/1e3)
		all.add("tick lag p99, ms", a.Lateness.P99/1e3).by(other, b.Lateness.P99/1e3)
		all.add("input to state p99, ms", a.Input.P99/1e3).by(other, b.Input.P99/1e3)
		all.add("ticks delivered, %", a.Ticks).by(other, b.Ticks)
	}
	return all
}

// systemFigures lists Limpet's figures, alone and relative to each baseline in the same round.
func systemFigures(p plan, systems []string, runs []result) (all figures) {
	add := func(name, base string, of func(own, base result) float64) {
		for a, b := range paired("limpet", base, runs) {
			if v := of(a, b); !a.starved() && !b.starved() && !math.IsNaN(v) && !math.IsInf(v, 0) {
				all.add(name, v)
			}
		}
	}
	unit, cpu := "delivery", func(r result) float64 { return r.CPU }
	if p.silent() {
		unit, cpu = "join", func(r result) float64 { return r.JoinCPU }
		add("KiB per member", "limpet", func(r, _ result) float64 { return r.AnonKiB })
		add("% of one CPU", "limpet", func(r, _ result) float64 { return r.CPUShare })
		add("idle CPU of rawc, %", "rawc", func(_, b result) float64 { return b.CPUShare })
		add("idle CPU, x rawc", "rawc", func(r, b result) float64 { return r.CPUShare / b.CPUShare })
	}
	add("us of CPU per "+unit, "limpet", func(r, _ result) float64 { return cpu(r) })
	for _, base := range systems {
		if base == "limpet" {
			continue
		}
		add("CPU, x "+base, base, func(r, b result) float64 { return cpu(r) / cpu(b) })
		if strings.HasPrefix(base, "limpet@") { // the host is the first process
			add("host CPU, x "+base, base, func(r, b result) float64 { return r.Processes[0].CPU / b.Processes[0].CPU })
			add("host allocations, x "+base, base, func(r, b result) float64 { return r.Processes[0].Allocs / b.Processes[0].Allocs })
		}
		if p.Echo && !p.silent() {
			add("p50, us above "+base, base, func(r, b result) float64 { return r.Input.P50 - b.Input.P50 })
		}
	}
	return all
}

// standing is one system's medians over the rounds.
type standing struct {
	System                          string
	CPU, CPULow, CPUTop             float64
	LateP99, InputP50, InputP99     float64
	Ticks, Lost, Anon, Joins, Share float64
	Duplicated                      float64
	JoinCPU, JoinP99                float64
	Starved                         int // rounds that the CPU leaves out
}

// starvedBelow is the share of ticks, in percent, below which a round says
// nothing of the cost: a server that is kept from the CPU reads and writes more
// at once, and looks cheap.
const starvedBelow = 97

func (r result) starved() bool { return !r.Plan.Echo && r.Ticks < starvedBelow }

// cost is the CPU of each round that was not starved, or of all where all were.
func cost(runs []result) (cpu []float64, starved int) {
	for _, r := range runs {
		if !r.starved() {
			cpu = append(cpu, r.CPU)
		}
	}
	starved = len(runs) - len(cpu)
	if len(cpu) == 0 {
		for _, r := range runs {
			cpu = append(cpu, r.CPU)
		}
	}
	return cpu, starved
}

func runsOf(system string, all []result) (runs []result) {
	for _, r := range all {
		if r.System == system {
			runs = append(runs, r)
		}
	}
	return runs
}

func medianOf(runs []result, of func(result) float64) float64 {
	var v []float64
	for _, r := range runs {
		v = append(v, of(r))
	}
	return median(v)
}

// standings are in the order of systems.
func standings(systems []string, all []result) (out []standing) {
	for _, name := range systems {
		runs := runsOf(name, all)
		cpu, starved := cost(runs)
		if len(cpu) == 0 {
			continue
		}
		s := standing{
			System: name, CPU: median(cpu), CPULow: slices.Min(cpu), CPUTop: slices.Max(cpu),
			LateP99:  medianOf(runs, func(r result) float64 { return r.Lateness.P99 / 1e3 }),
			InputP50: medianOf(runs, func(r result) float64 { return r.Input.P50 / 1e3 }),
			InputP99: medianOf(runs, func(r result) float64 { return r.Input.P99 / 1e3 }),
			Ticks:    medianOf(runs, func(r result) float64 { return r.Ticks }),
			Anon:     medianOf(runs, func(r result) float64 { return r.AnonKiB }),
			Joins:    medianOf(runs, func(r result) float64 { return r.JoinsPerSec }),
			JoinCPU:  medianOf(runs, func(r result) float64 { return r.JoinCPU }),
			JoinP99:  medianOf(runs, func(r result) float64 { return r.Join.P99 / 1e3 }),
			Share:    medianOf(runs, func(r result) float64 { return r.CPUShare }),
			Starved:  starved,
		}
		for _, r := range runs {
			s.Lost, s.Duplicated = max(s.Lost, float64(r.Lost)), max(s.Duplicated, float64(r.Duplicated))
		}
		out = append(out, s)
	}
	return out
}
