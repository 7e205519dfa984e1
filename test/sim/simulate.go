package sim

import (
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/internal/base/sys/fault"
	"github.com/limpet-games/limpet/internal/base/sys/invariant"
	"github.com/limpet-games/limpet/test/replay"
)

// A trial is a scenario under one schedule of goroutines.
type trial struct {
	scenario scenario
	schedule uint64 // a seed
	command  string // repeats the trial
}

// simulate calls f in virtual time with a cluster that has not started, and shuts the cluster down afterwards. It
// returns the hash of the run's trace. If the run fails in any way, it reports how to repeat it, and keeps its history.
// Only one can run at a time, as fault points are global.
func simulate(t *testing.T, tr trial, f func(*testing.T, *simulation)) (trace string) {
	t.Helper()
	files, dir := writeSecrets(t), t.TempDir()
	rec := startRecording(t, tr)
	defer rec.close(t)
	defer detectDeadlock(tr.scenario.Seed)()
	schedule := replay.Schedule{Seed: tr.schedule, Order: replay.OrderOf(tr.schedule), Preemptible: preemptible}
	replay.Test(t, schedule, func(t *testing.T) {
		s := newSimulation(tr.scenario)
		s.files, s.dir = files, dir
		// Hosts count the lines that rooms log, so another level could change the run. Only the history leaves lines out.
		s.logLevel, s.keepsDebug = zerolog.DebugLevel, os.Getenv(debugVariable) != ""
		rec.attach(s)
		defer fault.Hook(s.reached)()
		if s.Seed%5 != 0 { // or the ring of a SQLite store would hardly be filled twice
			defer fault.Hasten(20)()
		}
		defer invariant.Observe(invariant.Observer{
			Violated: func(subject, text string) { s.failf(subject, "invariant violated: %s", text) },
			Reached:  func(name string) { s.count(name, 1) },
		})()
		defer s.shutDown()
		f(t, s)
	})
	return rec.complete()
}

// preemptible reports whether a function is part of what Limpet ships. It leaves out the counting of log lines, so that
// adding one does not change the order of goroutines.
func preemptible(function string) bool {
	name, ours := strings.CutPrefix(function, "github.com/limpet-games/limpet/")
	isIn := func(prefix string) bool { return strings.HasPrefix(name, prefix) }
	return ours && !slices.ContainsFunc([]string{"test/", "internal/base/callstats."}, isIn)
}
