package sim

import (
	"cmp"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/limpet-games/limpet/internal/base/sys/invariant"
	"github.com/limpet-games/limpet/test/replay"
)

// In a long run each seed has a process of its own. So all cores are used, a crash loses no other seed, and a seed
// runs exactly as it does alone.
const (
	seedTimeout = 10 * time.Minute // in real time; only an endless loop takes that long
	// outcomeVariable tells a seed's process where to write its outcome.
	outcomeVariable = "LIMPET_SIM_OUTCOME"
)

func names(variable string) []string {
	return strings.FieldsFunc(os.Getenv(variable), func(c rune) bool { return c == ',' })
}

// positive returns the number in a variable, or 0 if it is not set.
func positive(t *testing.T, variable string) float64 {
	text := os.Getenv(variable)
	if text == "" {
		return 0
	}
	n, err := strconv.ParseFloat(text, 64)
	if err != nil || n <= 0 {
		t.Fatalf("%s is %q, want a positive number", variable, text)
	}
	return n
}

// chosenSeed returns the seed that the environment asks for, or 0.
func chosenSeed(t *testing.T) uint64 {
	text := cmp.Or(os.Getenv("LIMPET_SIM_SEED"), "0")
	if text == "random" {
		return uint64(rand.Uint32())
	}
	seed, err := strconv.ParseUint(text, 10, 64)
	if err != nil {
		t.Fatalf(`LIMPET_SIM_SEED is %q, want a number or "random"`, text)
	}
	return seed
}

func runFromEnvironment(t *testing.T) {
	sc := scenario{
		Seed: chosenSeed(t), Hosts: int(positive(t, "LIMPET_SIM_HOSTS")), Store: os.Getenv("LIMPET_SIM_STORE"),
		Workloads: names("LIMPET_SIM_WORKLOADS"), Faults: names("LIMPET_SIM_FAULTS"), Points: names("LIMPET_SIM_POINTS"),
	}
	if file := os.Getenv(outcomeVariable); file != "" {
		if err := os.WriteFile(file, mustJSON(run(t, sc)), 0o600); err != nil {
			t.Fatal(err)
		}
		return
	}
	if !replay.Enabled {
		fmt.Println(withoutReplay)
	}
	seeds, hours := positive(t, "LIMPET_SIM_SEEDS"), positive(t, "LIMPET_SIM_HOURS")
	if seeds == 0 && hours == 0 {
		fmt.Println("trace", run(t, sc).Trace)
		return
	}
	l := &longRun{
		t: t, first: sc, twice: os.Getenv("LIMPET_SIM_TWICE") != "",
		maxSeeds: cmp.Or(int(math.Ceil(seeds)), math.MaxInt), maxHours: cmp.Or(hours, math.Inf(1)),
	}
	if l.twice && !replay.Enabled {
		t.Fatal("traces cannot be compared without replay")
	}
	l.run()
}

// command returns the command that runs a scenario alone.
func (sc scenario) command() string {
	command := fmt.Sprint("make sim-seed SEED=", sc.Seed)
	set := func(name string, values ...string) {
		if value := strings.Join(values, ","); value != "" {
			command += " LIMPET_SIM_" + name + "=" + value
		}
	}
	set("WORKLOADS", sc.Workloads...)
	set("FAULTS", sc.Faults...)
	set("POINTS", sc.Points...)
	set("STORE", sc.Store)
	set("LARGE", os.Getenv("LIMPET_SIM_LARGE"))
	if sc.Hosts > 0 {
		set("HOSTS", strconv.Itoa(sc.Hosts))
	}
	return command
}

func testFlag(name string) string { return flag.Lookup("test." + name).Value.String() }

// longRun runs consecutive seeds on all cores, until it reaches one of its limits.
type longRun struct {
	t        *testing.T
	first    scenario
	maxSeeds int
	maxHours float64 // simulated
	twice    bool    // each seed runs again with debug logs, and must have the same trace

	mu      sync.Mutex
	started int
	sum     totals
	cpu     time.Duration
	failed  []uint64
}

