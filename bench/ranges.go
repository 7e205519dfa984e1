//go:build linux

package main

import (
	"math"
	"slices"
)

// figureRange is one figure of Limpet's, with its value in each round.
type figureRange struct {
	name   string
	rounds []float64
}

// ranges lists Limpet's figures, alone and beside each baseline in the same round.
func ranges(p plan, systems []string, all []result) (list []figureRange) {
	own := runsOf("limpet", all)
	add := func(name, base string, of func(own, base result) float64) {
		r := figureRange{name: name}
		others := runsOf(base, all)
		for i := range min(len(own), len(others)) {
			if !own[i].starved() && !others[i].starved() {
				r.rounds = append(r.rounds, of(own[i], others[i]))
			}
		}
		if len(r.rounds) > 0 {
			list = append(list, r)
		}
	}
	unit, cpu := "a delivery", func(r result) float64 { return r.CPU }
	if p.silent() {
		unit, cpu = "a join", func(r result) float64 { return r.JoinCPU }
		add("KiB a member", "limpet", func(r, _ result) float64 { return r.AnonKiB })
		add("% of one CPU", "limpet", func(r, _ result) float64 { return r.CPUShare })
		add("idle CPU of rawc, %", "rawc", func(_, b result) float64 { return b.CPUShare })
		add("idle CPU, x rawc", "rawc", func(r, b result) float64 { return r.CPUShare / b.CPUShare })
	}
	add("us of CPU "+unit, "limpet", func(r, _ result) float64 { return cpu(r) })
	for _, base := range systems {
		if base == "limpet" {
			continue
		}
		add("CPU, x "+base, base, func(r, b result) float64 { return cpu(r) / cpu(b) })
		if p.Echo && !p.silent() {
			add("p50, us above "+base, base, func(r, b result) float64 { return r.Input.P50 - b.Input.P50 })
		}
	}
	return list
}

func rangeGrid(list []figureRange) grid {
	return gridOf(list, func(r figureRange) string { return r.name }, []column[figureRange]{
		{"median", "%.2f", func(r figureRange) float64 { return median(r.rounds) }},
		{"low", "%.2f", func(r figureRange) float64 { return slices.Min(r.rounds) }},
		{"top", "%.2f", func(r figureRange) float64 { return slices.Max(r.rounds) }},
		{"rounds", "%.0f", func(r figureRange) float64 { return float64(len(r.rounds)) }},
	})
}

// rangeFigures converts ranges to figures without aims. It leaves out those that JSON cannot represent.
func rangeFigures(list []figureRange) (all figures) {
	for _, r := range list {
		for _, v := range r.rounds {
			if !math.IsNaN(v) && !math.IsInf(v, 0) {
				all.add(r.name, none, v)
			}
		}
	}
	return all
}
