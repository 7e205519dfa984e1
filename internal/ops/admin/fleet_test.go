package admin

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/test/support/wait"
)

func TestFleetTellsNodesAndRing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		key := tokenFile(t, "the cluster's secret")
		one := startNode(t, "host-3", directory.RoleHost, key)
		two := startNode(t, "host-5", directory.RoleHost, key, one.Members.Addr())
		var f api.Fleet
		wait.For(t, "both nodes answer", func() error {
			status, body := two.get(t, "/v1/fleet")
			f = api.Fleet{}
			if err := json.Unmarshal([]byte(body), &f); err != nil || status != http.StatusOK || f.Answered != 2 {
				return fmt.Errorf("%d %s", status, body)
			}
			return nil
		})
		count := map[int]int{}
		for _, owner := range f.Ring {
			count[owner]++
		}
		if len(f.Ring) != ringSlices || count[0] < 64 || count[1] < 64 || count[0]+count[1] != ringSlices {
			t.Errorf("ring's owners: %v", count)
		}
		if f.Nodes[0].Name != "host-3" || f.Nodes[1].Report == nil || f.Nodes[1].Report.Rooms != nil || f.Nodes[0].Role != "host" {
			t.Errorf("nodes: %+v", f.Nodes)
		}
		if got := strings.Join(f.Actions, " "); !strings.HasPrefix(got, "close drain kick move") {
			t.Errorf("actions: %s", got)
		}
	})
}

// A picture of fewer nodes than there are says how many are left off, and shows
// what those own as nobody's.
func TestFleetSaysWhatIsLeftOff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		key := tokenFile(t, "the cluster's secret")
		one := startNode(t, "host-3", directory.RoleHost, key)
		two := startNode(t, "host-5", directory.RoleHost, key, one.Members.Addr())
		var f api.Fleet
		wait.For(t, "the node that is shown answers", func() error {
			if f = two.server.fleet(t.Context(), 1); f.Answered != 1 || f.LeftOff != 1 {
				return fmt.Errorf("%+v", f)
			}
			return nil
		})
		if f.Asked != 1 || len(f.Nodes) != 1 || f.Nodes[0].Name != "host-3" {
			t.Errorf("asked %d, nodes %+v", f.Asked, f.Nodes)
		}
		if !slices.Contains(f.Ring, 0) || !slices.Contains(f.Ring, -1) || slices.Max(f.Ring) != 0 {
			t.Errorf("ring's owners: %v", f.Ring)
		}
	})
}