func (l *longRun) run() {
	var wg sync.WaitGroup
	for range cores {
		wg.Go(func() {
			for sc, ok := l.next(); ok; sc, ok = l.next() {
				o, err := l.runSeed(sc)
				l.record(sc.Seed, o, err)
			}
		})
	}
	wg.Wait()
	for _, what := range slices.Sorted(maps.Keys(l.sum.Counts)) {
		l.t.Logf("%9d %s", l.sum.Counts[what], what)
	}
	for _, name := range invariant.Cases() {
		if l.sum.Counts[name] == 0 {
			l.t.Logf("never reached: %s", name)
		}
	}
	hours := l.sum.Simulated.Hours()
	l.t.Logf("seeds %d to %d: %d runs, %d failed; %.1f simulated hours in %.1f CPU-minutes: %.2f hours per CPU-minute",
		l.first.Seed, l.first.Seed+uint64(l.started)-1, l.sum.Runs, len(l.failed), hours, l.cpu.Minutes(), hours/l.cpu.Minutes())
	if len(l.failed) > 0 {
		slices.Sort(l.failed)
		l.t.Logf("failed seeds: %v", l.failed)
	}
}

func (l *longRun) next() (sc scenario, ok bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	givenUp := len(l.failed) > 0 && testFlag("failfast") == "true"
	if givenUp || l.started >= l.maxSeeds || l.sum.Simulated.Hours() >= l.maxHours {
		return sc, false
	}
	sc = l.first
	sc.Seed += uint64(l.started)
	l.started++
	return sc, true
}

func (l *longRun) record(seed uint64, o outcome, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	o.Simulated = cmp.Or(o.Simulated, faultTime) // so that the run ends even if every seed crashes
	l.sum.add(o)
	if err != nil {
		l.failed = append(l.failed, seed)
		l.t.Errorf("seed %d: %v", seed, err)
	} else if testing.Verbose() {
		fmt.Printf("seed %d passed with trace %s\n", seed, o.Trace)
	}
}

func (l *longRun) runSeed(sc scenario) (outcome, error) {
	o, err := l.runProcess(sc.Seed)
	if err != nil || !l.twice {
		return o, err
	}
	again, err := l.runProcess(sc.Seed, debugVariable+"=1", "LIMPET_SIM_LOG="+l.t.TempDir())
	if again.Trace != o.Trace {
		err = errors.Join(fmt.Errorf("trace %s, but %s with debug logs. Compare the histories of two runs of:\n\t%s DEBUG=traffic",
			o.Trace, again.Trace, sc.command()), err)
	}
	return o, err
}

// runProcess runs a seed in a child process, which takes the rest of its scenario from the environment.
func (l *longRun) runProcess(seed uint64, env ...string) (o outcome, err error) {
	program, err := os.Executable()
	if err != nil {
		return o, err
	}
	dir, err := os.MkdirTemp(testFlag("gocoverdir"), "seed")
	if err != nil {
		return o, err
	}
	defer func() { err = errors.Join(err, adoptCoverage(dir), os.RemoveAll(dir)) }()
	file := filepath.Join(dir, "outcome")
	cmd := exec.Command(program, "-test.run=^TestSimulation$", fmt.Sprint("-test.timeout=", seedTimeout))
	if testFlag("gocoverdir") != "" {
		cmd.Args = append(cmd.Args, "-test.gocoverdir="+dir)
	}
	cmd.Env = slices.Concat(os.Environ(), env,
		[]string{fmt.Sprint("LIMPET_SIM_SEED=", seed), outcomeVariable + "=" + file, commitVariable + "=" + commit()})
	out, failure := cmd.CombinedOutput()
	if state := cmd.ProcessState; state != nil {
		l.mu.Lock()
		l.cpu += state.UserTime() + state.SystemTime()
		l.mu.Unlock()
	}
	text, err := os.ReadFile(file)
	if err == nil {
		err = json.Unmarshal(text, &o)
	}
	if failure != nil {
		return o, fmt.Errorf("%w\n%s", failure, out)
	}
	return o, err
}

// adoptCoverage adds the counters that a child process has written to this process's profile. Children do not write
// to its directory themselves, as each would read the counters of all others.
func adoptCoverage(dir string) error {
	counters, err := filepath.Glob(filepath.Join(dir, "covcounters.*"))
	for _, file := range counters {
		err = errors.Join(err, os.Rename(file, filepath.Join(testFlag("gocoverdir"), filepath.Base(file))))
	}
	return err
}
