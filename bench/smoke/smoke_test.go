//go:build e2e && linux

// Package smoke runs the benchmark briefly as a regression gate. It checks counts that are independent of noise against
// limits, and costs against a baseline in the same run, with margins that only a severalfold regression exceeds.
package smoke

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"testing"

	"github.com/limpet-games/limpet/bench/sharing"
)

type outcome struct {
	Runs []played `json:"runs"`
}

type played struct {
	System     string  `json:"system"`
	Members    int     `json:"members"`
	Deliveries float64 `json:"deliveries"`
	Lost       float64 `json:"lost"`
	Duplicated float64 `json:"duplicated"`
	Inputs     float64 `json:"inputs"`
	Broken     float64 `json:"connections_broken"`
	Refused    float64 `json:"joins_refused"`
	Ticks      float64 `json:"ticks_delivered_percent"`
	CPU        float64 `json:"cpu_us_per_delivery"`
	Input      struct {
		Count float64 `json:"count"`
		Curve []struct{ Percentile, US float64 }
	} `json:"input_to_state_us"`
	Processes []struct {
		Name      string  `json:"name"`
		AllocRate float64 `json:"allocs_per_second"`
	} `json:"processes"`
	Joins []struct {
		Name   string  `json:"name"`
		Allocs float64 `json:"allocs"`
	} `json:"join_costs"`
	Gates struct {
		Writes  float64 `json:"client_writes_per_delivery"`
		Outputs float64 `json:"link_outputs_per_room_tick"`
		Calls   float64 `json:"socket_calls_per_delivery"`
		Links   float64 `json:"host_link_writes_per_room_tick"`
		States  float64 `json:"client_states_per_room_tick"`
	} `json:"gates"`
}

// programs is the directory of what the tests run, built once.
var programs string

func TestMain(m *testing.M) { os.Exit(run(m)) }

func run(m *testing.M) int {
	dir, err := os.MkdirTemp("", "limpet-smoke-")
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	defer os.RemoveAll(dir)
	programs = dir
	if out, err := exec.Command("go", "build", "-o", filepath.Join(dir, "bench"), "..").CombinedOutput(); err != nil {
		fmt.Fprintf(os.Stderr, "build bench: %v\n%s", err, out)
		return 1
	}
	return m.Run()
}

// bench runs the benchmark as its users do.
func bench(t *testing.T, args ...string) outcome {
	t.Helper()
	dir := t.TempDir()
	report := filepath.Join(dir, "report.json")
	cmd := exec.CommandContext(t.Context(), filepath.Join(programs, "bench"), append(args, "-pin", "-repeats", "0", "-built", programs, "-json", report)...)
	cmd.Env = append(os.Environ(), "LIMPET_DATA="+dir) // of the user's own cluster: a host refuses it beside --redis
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("bench %v: %v\n%s", args, err, out)
	}
	t.Logf("%s", out)
	if bytes.Contains(out, []byte("\x1b")) {
		t.Error("escape sequences go to what is no terminal")
	}
	raw, err := os.ReadFile(report)
	if err != nil {
		t.Fatal(err)
	}
	var o outcome
	if err := json.Unmarshal(raw, &o); err != nil {
		t.Fatalf("report: %v", err)
	}
	return o
}

// An odd number of rooms over two gateways has members of each behind both.
func TestCallsAndFramesAreCoalesced(t *testing.T) {
	o := bench(t, "arena", "-clients", "950", "-gateways", "2", "-duration", "2s")
	o.Runs[0].check(t, 2, 2.8)
}

// check holds a run of the arena to what noise does not change; outputs and
// calls are the bounds on its gates of those names.
func (r *played) check(t *testing.T, outputs, calls float64) {
	t.Helper()
	if r.Duplicated > 0 || r.Broken > 0 {
		t.Errorf("%v states came twice, %v connections broke", r.Duplicated, r.Broken)
	}
	// A machine that stalls replaces states and leaves out ticks.
	if r.Ticks < 30 || r.Lost > r.Deliveries/2 {
		t.Errorf("%.1f %% of the ticks were delivered, %v states lost of %v", r.Ticks, r.Lost, r.Deliveries)
	}
	if r.Input.Count < r.Inputs/10 {
		t.Errorf("%v of %v inputs were seen in a state", r.Input.Count, r.Inputs)
	}
	// A scrape reads the two counters of a ratio at different moments, so they can be a tick or two of 26 apart.
	const skew = 0.1
	if w := r.Gates.Writes; w > 1+skew || w < 0.5 {
		t.Errorf("%.4f client writes a delivery, want 1", w)
	}
	if f := r.Gates.Outputs; f < outputs*(1-skew) || f > outputs*(1+skew) {
		t.Errorf("%.4f outputs on links a room tick, want %v: one for each gateway with members", f, outputs)
	}
	if c := r.Gates.Calls; c > calls || c < 1 {
		t.Errorf("%.3f socket calls a delivery, want at most %v", c, calls)
	}
}

// A node also allocates by the clock, above all when it records the trends of its metrics every ten seconds. So the
// run lasts that long, and the bound is a rate, which a machine that leaves out ticks does not raise.
func TestDeliveriesAllocateNothing(t *testing.T) {
	const members, ticksPerSecond = 1000, 20
	r := bench(t, "arena", "-clients", strconv.Itoa(members), "-duration", "10s").Runs[0]
	r.check(t, 1, 2.4)
	if len(r.Processes) != 2 {
		t.Fatalf("measured %d processes, want a host and a gateway", len(r.Processes))
	}
	for _, p := range r.Processes {
		if n := p.AllocRate / (members * ticksPerSecond); n > mostAllocs || n <= 0 {
			t.Errorf("%s: %.4f allocations for each delivery that was due, want at most %v", p.Name, n, mostAllocs)
		}
	}
}

