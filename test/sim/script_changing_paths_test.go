package sim

import (
	"fmt"
	"testing"
	"time"
)

// A player moves from a fast network to one on which a handshake takes seconds. Her first attempt there must succeed.
func TestScriptedSlowerNetworkIsFound(t *testing.T) {
	runScript(t, 1, func(s *script) {
		w := servePaths(s)
		for _, rtt := range []time.Duration{1400 * time.Millisecond, 2800 * time.Millisecond} {
			s.background.Go(func() {
				w.roam(fmt.Sprintf("slower-%v-", rtt), 40*time.Millisecond, 100*time.Millisecond, func(p *roamer) {
					time.Sleep(betweenMishaps)
					p.Sever(bothWays)
					s.net.SetDelayOf(p.IP(), rtt/2)
					took, limit := p.timeToPlay(), p.promptly()+4*rtt
					if took > limit {
						s.failf(p.name, "plays again after %v, want at most %v", took, limit)
					}
					before := p.member.Dials()
					time.Sleep(time.Minute)
					if dials := p.member.Dials() - before; dials > 0 {
						s.failf(p.name, "has made %d more attempts on a path that works", dials)
					}
				})
			})
		}
	})
}

// A player's sockets close or go silent every few seconds. She is back as promptly the last time as the first.
func TestScriptedFlappingBuildsUpNoDelay(t *testing.T) {
	runScript(t, 1, func(s *script) {
		w := servePaths(s)
		flap := func(name string, cut func(*roamer)) {
			w.roam(name, 40*time.Millisecond, 100*time.Millisecond, func(p *roamer) {
				for i := range 20 {
					time.Sleep(3 * time.Second)
					cut(p)
					if took := p.timeToPlay(); took > p.promptly() {
						s.failf(p.name, "plays %v after break %d, want at most %v", took, i+1, p.promptly())
						return
					}
				}
			})
		}
		s.background.Go(func() { flap("closed", func(p *roamer) { p.Reset() }) })
		s.background.Go(func() { flap("silenced", func(p *roamer) { p.Sever(bothWays) }) })
	})
}

// Connections that end as soon as they are welcomed are no reason to stop backing off.
func TestScriptedUselessConnectionsCauseNoStorm(t *testing.T) {
	runScript(t, 1, func(s *script) {
		servePaths(s).roam("ann", 40*time.Millisecond, time.Second, func(p *roamer) {
			before := p.member.Dials()
			for end := time.Now().Add(time.Minute); time.Now().Before(end); time.Sleep(100 * time.Millisecond) {
				if p.member.Room.Status().Connected {
					p.Reset()
				}
			}
			// There are six while the delay grows, and then one in 5 s on average. Without a backoff, there are 150.
			if dials := p.member.Dials() - before; dials > 40 {
				s.failf(p.name, "has made %d attempts to connect in a minute", dials)
			}
		})
	})
}
