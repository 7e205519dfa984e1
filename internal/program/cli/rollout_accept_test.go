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

func TestAcceptedFindingLeavesTheOtherChecks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newModelCluster(t)
		c.withBuild(func(age time.Duration, s *second) { s.crash = age > time.Minute })
		c.withProblem(health.HandlersFail, func(n *modelNode, _ time.Duration) bool { return n.build != "v1" })
		c.rollout("", 1, "v1 v1 v1 g1", "run: limpet rollout --ops "+c.url+" --accept errors:reef\n")
		c.rollout("--accept errors:duel", 1, "v1 v1 v1 g1", "--accept errors:duel --accept errors:reef\n")
		c.rollout("--accept errors:reef", 1, "v1 v1 v1 g1", "accepted: The game's handlers are failing", "has crashed")
		c.install("v3", "g1")
		c.rollout("--accept errors:reef", 0, "v3 v3 v3 g1")
		c.rollout("--accept reef", 2, "v3 v3 v3 g1", "want a finding")
	})
}

func TestRetiredKindsAreAcceptedOneByOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newModelCluster(t)
		c.withBuild(func(_ time.Duration, s *second) { s.lost = 1 })
		c.gone = []string{"duel", "queue"}
		c.rollout("", 1, "v1 v1 v1 g1", "--accept retired:duel,retired:queue\n")
		c.wantRefused()
		c.rollout("--accept retired:duel", 1, "v1 v1 v1 g1", "--accept retired:queue\n")
		c.rollout("--accept retired:duel,retired:queue", 1, "v1 v1 v1 g1", "no place for stored data")
		c.install("v3", "g1")
		c.rollout("--accept retired:duel,retired:queue", 0, "v3 v3 v3 g1")
	})
}

func TestAdviceIsSafeToPasteAndToLog(t *testing.T) {
	halt := judge.Accepted{}.Check(judge.New(api.Retired, "duel", "gone"))
	for want, command := range map[string][]string{
		`run: ./game rollout --accept retired:duel -- 'Ann'\''s $build'`: {"./game", "rollout", "--", "Ann's $build"},
		"repeat the command with --accept retired:duel":                  {"./game", "install", "--redis", "redis://:secret@localhost"},
	} {
		if got := AdviseAccept(halt, command...).Error(); !strings.HasSuffix(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
