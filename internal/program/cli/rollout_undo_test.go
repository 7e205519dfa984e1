package cli

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/limpet-games/limpet/internal/ops/api"
)

const quickly = "--watch-for 100ms "

// afterRollout runs a test on a cluster that has gone from builds v1 and g1 to v2 and g2.
func afterRollout(t *testing.T, test func(*modelCluster)) {
	synctest.Test(t, func(t *testing.T) {
		c := newModelCluster(t)
		c.install("v2", "g2")
		c.rollout(quickly, 0, "v2 v2 v2 g2")
		test(c)
	})
}

func TestUndoReturnsAllNodesOnce(t *testing.T) {
	afterRollout(t, func(c *modelCluster) {
		c.rollout("--undo --confirm", 2, "v2 v2 v2 g2")
		c.rollout("--undo --dry-run", 0, "v2 v2 v2 g2", "host-3 runs build v2 and would run v1", "gateway-1 runs build g2 and would run g1")
		c.rollout("--undo", 0, "v1 v1 v1 g1", "is still installed", "rolled back: host-1, host-2, host-3, gateway-1")
		if !c.rebalanced {
			t.Error("the rooms were not rebalanced")
		}
		c.rollout("--undo", 0, "v1 v1 v1 g1", "nothing to undo")
	})
}

func TestUndoNamesBrokenRooms(t *testing.T) {
	afterRollout(t, func(c *modelCluster) {
		c.behave = func(n *modelNode, _ time.Duration, _ *second) {
			if n.name == "host-1" && n.build == "v1" {
				n.broken = []api.BrokenReport{{Room: "reef/a", Cause: "no route\nstack"}, {Room: "reef/b"}}
			}
		}
		c.rollout("--undo", 0, "v1 v1 v1 g1", "rooms that do not run after the rollback: 2, such as reef/a: no route\n")
	})
}

func TestUndoLeavesEarlierRolloutsAlone(t *testing.T) {
	afterRollout(t, func(c *modelCluster) {
		c.install("v3", "g2")
		c.rollout(quickly+"host-2", 0, "v2 v3 v2 g2")
		c.rollout("--undo", 0, "v2 v2 v2 g2")
		c.rollout("--undo", 0, "v2 v2 v2 g2", "nothing to undo")
		c.install("v2", "g3")
		c.rollout(quickly, 0, "v2 v2 v2 g3")
		c.rollout("--undo", 0, "v2 v2 v2 g2")
	})
}

func TestUndoCoversARolloutInSteps(t *testing.T) {
	afterRollout(t, func(c *modelCluster) {
		c.install("v3", "g3")
		c.rollout(quickly+"host-1", 0, "v3 v2 v2 g2")
		c.rollout(quickly, 0, "v3 v3 v3 g3")
		c.rollout("--undo host-2", 0, "v3 v2 v3 g3")
		c.rollout("--undo", 0, "v2 v2 v2 g2")
	})
}

func TestUndoSkipsTheBuildOfAnUnfinishedRollout(t *testing.T) {
	afterRollout(t, func(c *modelCluster) {
		c.install("bad", "g2")
		c.rollout(quickly+"host-1", 0, "bad v2 v2 g2")
		c.install("v4", "g2")
		c.rollout(quickly, 0, "v4 v4 v4 g2")
		c.rollout("--undo", 0, "v2 v2 v2 g2")
	})
}

func TestUndoGoesOnWithoutSomeNodes(t *testing.T) {
	afterRollout(t, func(c *modelCluster) {
		c.nodes[0].down, c.nodes[1].change = true, nil
		c.rollout("--undo", 1, "v2 v2 v1 g1", "no response from host-1", "no previous build is kept on host-2")
		c.nodes[0].down = false
		c.rollout("--undo", 1, "v1 v2 v1 g1", "no previous build is kept on host-2")
	})
}

func TestUndoWaitsForACanaryThatIsDown(t *testing.T) {
	afterRollout(t, func(c *modelCluster) {
		c.install("bad", "g2")
		c.rollout(quickly+"host-1", 0, "bad v2 v2 g2")
		c.nodes[0].down = true
		c.rollout("--undo", 1, "bad v2 v2 g2", "no response from host-1", "nothing was undone")
		c.nodes[0].down = false
		c.rollout("--undo", 0, "v2 v2 v2 g2")
	})
}

func TestUndoProtectsRoomsThatThePreviousBuildCannotRead(t *testing.T) {
	afterRollout(t, func(c *modelCluster) {
		c.plan.Older = true
		c.rollout("--undo", 1, "v2 v2 v2 g2", "the previous build cannot take over all rooms of host-1")
		c.plan.Older, c.loads = false, 4
		c.rollout("--undo", 1, "v1 v2 v2 g2", "build v1 cannot load 4 rooms")
		c.rollout("--undo --force", 0, "v1 v1 v1 g1")
	})
}

func TestUndoMovesNoRoomsToTheBadBuild(t *testing.T) {
	afterRollout(t, func(c *modelCluster) {
		c.rollout("--undo host-1", 0, "v1 v2 v2 g2", "not rebalanced", "build v1 on host-1; build v2 on host-2, host-3")
		c.nodes[1].change = nil
		c.rollout("--undo", 1, "v1 v2 v1 g1", "not rebalanced", "build v2 on host-2\n")
		if c.rebalanced {
			t.Error("the rooms were rebalanced")
		}
	})
}

func TestUndoNamesAHostThatStartedBeforeItsTurn(t *testing.T) {
	afterRollout(t, func(c *modelCluster) {
		const stuck = "no previous build is kept on host-3"
		c.install("bad", "g2")
		c.nodes[2].build, c.nodes[2].change = "bad", nil
		c.rollout("--undo", 1, "v2 v2 bad g2", stuck, "nothing was undone")
		c.rollout(quickly+"host-1", 0, "bad v2 bad g2")
		c.rollout("--undo", 1, "v2 v2 bad g2", stuck)
		c.rollout("--undo", 1, "v2 v2 bad g2", stuck)
	})
}
