package health

import (
	"regexp"
	"testing"

	"github.com/limpet-games/limpet/internal/ops/api"
)

func TestPlayable(t *testing.T) {
	of10 := func(c *Condition, n int) api.Problem {
		p := c.On("gateway", "")
		p.Count, p.Of = n, 10
		return p
	}
	nodes := []api.NodeState{{Name: "gateway", Role: "gateway"}, {Name: "a", Role: "host"}, {Name: "b", Role: "host"}}
	for want, verdicts := range map[bool][][]api.Problem{
		true: {
			nil, {BackupsFail.On("gateway", "")}, {NodeDied.On("a", "")}, {StoreSilent.On("a", ""), RoomsBroken.On("b", "")},
			{of10(LoginsRefused, 10)}, {of10(JoinsFail, 10)}, {of10(PlayersWithoutRoom, 1)}, {{Code: "of a later release"}},
		},
		false: {
			{NoHost.On("", "")}, {StoreFull.On("a", ""), NodeDied.On("b", ""), ClockOff.On("a", "")}, {KeysMissing.On("gateway", "")},
			{of10(PlayersWithoutRoom, 6)},
		},
	} {
		for _, problems := range verdicts {
			if got := Playable(&api.Health{Nodes: nodes, Problems: problems}); got != want {
				t.Errorf("Playable is %t with %+v", got, problems)
			}
		}
	}
}

func TestAdviceUnderServeStartsNoNodes(t *testing.T) {
	startsNodes := regexp.MustCompile(`Start (another|the) (room )?(host|gateway)|restart (it|the process) if it hangs`)
	for _, c := range conditions {
		if advice := AdviceUnderServe(c.On("", "")); advice == "" || startsNodes.MatchString(advice) {
			t.Errorf("%s: %q", c.Code, advice)
		}
	}
}
