package admin

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/base/cluster/link"
	"github.com/limpet-games/limpet/internal/base/reason"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/test/support/wait"
)

func TestTrendsCombineNodesAndSkipOlderOnes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		key := tokenFile(t, "the cluster's secret")
		gate := startNode(t, "gateway-1", directory.RoleGateway, key)
		for _, rooms := range []float64{2, 3} {
			startNodeWith(t, fmt.Sprint("host-", rooms), directory.RoleHost, key, func(n Node) {
				n.Metrics.MustRegister(prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "limpet_rooms"}, func() float64 { return rooms }))
				Serve(n)
			}, gate.Members.Addr())
		}
		startNodeWith(t, "older", directory.RoleHost, key, func(n Node) {
			n.Cluster.Mesh.OnCall(callCommand, func(context.Context, *link.Link, []byte) ([]byte, error) {
				return nil, reason.RefuseFor(reason.NoSuchCommand, "samples")
			})
		}, gate.Members.Addr())
		wait.For(t, "the gateway sees the hosts", func() error {
			if n := len(gate.Members.View().Hosts); n != 3 {
				return fmt.Errorf("%d hosts", n)
			}
			return nil
		})
		time.Sleep(25 * time.Second)

		c := &Client{URLs: []string{"http://" + gate.ops}}
		for node, want := range map[string]string{"": "5 rooms on 2 of 3 hosts, 1 missing", "host-3": "3 rooms on 1 of 1 hosts, 0 missing"} {
			a, err := GetTrends.Call(t.Context(), c, api.TrendsRequest{Node: node})
			s := a.Series["rooms"]
			last := len(s.Values) - 1
			if err != nil || last < 0 || s.Values[last] == nil {
				t.Fatalf("node %q: no recent value: %v", node, err)
			}
			if got := fmt.Sprintf("%g rooms on %d of %d hosts, %d missing", *s.Values[last], s.Nodes[last], s.Of, len(a.Missing)); got != want {
				t.Errorf("node %q: %s, want %s", node, got, want)
			}
		}
		if _, err := GetTrends.Call(t.Context(), c, api.TrendsRequest{Node: "other"}); err == nil || !strings.Contains(err.Error(), "no node") {
			t.Errorf("an unknown node: %v", err)
		}
	})
}
