//go:build linux

package main

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"
)

func TestStarvedRoundsDoNotCount(t *testing.T) {
	runs := []result{{CPU: 17, Ticks: 100}, {CPU: 9, Ticks: 52}, {CPU: 18, Ticks: 101}}
	if cpu, starved := cost(runs); !slices.Equal(cpu, []float64{17, 18}) || starved != 1 {
		t.Errorf("%v, %d starved", cpu, starved)
	}
	if cpu, starved := cost(runs[1:2]); !slices.Equal(cpu, []float64{9}) || starved != 1 {
		t.Errorf("%v, %d starved", cpu, starved)
	}
	if cpu, starved := cost([]result{{CPU: 40, Plan: plan{Echo: true}}}); len(cpu) != 1 || starved != 0 {
		t.Errorf("echo: %v, %d starved", cpu, starved)
	}
}

func TestComparisonShowsWhatAScenarioIsAbout(t *testing.T) {
	s := []standing{{System: "limpet", CPU: 8, JoinCPU: 160, Joins: 5000, Anon: 2}, {System: "rawc", CPU: 4, JoinCPU: 40, Joins: 20000, Anon: 0.5}}
	for _, c := range []struct {
		plan             plan
		limpet, baseline string
		heads            []string
	}{
		{plan{}, "limpet 8.00 2.00 0.00 0.00 0 0 2.00 5000 0", "rawc 4.00 1.00 0.00 0.00 0 0 0.50 20000 0",
			[]string{"CPU us/delivery", "x rawc", "lost"}},
		{plan{Echo: true}, "limpet 160 4.00 5000 0.25 2.00 4.00 0.0 0", "rawc 40 1.00 20000 1.00 0.50 1.00 0.0 0",
			[]string{"CPU us/join", "x rawc", "joins/s", "KiB/member"}},
	} {
		var b strings.Builder
		comparison(&b, c.plan, s, 5)
		lines := strings.Split(strings.TrimSpace(b.String()), "\n")
		for i, want := range []string{c.limpet, c.baseline} {
			if got := strings.Join(strings.Fields(lines[2+i]), " "); got != want {
				t.Errorf("got %q, want %q", got, want)
			}
		}
		for _, head := range c.heads {
			if !strings.Contains(lines[1], head) {
				t.Errorf("no %q in %q", head, lines[1])
			}
		}
		for _, head := range []string{"x limpet", "x gorilla", "starved", "lag p99"} {
			if strings.Contains(lines[1], head) {
				t.Errorf("%q in %q", head, lines[1])
			}
		}
	}
}

func TestOthersAreNoticed(t *testing.T) {
	if d, err := parseUsed("cpu  100 20 30 4000 5 6 7 50 9 0"); err != nil || d.since(usedCPU{}) != 2*time.Second {
		t.Errorf("%v, %v", d, err)
	}
	// What the kernel counts as interrupts is part of processes' times.
	own, children := parseTimes("7 (a) b) S 1 7 7 0 -1 4194304 90 0 0 0 100 150 20 30 20 0 1 0 500")
	if d := (usedCPU{total: 2 * time.Second, processes: own + children}).since(usedCPU{}); d != 3*time.Second {
		t.Errorf("used %v, want 3 s", d)
	}
	if before, err := used(); err != nil || before.total == 0 || before.processes == 0 || work() <= 0 {
		t.Errorf("%v, %v", before, err)
	}
	quiet, busy, slow := result{Machine: machine{1, 500}}, result{Machine: machine{40, 500}}, result{Machine: machine{1, 700}}
	for _, c := range []struct {
		all  []result
		loud bool
	}{{[]result{quiet, quiet}, false}, {[]result{quiet, busy}, true}, {[]result{slow, quiet}, true}} {
		if got := quietness(c.all); strings.HasPrefix(got, "THE MACHINE") != c.loud {
			t.Errorf("%+v: %s", c.all, got)
		}
	}
}

func TestPairsShowTheMedianOfTheirRatios(t *testing.T) {
	var all []result
	for _, v := range [][2]float64{{1, 2}, {3, 2}, {2.2, 2}} {
		all = append(all, result{System: "slow", CPU: v[0]}, result{System: "arena", CPU: v[1]})
	}
	if got := fmt.Sprint(scenarioFigures("slow", "arena", all)[0].ratios()); got != "[0.5 1.5 1.1]" {
		t.Errorf("got %q", got)
	}
}

func TestRangesAreOfRatiosWithinARound(t *testing.T) {
	var all []result
	for _, v := range [][3]float64{{7, 10, 100}, {16, 20, 100}, {9, 15, 100}, {9, 3, 50}} {
		all = append(all, result{System: "limpet", CPU: v[0], Ticks: 100}, result{System: "gorilla", CPU: v[1], Ticks: v[2]})
	}
	f := systemFigures(plan{}, []string{"limpet", "gorilla"}, all)[1]
	if got := f.Name + " " + withRange(f.Limpet); got != "CPU, x gorilla 0.7 (0.6 to 0.8)" {
		t.Errorf("got %q", got)
	}
}
