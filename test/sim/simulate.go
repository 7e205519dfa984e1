package sim

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/internal/sys/fault"
)

// simulate runs a scenario and returns its history. Only one can run at a time, as fault points are global.
func simulate(t *testing.T, sc scenario, logLevel zerolog.Level) (s *simulation, simulated time.Duration) {
	files := writeSecrets(t)
	defer detectDeadlock(sc.Seed)()
	synctest.Test(t, func(*testing.T) {
		s = newSimulation(sc)
		s.files, s.logLevel = files, logLevel
		defer fault.Hook(s.reached)()
		fault.Bystanders.Store(pick(newRandom(sc.Seed, "crowd"), []int64{0, 0, 10_000}))
		defer fault.Bystanders.Store(0)
		s.run()
		simulated = s.now()
		s.shutDown()
	})
	return s, simulated
}
