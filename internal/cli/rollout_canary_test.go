package cli

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/internal/ops/rollout"
)

func slowTick(_ time.Duration, s *second) { s.skipped, s.lag = 0.75, time.Second }

// withBuild makes the hosts behave in some way while they run build v2, and installs that.
func (c *modelCluster) withBuild(behave func(age time.Duration, s *second)) {
	c.install("v2", "g1")
	c.behave = func(n *modelNode, age time.Duration, s *second) {
		if n.build == "v2" {
			behave(age, s)
		}
	}
}

func TestCanaryHaltsBadBuildsWithinAMinute(t *testing.T) {
	for name, bad := range map[string]struct {
		from   time.Duration // the first symptom
		behave func(age time.Duration, s *second)
		says   string
	}{
		"slow tick": {0, slowTick, "build v2 is worse than build v1: rooms of kind reef skip 75% of their ticks (before: 0%; other hosts: 0%)"},
		"panic":     {time.Minute, func(_ time.Duration, s *second) { s.panics = 1 }, "build v2 is failing"},
		"loss":      {time.Minute, func(_ time.Duration, s *second) { s.lost = 1 }, "build v2 has no place for stored data"},
		"crash":     {time.Minute, func(_ time.Duration, s *second) { s.crash = true }, "host-1 has crashed"},
		"lag":       {time.Minute, func(_ time.Duration, s *second) { s.lag = 80 * time.Millisecond }, "rooms of kind reef lag by "},
		"takes all cores": {0, func(_ time.Duration, s *second) { s.skipped, s.cpu, s.waited, s.stalled = 0.4, 1.5, 1, 0.6 },
			"skip 40% of their ticks"},
		"slow on a noisy machine": {0, func(_ time.Duration, s *second) { s.skipped, s.waited, s.stalled = 0.75, 0.5, 0.15 }, "skip 75%"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := newModelCluster(t)
				c.withBuild(func(age time.Duration, s *second) {
					if age >= bad.from {
						bad.behave(age, s)
					}
				})
				took := c.rollout("", 1, "v2 v1 v1 g1", "halted at host-1, after 0 of 3", bad.says, "to roll back, run limpet rollout --undo")
				if took > bad.from+time.Minute {
					t.Errorf("halted after %s", took)
				}
				c.rollout("--undo", 0, "v1 v1 v1 g1", "rolled back: host-1\n")
			})
		})
	}
}

// One costly room does not lag, so it halts nothing. The health checks name it.
func TestRolloutNamesAHotRoom(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newModelCluster(t)
		c.withBuild(func(_ time.Duration, s *second) { s.cpu += 0.3 })
		c.problems = []api.Problem{{Title: "Rooms are costly", Detail: "reef/7", Nodes: []string{"host-2"}, After: &api.NewBuild{Build: "v2"}}}
		c.rollout("", 0, "v2 v2 v2 g1", "warning: Rooms are costly: reef/7")
	})
}

func TestCanaryPassesHealthyBuilds(t *testing.T) {
	const passes = "host-1 shows no regression in rooms of kind reef"
	for name, good := range map[string]struct {
		behave func(n *modelNode, age time.Duration, s *second)
		says   string
	}{
		"a game that always lags": {func(_ *modelNode, _ time.Duration, s *second) {
			s.skipped, s.lag = 0.1+0.1*rand.Float64(), 100*time.Millisecond+rand.N(100*time.Millisecond)
		}, passes},
		"a game that always panics": {func(_ *modelNode, age time.Duration, s *second) {
			if age%(20*time.Second) == 19*time.Second {
				s.panics = 1
			}
		}, passes},
		"all hosts lag and grow from now on": {func(n *modelNode, age time.Duration, s *second) {
			if n.build == "v2" || age > time.Hour+10*time.Second {
				s.skipped, s.leaked = 0.3, 2
			}
		}, passes},
		"a hiccup every 30 s": {func(n *modelNode, age time.Duration, s *second) {
			if n.build == "v2" && age%(30*time.Second) == 0 {
				s.skipped = 0.9
			}
		}, passes},
		"players arrive": {func(n *modelNode, _ time.Duration, s *second) {
			if n.build == "v2" {
				n.rooms, s.leaked = n.rooms+1, 3
			}
		}, passes},
		"the canary's machine stalls": {func(n *modelNode, _ time.Duration, s *second) {
			if n.build == "v2" && n.name == "host-1" {
				s.skipped, s.lag, s.stalled = 0.3, 90*time.Millisecond, 0.4
			}
		}, "no verdict on host-1: its rooms lagged, but its machine was short of CPU\nhost-2 restarted"},
		"a neighbour takes the canary's cores": {func(n *modelNode, _ time.Duration, s *second) {
			if s.cpu = 0.6; n.build == "v2" && n.name == "host-1" {
				s.skipped, s.cpu, s.waited = 0.25, 0.5, 0.5
			}
		}, "host-2 shows no regression"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := newModelCluster(t)
				c.install("v2", "g2")
				c.behave = good.behave
				c.rollout("--watch-for 0s --canary 90s", 0, "v2 v2 v2 g2", good.says)
			})
		})
	}
}

