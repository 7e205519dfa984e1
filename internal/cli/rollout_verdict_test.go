package cli

import (
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/internal/ops/health"
)

// slowOn makes build v2 slow on one host.
func (c *modelCluster) slowOn(host string) {
	c.install("v2", "g1")
	c.behave = func(n *modelNode, age time.Duration, s *second) {
		if n.build == "v2" && n.name == host {
			slowTick(age, s)
		}
	}
}

func TestCanaryHasTheFullestRooms(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newModelCluster(t)
		c.slowOn("host-3")
		c.nodes[0].fullest, c.nodes[2].fullest = 3, 30
		c.rollout("", 1, "v1 v1 v2 g1", "halted at host-3, after 0 of 3")
		c.rollout("--undo", 0, "v1 v1 v1 g1")
		c.nodes[1].kind, c.nodes[1].fullest = "lobby", 100
		c.rollout("", 1, "v2 v2 v2 g1", "host-1 shows no regression", "halted at host-3", "skip 75%")
	})
}

func TestEveryKindGetsACanary(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newModelCluster(t)
		for i := 4; i <= 5; i++ {
			n := *c.nodes[0]
			n.name = fmt.Sprint("host-", i)
			c.nodes = slices.Insert(c.nodes, i-1, &n)
		}
		for i, n := range c.nodes {
			n.kind = fmt.Sprint("kind", i+1)
		}
		c.slowOn("host-5")
		c.rollout("--canary 10s", 1, "v2 v2 v2 v2 v2 g1", "halted at host-5", "rooms of kind kind5 skip")
	})
}

func TestVerdictEndsACanarysTrialEarly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newModelCluster(t)
		m.install("v2", "g1")
		m.diagnose = func(n *modelNode) []api.Problem {
			if n.build != "v2" || time.Since(n.began) < 10*time.Second {
				return nil
			}
			p := health.GoroutinesLeak.On(n.name, "grew by 300")
			p.After = &api.NewBuild{Build: n.build}
			return []api.Problem{p}
		}
		began := time.Now()
		m.rollout("--canary 90s", 1, "v2 v1 v1 g1", "halted at host-1", "grew by 300")
		if took := time.Since(began); took > 30*time.Second {
			t.Errorf("the rollout halted after %s", took)
		}
	})
}

func TestRolloutEndsWithTheVerdict(t *testing.T) {
	for name, c := range map[string]struct {
		condition *health.Condition
		builds    []string // that have the problem
		status    int
		says      string
	}{
		"healthy":      {health.CodeSlow, nil, 0, "health: All is well\nrolled out"},
		"slow code":    {health.CodeSlow, []string{"v2"}, 1, "halted at host-3, after 3 of 3 nodes: The game's code is too slow: reef/7"},
		"as before":    {health.CodeSlow, []string{"v1", "v2"}, 0, "warning: The game's code is too slow"},
		"busy machine": {health.HostBusy, []string{"v2"}, 0, "warning: Hosts are short of CPU"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				m := newModelCluster(t)
				m.install("v2", "g1")
				m.diagnose = func(n *modelNode) []api.Problem {
					if n.name != "host-3" || !slices.Contains(c.builds, n.build) || time.Since(n.began) < 20*time.Second {
						return nil
					}
					p := c.condition.On(n.name, "reef/7")
					p.Severity, p.Kinds, p.After = api.Critical, []string{"reef"}, &api.NewBuild{Build: n.build}
					return []api.Problem{p}
				}
				m.rollout("--canary 30s", c.status, "v2 v2 v2 g1", c.says)
				if c.status != 0 { // the halted build is no excuse
					m.rollout("--canary 30s", 1, "v2 v2 v2 g1", "halted at host-3")
				}
			})
		})
	}
}
