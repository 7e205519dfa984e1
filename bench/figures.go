//go:build linux

package main

import (
	"cmp"
	"fmt"
	"io"
	"math"
	"slices"
	"time"
)

// figure is one measured quantity.
type figure struct {
	Name   string    `json:"name"`
	Limpet []float64 `json:"limpet"`           // the value in each round
	Beside []float64 `json:"beside,omitempty"` // the baseline's value in each round
	By     string    `json:"by,omitempty"`     // the baseline
}

// figures are in the order in which they were first added.
type figures []*figure

func (all *figures) of(name string) *figure {
	for _, f := range *all {
		if f.Name == name {
			return f
		}
	}
	f := &figure{Name: name}
	*all = append(*all, f)
	return f
}

// add records the value of one round.
func (all *figures) add(name string, value float64) *figure {
	f := all.of(name)
	f.Limpet = append(f.Limpet, value)
	return f
}

// addPercentiles records p50, p99 and the maximum of some durations, in milliseconds.
func (all *figures) addPercentiles(name string, samples []time.Duration) error {
	if len(samples) == 0 {
		return fmt.Errorf("%s: no samples", name)
	}
	all.add(name+": p50, ms", ms(percentile(samples, 50)))
	all.add(name+": p99, ms", ms(percentile(samples, 99)))
	all.add(name+": maximum, ms", ms(percentile(samples, 100)))
	return nil
}

// by records a baseline's value in the same round.
func (f *figure) by(baseline string, value float64) {
	f.By, f.Beside = baseline, append(f.Beside, value)
}

// ratios returns the ratio to the baseline in each round in which that is not 0.
func (f *figure) ratios() (rounds []float64) {
	for i, beside := range f.Beside {
		if beside != 0 {
			rounds = append(rounds, f.Limpet[i]/beside)
		}
	}
	return rounds
}

func (all figures) write(w io.Writer) {
	g := grid{Head: []string{"", "median (range)"}}
	if slices.ContainsFunc(all, func(f *figure) bool { return f.By != "" }) {
		g.Head = append(g.Head, "baseline", "its median", "ratio")
	}
	for _, f := range all {
		row := []string{f.Name, withRange(f.Limpet), f.By, number(some(median(f.Beside))), withRange(f.ratios())}
		g.Rows = append(g.Rows, row[:len(g.Head)])
	}
	if len(all) > 0 {
		fmt.Fprintln(w)
		g.write(w)
	}
}

// withRange formats the median of some rounds, and their range if they differ.
func withRange(rounds []float64) string {
	if len(rounds) == 0 {
		return ""
	}
	text, low, high := number(median(rounds)), number(slices.Min(rounds)), number(slices.Max(rounds))
	if low == high {
		return text
	}
	return fmt.Sprintf("%s (%s to %s)", text, low, high)
}

// number formats v with at least three significant digits, unless it is an integer.
func number(v float64) string {
	switch {
	case math.IsNaN(v):
		return ""
	case math.Abs(v) >= 100 || v == math.Trunc(v):
		return fmt.Sprintf("%.0f", v)
	}
	return fmt.Sprintf("%.3g", v)
}

// median returns the median of v, or 0 if v is empty.
func median(v []float64) float64 {
	if len(v) == 0 {
		return 0
	}
	s := slices.Sorted(slices.Values(v))
	return (s[(len(s)-1)/2] + s[len(s)/2]) / 2
}

// percentile sorts the samples, of which there must be at least one, and returns the pth percentile.
func percentile[T cmp.Ordered](samples []T, p int) T {
	slices.Sort(samples)
	return samples[(len(samples)-1)*p/100]
}

func ms(d time.Duration) float64 { return d.Seconds() * 1000 }
