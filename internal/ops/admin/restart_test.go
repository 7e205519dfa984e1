package admin

import (
	"context"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/cluster/link"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/internal/reason"
	"github.com/limpet-games/limpet/internal/testkit/wait"
)

// renewed restarts in place, as hosts and gateways do.
type renewed struct{ api.Gateway }

func (renewed) Restart(_ context.Context, o api.RestartOrder) (api.RestartState, error) {
	if o.DryRun {
		return api.RestartState{Next: &api.Description{Build: "v2"}}, nil
	}
	return api.RestartState{State: "restarting"}, nil
}

func (renewed) RestartState(context.Context) (api.RestartState, error) {
	return api.RestartState{State: "serving", Players: &api.PlayersPassed{Restarts: 3}}, nil
}

// TestGatewaysRestartInPlace orders it by a gateway's name in the field that names
// hosts, through another node. Of gateways whose release can't, the answer says so.
func TestGatewaysRestartInPlace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		key := tokenFile(t, "the cluster's secret")
		one := startNode(t, "host-1", directory.RoleHost, key)
		startNodeWith(t, "gateway-1", directory.RoleGateway, key, func(n Node) { n.Gateway = renewed{}; Serve(n) }, one.Members.Addr())
		startNodeWith(t, "first-release", directory.RoleGateway, key, func(Node) {}, one.Members.Addr())
		startNodeWith(t, "before", directory.RoleGateway, key, func(n Node) {
			n.Cluster.Mesh.OnCall(callCommand, func(context.Context, *link.Link, []byte) ([]byte, error) {
				return nil, reason.RefuseFor(reason.NotAHost, "restart")
			})
		}, one.Members.Addr())
		wait.For(t, "all are there", func() error {
			for _, name := range []string{"gateway-1", "first-release", "before"} {
				if _, err := find(one.server.nodes(), "node", name); err != nil {
					return err
				}
			}
			return nil
		})
		for _, c := range []struct {
			request string
			status  int
			said    string
		}{
			{`POST /v1/restart {"host":"gateway-1","dry_run":true}`, http.StatusOK, `"next":{"build":"v2"`},
			{`POST /v1/restart {"host":"gateway-1"}`, http.StatusOK, `"state":"restarting"`},
			{`GET /v1/restart?host=gateway-1`, http.StatusOK, `"players":{"restarts":3`},
			{`POST /v1/restart {"host":"first-release"}`, http.StatusServiceUnavailable, "first-release runs build"},
			{`GET /v1/restart?host=first-release`, http.StatusServiceUnavailable, "which cannot restart in place: stop its process"},
			{`POST /v1/restart {"host":"before"}`, http.StatusServiceUnavailable, "before runs build"},
			{`POST /v1/restart {"host":"gateway-9"}`, http.StatusBadRequest, `no node \"gateway-9\"; there are: before, first-release, gateway-1, host-1`},
			{`POST /v1/drain {"host":"gateway-1"}`, http.StatusBadRequest, `no host \"gateway-1\"; there are: host-1`},
		} {
			method, rest, _ := strings.Cut(c.request, " ")
			path, body, _ := strings.Cut(rest, " ")
			if status, answer := one.request(t, method, path, body); status != c.status || !strings.Contains(answer, c.said) {
				t.Errorf("%s: %d %s", c.request, status, answer)
			}
		}
	})
}