func TestCanaryIsAHostWithRooms(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newModelCluster(t)
		c.withBuild(slowTick)
		c.nodes[0].rooms = 0
		c.rollout("", 1, "v1 v2 v1 g1", "host-2 is the canary: comparing it with its own past and with host-3")
		c.rollout("host-1", 0, "v2 v2 v1 g1", "no upgraded host had rooms to compare")
		c.rollout("", 1, "v2 v2 v1 g1", "halted at host-2", "(before: 0%; other hosts: 0%)")

		c.install("v3", "g1")
		c.nodes[1].rooms, c.nodes[2].rooms = 0, 0
		if took := c.rollout("", 0, "v3 v3 v3 g1", "no rooms are running"); took > 4*rollout.DefaultWatch+time.Second {
			t.Errorf("an empty cluster took %s", took)
		}
	})
}

// The build on which a rollout has halted is no reference for the next one, and no build to go back to.
func TestCanaryAfterAHalt(t *testing.T) {
	for others, hosts := range map[string]int{"": 1, " v1 v1": 3} {
		synctest.Test(t, func(t *testing.T) {
			c := newModelCluster(t)
			c.nodes = slices.Delete(c.nodes, hosts, 3)
			c.behave = func(n *modelNode, _ time.Duration, s *second) {
				if n.build == "v2" || n.build == "v3" {
					s.skipped = 0.15 // too little to fail without a reference
				}
			}
			for _, build := range []string{"v2", "v2", "v3"} {
				c.install(build, "g1")
				c.rollout("", 1, build+others+" g1", "build "+build+" is worse than build v1", "(before: 0%", "rollout --undo")
			}
			c.rollout("--undo", 0, "v1"+others+" g1")

			all := strings.Repeat("v3 ", hosts) + "g1"
			c.rollout("", 1, "v3"+others+" g1")
			c.rollout("--canary 0", 0, all)
			if took := c.rollout("", 0, all); took > 21*time.Second {
				t.Errorf("an accepted build was on trial for %s", took)
			}
		})
	}
}

// The rooms of an isolated kind leave a host that restarts.
func TestCanaryGetsItsRoomsLater(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newModelCluster(t)
		c.install("v2", "g1")
		c.behave = func(n *modelNode, age time.Duration, s *second) {
			if n.build != "v2" {
				return
			}
			if n.rooms = 0; n.name == "host-1" && c.nodes[1].build == "v2" {
				n.rooms = 6
				slowTick(age, s)
			}
		}
		c.rollout("", 1, "v2 v2 v1 g1", "halted at host-1", "skip 75%")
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
			c.withBuild(slowTick)
			if took := c.rollout(args, 0, "v2 v2 v2 g1"); took > want {
				t.Errorf("%s took %s", args, took)
			}
			if took := c.rollout("", 0, "v2 v2 v2 g1"); took > 21*time.Second {
				t.Errorf("the same build took %s", took)
			}
			c.rollout("--canary 1s", 2, "v2 v2 v2 g1", "want 0, or at least 3s")
		})
	}
}

func TestCanaryFailsAfterItsTrial(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newModelCluster(t)
		c.withBuild(func(age time.Duration, s *second) {
			if age > 16*time.Second {
				s.panics = 1
			}
		})
		c.rollout("--canary 10s", 1, "v2 v2 v1 g1", "no regression", "halted at host-1", "is failing")
	})
}

func TestCanaryCrashesDuringTheNextTrial(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newModelCluster(t)
		c.nodes[1].kind = "duel"
		c.withBuild(func(age time.Duration, s *second) { s.crash = age > 110*time.Second })
		began := time.Now()
		c.rollout("--canary 90s", 1, "v2 v2 v1 g1", "host-2 is the canary", "halted at host-1", "host-1 has crashed")
		if took := time.Since(began); took > 130*time.Second {
			t.Errorf("the rollout halted after %s", took)
		}
	})
}

// An interrupted rollout leaves what one without a canary does.
func TestCanaryOfAnUnfinishedRollout(t *testing.T) {
	for next, want := range map[string]string{"v2": "v1 v2 v1 g1", "v3": "v3 v3 v3 g1"} {
		synctest.Test(t, func(t *testing.T) {
			c := newModelCluster(t)
			c.withBuild(func(_ time.Duration, s *second) { s.skipped = 0.15 })
			c.rollout("--canary 0 host-2", 0, "v1 v2 v1 g1")
			c.install(next, "g1")
			c.rollout("", map[string]int{"v2": 1}[next], want, "host-2 is the canary", "with host-1, host-3")
			c.rollout("--undo", 0, "v1 v1 v1 g1")
		})
	}
}

func TestLostDataHaltsUnlessForced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newModelCluster(t)
		c.withBuild(func(_ time.Duration, s *second) { s.lost = 1 })
		c.rollout("--canary 0", 1, "v2 v1 v1 g1", "no place for stored data")
		c.rollout("--canary 0", 1, "v2 v1 v1 g1", "no place for stored data")
		c.rollout("--canary 0 --force", 0, "v2 v2 v2 g1")
	})
}

func TestFewPlayersShortenTheTrials(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newModelCluster(t)
		c.nodes = slices.Delete(c.nodes, 2, 3)
		c.players, c.nodes[1].kind = 1, "profile"
		c.withBuild(func(age time.Duration, s *second) { s.crash = age > 80*time.Second })
		c.rollout("", 1, "v2 v2 g1", "host-1 has crashed") // after both trials
		c.install("v3", "g1")
		if took := c.rollout("", 0, "v3 v3 g1", "host-2 shows no regression"); took > 100*time.Second {
			t.Errorf("the default rollout took %s", took)
		}
		c.install("v4", "g1")
		c.rollout("--canary 90s", 0, "v4 v4 g1", "for 1m30s")
	})
}