// mostAllocs is a loose bound, which checkpoints, gossip and trends make: one for each
// delivery, or for each input, is far above it.
const mostAllocs = 0.5

func TestTLS(t *testing.T) {
	r := bench(t, "arena", "-tls", "-clients", "50", "-duration", "300ms").Runs[0]
	if r.Deliveries == 0 || r.Duplicated > 0 || r.Broken > 0 {
		t.Errorf("%v delivered, %v twice, %v connections broke", r.Deliveries, r.Duplicated, r.Broken)
	}
}

// A machine that has other things to do delays most answers, but not all; a link
// that lingers delays each by a millisecond.
func TestEchoIsNotLingeredFor(t *testing.T) {
	r := bench(t, "echo", "-duration", "2s").Runs[0]
	if r.Lost > 0 || r.Duplicated > 0 || r.Broken > 0 {
		t.Errorf("lost %v, duplicated %v, broken %v", r.Lost, r.Duplicated, r.Broken)
	}
	for _, p := range r.Input.Curve {
		if p.Percentile == 10 && !(p.US > 0 && p.US <= 900) {
			t.Errorf("a tenth of the round trips take %.0f us: a link lingers", p.US)
		}
	}
	if len(r.Input.Curve) == 0 {
		t.Error("no round trip")
	}
}

// What else runs on the machine makes some rounds dear, a loss of Limpet's own all
// of them: its cheapest decides. A baseline that is starved is dear or, as it reads
// more at once, cheap: its middle one counts.
func TestCostBesideGorilla(t *testing.T) {
	o := bench(t, "compare", "-systems", "limpet,gorilla", "-clients", "1000", "-rounds", "3", "-duration", "1s")
	cost := map[string][]float64{}
	for _, r := range o.Runs {
		if r.System == "limpet" {
			r.check(t, 1, 2.4)
			if w := r.Gates.Links; w <= 0 || w > 0.9 {
				t.Errorf("%.3f writes to the link a room tick: rooms of one slot share none", w)
			}
		}
		cost[r.System] = append(cost[r.System], r.CPU)
	}
	limpet, gorilla := cost["limpet"], cost["gorilla"]
	slices.Sort(gorilla)
	beside := slices.Min(limpet) / gorilla[1]
	t.Logf("a delivery costs %.2f times gorilla's", beside)
	if !(beside > 0 && beside <= mostBesideGorilla) {
		t.Errorf("a delivery costs %.2f times gorilla's, want at most %v", beside, mostBesideGorilla)
	}
}

// mostBesideGorilla lies between the ratio on idle and busy machines, 0.47 to 0.73, and the ratio when a delivery costs
// twice as much, at least 0.97.
const mostBesideGorilla = 0.9

// Of a join that costs more, the machine's noise leaves its allocations as they are.
func TestJoinsAllocateLittle(t *testing.T) {
	r := bench(t, "joinstorm", "-clients", "1000", "-duration", "100ms").Runs[0]
	if r.Members != 1000 || r.Refused > 0 || r.Broken > 0 {
		t.Errorf("%d members, %v joins refused, %v connections broke", r.Members, r.Refused, r.Broken)
	}
	most := map[string]float64{"gatewayd": mostJoinGateway, "roomd": mostJoinHost}
	for _, c := range r.Joins {
		if bound := most[c.Name]; c.Allocs > bound || c.Allocs < 1 {
			t.Errorf("%s: %.1f allocations a join, want at most %v", c.Name, c.Allocs, bound)
		}
		delete(most, c.Name)
	}
	for name := range most {
		t.Errorf("%s: no cost of a join", name)
	}
}

// Measured at 1,000 clients: 49 and 14, of which gossip and the store are a few.
const (
	mostJoinGateway = 75
	mostJoinHost    = 30
)

// What all see of 1,000 entities that move takes 4 bytes for each, and nothing is
// allocated. Nor is it where they rest, and nothing written.
func TestBytesAndAllocationsOfSharedState(t *testing.T) {
	c, err := sharing.All(1000, 100, true)
	if err != nil || c.Bytes > 5*1000 || c.Bytes < 3*1000 || c.Allocs > 0 {
		t.Errorf("a tick in which 1,000 move: %+v, %v", c, err)
	}
	if c, err = sharing.All(1000, 100, false); err != nil || c.Bytes > 0 || c.Allocs > 0 {
		t.Errorf("a tick in which 1,000 rest: %+v, %v", c, err)
	}
	if c, err = sharing.Near(2000, 50, 100); err != nil || c.Bytes > 35_000 || c.Bytes < 10_000 || c.Allocs > 0 {
		t.Errorf("a tick in which 50 see what moves around them: %+v, %v", c, err)
	}
}

func TestBytesOfAMove(t *testing.T) {
	if n, err := sharing.Move(); err != nil || n < 16 || n > 30 {
		t.Errorf("a move on the board takes %d bytes, want at most 30: %v", n, err)
	}
}

// A change that one member sees is one frame to one socket, also among many.
func TestOneSeesAChange(t *testing.T) {
	r := bench(t, "hands", "-clients", "300", "-duration", "300ms").Runs[0]
	if n := r.Gates.States; r.Deliveries == 0 || n < 0.5 || n > 2 { // processes are asked one after the other
		t.Errorf("%v frames a change, %v delivered", n, r.Deliveries)
	}
}
