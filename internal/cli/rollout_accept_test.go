package cli

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/internal/ops/health"
	"github.com/limpet-games/limpet/internal/ops/judge"
)

// kicking lets a member leave each second. kicks returns how many are kicked instead.
func (c *modelCluster) kicking(kicks func(n *modelNode, age time.Duration, s *second) int64) {
	c.install("v2", "g1")
	c.behave = func(n *modelNode, age time.Duration, s *second) {
		count := api.Count{Topic: api.Topic{Kind: "reef", Event: api.Kicked}, Text: "banned"}
		if n.build != "v1" {
			count.Events = kicks(n, age, s)
		}
		count.Others = 1 - min(1, count.Events)
		s.counts = append(s.counts, count)
	}
}

func TestAcceptedFindingLeavesTheOtherChecks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newModelCluster(t)
		c.kicking(func(n *modelNode, age time.Duration, s *second) int64 {
			if n.build == "v2" && age > time.Minute {
				slowTick(age, s)
			}
			return 1
		})
		c.rollout("", 1, "v2 v1 v1 g1", "rooms of kind reef kicked", `"banned"`, "run: limpet rollout --ops "+c.url+" --accept kicked:reef\n")
		c.rollout("--accept kicked:duel", 1, "v2 v1 v1 g1", "--accept kicked:duel --accept kicked:reef\n")
		c.rollout("--accept kicked:reef", 1, "v2 v1 v1 g1", "accepted: rooms of kind reef kicked", "--accept slow:reef\n")
		c.install("v3", "g1")
		c.rollout("--accept kicked:reef", 0, "v3 v3 v3 g1")
		c.rollout("--accept reef", 2, "v3 v3 v3 g1", "want a finding")
	})
}

func TestKicksAtTheStartAreNoBehavior(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newModelCluster(t)
		c.kicking(func(_ *modelNode, age time.Duration, _ *second) int64 { return max(0, 10-int64(age.Seconds())) })
		c.rollout("", 0, "v2 v2 v2 g1")
	})
}

func TestHostsAfterTheCanaryAreJudged(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newModelCluster(t)
		c.kicking(func(n *modelNode, _ time.Duration, _ *second) int64 { return int64(strings.Count(n.name, "3")) })
		c.rollout("", 1, "v2 v2 v2 g1", "halted at host-3", "[kicked:reef]")
	})
}

func TestRetiredKindsAreAcceptedOneByOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newModelCluster(t)
		c.withBuild(func(_ time.Duration, s *second) { s.lost = 1 })
		c.gone = []string{"duel", "queue"}
		c.rollout("", 1, "v1 v1 v1 g1", "--accept retired:duel,retired:queue\n")
		c.rollout("--accept retired:duel", 1, "v1 v1 v1 g1", "--accept retired:queue\n")
		c.rollout("--accept retired:duel,retired:queue", 1, "v2 v1 v1 g1", "no place for stored data")
		c.install("v3", "g1")
		c.rollout("--accept retired:duel,retired:queue", 0, "v3 v3 v3 g1")
	})
}

func TestGrowingMemoryHaltsAboveItsFormerSize(t *testing.T) {
	for builds, cache := range map[string]float64{"v2 v1 v1 g1": 0, "v2 v2 v2 g1": 1000} {
		synctest.Test(t, func(t *testing.T) {
			c := newModelCluster(t)
			c.install("v2", "g1")
			c.behave = func(n *modelNode, age time.Duration, s *second) {
				if n.build == "v2" {
					s.leaked = 2
				} else if age == 0 {
					s.leaked = cache
				}
			}
			c.diagnose = func(n *modelNode) []api.Problem {
				if n.build != "v2" {
					return nil
				}
				p := health.MemoryGrowing.On(n.name, "grew")
				p.After = &api.NewBuild{Build: n.build}
				return []api.Problem{p}
			}
			c.rollout("", min(1, strings.Count(builds, "v1")), builds, "Memory keeps growing")
		})
	}
}

func TestAdviceIsSafeToPasteAndToLog(t *testing.T) {
	halt := judge.Accepted{}.Check(judge.New(api.Retired, "duel", "gone"))
	for want, command := range map[string][]string{
		`run: ./game reload --accept retired:duel -- 'Ann'\''s $build'`: {"./game", "reload", "--", "Ann's $build"},
		"repeat the command with --accept retired:duel":                 {"./game", "install", "--redis", "redis://:secret@localhost"},
	} {
		if got := AdviseAccept(halt, command...).Error(); !strings.HasSuffix(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
