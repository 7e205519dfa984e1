package sim

import (
	"strings"
	"testing"
	"time"

	"github.com/limpet-games/limpet/internal/base/sys/version"
)

// A cluster goes through two releases under a player. A node that skips one never gets ready, and costs the others nothing.
func TestScriptedNodeThatSkipsAReleaseExits(t *testing.T) {
	runScript(t, 2, func(s *script) {
		s.serve(jammedKind)
		c := s.newCommuter("jammed/a")
		defer c.Close()
		install := func(n *node, ahead version.Release) {
			n.ahead = ahead
			s.replace(n)
			time.Sleep(propagationTime)
			c.pass()
		}
		wantRefusal := func(n *node, ahead version.Release) {
			defer install(n, n.ahead)
			defer n.stopping.Store(false)
			n.stopping.Store(true)
			n.ahead = ahead
			s.current(n).kill()
			s.start(n)
			p := s.current(n)
			for end := time.Now().Add(time.Minute); !p.Dead(); time.Sleep(time.Millisecond) {
				if p.daemon.Ready() || time.Now().After(end) {
					s.failf(n.name, "runs two releases away from its cluster")
					return
				}
			}
			<-p.ended
			if advice := "bring all nodes to " + (version.Current + 1).String(); p.exit == nil || !strings.Contains(p.exit.Error(), advice) {
				s.failf(n.name, "exits with %v, want %q", p.exit, advice)
			}
			c.pass()
		}
		wantRefusal(s.hosts[0], 2)
		wantRefusal(s.gateways[0], 2)
		for _, ahead := range []version.Release{1, 2} {
			for _, n := range s.nodes {
				install(n, ahead)
			}
		}
		wantRefusal(s.hosts[1], 0)
	})
}
