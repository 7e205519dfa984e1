package sim

import "time"

// A mixer is a workload whose final checks need the newest build on all hosts, because older ones keep calls for it.
type mixer interface{ needsNewest() }

// finishRollouts brings all hosts to the newest build if a workload needs that.
func (s *simulation) finishRollouts() {
	r := newRandom(s.Seed, "last rollout")
	for _, w := range s.workloads {
		if _, ok := w.(mixer); ok && !s.failed() {
			time.Sleep(settleTime)
			s.rollOutNewest(r)
		}
	}
}

func (s *simulation) rollOutNewest(r random) {
	const newest = builds - 1
	s.mu.Lock()
	s.nextBuild = func() int { return newest }
	s.mu.Unlock()
	s.setRound([]faultKind{rollout})
	defer s.setRound(nil)
	s.inject(r, rollout)
	for _, n := range s.hosts {
		if s.current(n).build != newest { // it cannot restart in place
			s.inject(r, faultKind{"stop-host", losesHost, disrupts, func(s *simulation, r random) { s.stop(r, n) }})
		}
	}
	s.awaitReady()
}
