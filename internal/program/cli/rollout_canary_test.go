package cli

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/internal/ops/health"
	"github.com/limpet-games/limpet/internal/ops/rollout"
)

// withBuild makes the hosts behave in some way while they run build v2, and installs that.
func (c *modelCluster) withBuild(behave func(age time.Duration, s *second)) {
	c.install("v2", "g1")
	c.behave = func(n *modelNode, age time.Duration, s *second) {
		if n.build == "v2" {
			behave(age, s)
		}
	}
}

// withProblem installs build v2, and gives the hosts a critical problem in kind reef while has reports so.
func (c *modelCluster) withProblem(condition *health.Condition, has func(n *modelNode, age time.Duration) bool) {
	c.install("v2", "g1")
	c.diagnose = func(n *modelNode) []api.Problem {
		if n.isGateway() || !has(n, time.Since(n.began)) {
			return nil
		}
		p := condition.On(n.name, "reef/7")
		p.Severity, p.Kinds = api.Critical, []string{"reef"}
		if n.build != "v1" {
			p.After = &api.NewBuild{Build: n.build}
		}
		return []api.Problem{p}
	}
}

func ofNewBuild(n *modelNode, age time.Duration) bool { return n.build == "v2" && age > 20*time.Second }

// wantRefused checks that no host would start the installed build.
func (c *modelCluster) wantRefused() {
	c.t.Helper()
	for _, n := range c.nodes {
		if !n.isGateway() && !n.refused {
			c.t.Errorf("%s would start with build %s", n.name, n.installed)
		}
	}
}

func TestBadBuildsAreRolledBack(t *testing.T) {
	const from = time.Minute // the first symptom
	failing := func(fail func(*second)) func(*modelCluster) {
		return func(c *modelCluster) {
			c.withBuild(func(age time.Duration, s *second) {
				if age >= from {
					fail(s)
				}
			})
		}
	}
	with := func(condition *health.Condition) func(*modelCluster) {
		return func(c *modelCluster) {
			c.withProblem(condition, func(n *modelNode, age time.Duration) bool { return n.build == "v2" && age >= from })
		}
	}
	for says, prepare := range map[string]func(*modelCluster){
		"build v2 is failing":                   failing(func(s *second) { s.panics = 1 }),
		"build v2 has no place for stored data": failing(func(s *second) { s.lost = 1 }),
		"host-1 has crashed":                    failing(func(s *second) { s.crash = true }),
		"reef/7 [errors:reef]":                  with(health.HandlersFail),
		"reef/7 [undecodable:reef]":             with(health.InputsUndecodable),
		"too slow: reef/7 [slow:reef]":          with(health.CodeSlow),
	} {
		t.Run(says, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := newModelCluster(t)
				prepare(c)
				took := c.rollout("", 1, "v1 v1 v1 g1", "halted at host-1, after 0 of 3", says, "rolled back: host-1\n")
				if c.wantRefused(); took > from+15*time.Second {
					t.Errorf("rolled back after %s", took)
				}
				c.rollout("--undo", 0, "v1 v1 v1 g1", "nothing to undo")
			})
		})
	}
}

func TestProblemsThatAreNotTheBuildsHaltNothing(t *testing.T) {
	began := func(n *modelNode, age time.Duration) bool { return n.build == "v2" || age > time.Hour+time.Second }
	for name, c := range map[string]struct {
		condition *health.Condition
		has       func(*modelNode, time.Duration) bool
	}{
		"a game that always lags":  {health.CodeSlow, func(*modelNode, time.Duration) bool { return true }},
		"a service goes down":      {health.HandlersFail, began},
		"the machine is busy":      {health.HostBusy, ofNewBuild},
		"memory grows, as a cache": {health.MemoryGrowing, ofNewBuild},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				m := newModelCluster(t)
				m.withProblem(c.condition, c.has)
				m.rollout("", 0, "v2 v2 v2 g1", "warning: "+c.condition.Title, "health: All is well\nrolled out")
				for _, n := range m.nodes {
					if n.change != nil && n.change.OnTrial {
						t.Errorf("%s is still on trial", n.name)
					}
				}
			})
		})
	}
}

func TestAGameThatAlwaysPanicsPasses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newModelCluster(t)
		c.install("v2", "g2")
		c.behave = func(_ *modelNode, age time.Duration, s *second) {
			if age%(20*time.Second) == 19*time.Second {
				s.panics = 1
			}
		}
		c.rollout("", 0, "v2 v2 v2 g2")
	})
}

