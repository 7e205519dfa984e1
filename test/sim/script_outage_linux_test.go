package sim

import (
	"testing"
	"time"
)

func TestScriptedRestartInPlaceAtADeadline(t *testing.T) {
	runScript(t, 1, func(s *script) {
		w := beginShowdowns(s, 500*time.Millisecond)
		s.restartInPlace(s.r, s.hosts[0], func(random, *process, *launch) {
			w.move()
			time.Sleep(time.Second)
		})
		w.check(nil)
	})
}
