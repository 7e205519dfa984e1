package sim

import (
	"testing"
	"time"
)

func TestScriptedClientsThroughARolloutAndBack(t *testing.T) {
	runScript(t, 2, func(s *script) {
		w := newUpdates(s.simulation, s.r).(*updates)
		s.serveKindsOf(w)
		all := w.connectAll()
		for _, step := range []struct{ host, version int }{{0, 3}, {1, 3}, {0, 1}} {
			w.install(step.version)
			s.replace(s.hosts[step.host])
			time.Sleep(3 * propagationTime)
			w.verify(all)
		}
		for _, x := range all {
			x.close()
		}
	})
}