func TestCanaryHasTheFullestRoom(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newModelCluster(t)
		c.withProblem(health.CodeSlow, ofNewBuild)
		c.nodes[0].rooms = 0
		c.rollout("", 1, "v1 v1 v1 g1", "host-2 is the canary")
		c.nodes[2].fullest = 30
		c.rollout("", 1, "v1 v1 v1 g1", "halted at host-3, after 0 of 3")
		c.nodes[1].rooms, c.nodes[2].rooms = 0, 0
		if took := c.rollout("", 0, "v2 v2 v2 g1", "no rooms are running"); took > 4*rollout.DefaultWatch+time.Second {
			t.Errorf("an empty cluster took %s", took)
		}
	})
}

func TestHostsAfterTheCanaryAreJudged(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newModelCluster(t)
		c.withProblem(health.HandlersFail, func(n *modelNode, age time.Duration) bool { return n.name == "host-3" && ofNewBuild(n, age) })
		c.rollout("", 1, "v1 v1 v1 g1", "halted at host-3, after 3 of 3", "rolled back: host-1, host-2, host-3")
	})
}

func TestCanaryFailsAfterItsTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newModelCluster(t)
		c.withBuild(func(age time.Duration, s *second) { s.crash = age > 12*time.Second })
		c.rollout("--canary 10s", 1, "v1 v1 v1 g1", "host-2 restarted, build v2", "halted at host-1", "has crashed")
	})
}

func TestAHaltLeavesEarlierRolloutsAlone(t *testing.T) {
	afterRollout(t, func(c *modelCluster) {
		c.behave = func(n *modelNode, age time.Duration, s *second) { s.crash = n.restarts > 1 && age == time.Second }
		c.rollout("", 1, "v2 v2 v2 g2", "has crashed")
	})
}

func TestAHaltTakesBackTheWholeBuild(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newModelCluster(t)
		c.withProblem(health.CodeSlow, func(n *modelNode, age time.Duration) bool { return n.name != "host-2" && ofNewBuild(n, age) })
		c.rollout("host-2", 0, "v1 v2 v1 g1")
		c.rollout("", 1, "v1 v1 v1 g1", "rolled back: host-1, host-2")
	})
}

func TestAHaltKeepsABuildWhoseStateThePreviousCannotRead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newModelCluster(t)
		c.withProblem(health.CodeSlow, ofNewBuild)
		c.plan.Older = true
		c.rollout("", 1, "v2 v1 v1 g1", "roll out a build with a fix")
	})
}

func TestUndoWithoutAPreviousBuildNamesOtherWays(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		newModelCluster(t).rollout("--undo", 1, "v1 v1 v1 g1", "no node has kept a previous build", "kubectl rollout undo")
	})
}

func TestCanaryKeepsThePaceOfScripts(t *testing.T) {
	for args, want := range map[string]time.Duration{"--watch-for 200ms": 2 * time.Second, "--canary 0": 21 * time.Second} {
		synctest.Test(t, func(t *testing.T) {
			c := newModelCluster(t)
			c.withProblem(health.CodeSlow, ofNewBuild)
			if took := c.rollout(args, 0, "v2 v2 v2 g1"); took > want {
				t.Errorf("%s took %s", args, took)
			}
			if took := c.rollout("", 0, "v2 v2 v2 g1"); took > 21*time.Second {
				t.Errorf("the same build took %s", took)
			}
		})
	}
}

func TestLostDataHaltsUnlessAccepted(t *testing.T) {
	for _, consent := range []string{"--force", "--accept lost:reef"} {
		synctest.Test(t, func(t *testing.T) {
			c := newModelCluster(t)
			c.withBuild(func(_ time.Duration, s *second) { s.lost = 1 })
			c.rollout("--canary 0", 1, "v1 v1 v1 g1", "no place for stored data")
			c.rollout("--canary 0 "+consent, 0, "v2 v2 v2 g1")
		})
	}
}

func TestFewPlayersShortenTheCanary(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newModelCluster(t)
		c.players = 1
		c.withBuild(func(age time.Duration, s *second) { s.crash = age > 80*time.Second })
		c.rollout("", 1, "v1 v1 v1 g1", "canary for 30s", "host-1 has crashed") // after the other hosts have restarted
		c.install("v3", "g1")
		if took := c.rollout("", 0, "v3 v3 v3 g1"); took > 100*time.Second {
			t.Errorf("the default rollout took %s", took)
		}
		c.install("v4", "g1")
		c.rollout("--canary 90s", 0, "v4 v4 v4 g1", "for 1m30s")
	})
}
