package admin

import (
	"encoding/json"
	"fmt"
	"testing"
	"testing/synctest"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/node/daemon"
	"github.com/limpet-games/limpet/internal/node/undo"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/test/support/wait"
)

func TestEveryNodeGivesTheSameVerdict(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		key := tokenFile(t, "the cluster's secret")
		one := startNode(t, "host-1", directory.RoleHost, key)
		gate := startNode(t, "gateway-1", directory.RoleGateway, key, one.Members.Addr())
		for _, n := range []*node{one, gate} {
			wait.For(t, "the verdict of "+n.ID.Name(), func() error {
				_, answer := n.get(t, "/v1/health")
				var h api.Health
				if err := json.Unmarshal([]byte(answer), &h); err != nil {
					return err
				}
				if h.State != api.StateCritical || h.Asked != 2 || h.Answered != 2 || len(h.Problems) != 1 || h.Problems[0].Nodes[0] != "host-1" {
					return fmt.Errorf("%s", answer)
				}
				return nil
			})
		}
	})
}

func TestRestoredBuildIsNotNew(t *testing.T) {
	for _, undone := range []bool{false, true} {
		if got := newBuild(daemon.Build{Name: "v1", Previous: "v3", New: true}, undo.Change{Undone: undone}); (got == nil) != undone {
			t.Errorf("undone %v: got %+v", undone, got)
		}
	}
}
