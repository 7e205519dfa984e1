package admin

import (
	"context"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/test/support/wait"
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
// hosts, through another node.
func TestGatewaysRestartInPlace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		key := tokenFile(t, "the cluster's secret")
		one := startNode(t, "host-1", directory.RoleHost, key)
		startNodeWith(t, "gateway-1", directory.RoleGateway, key, func(n Node) { n.Gateway = renewed{}; Serve(n) }, one.Members.Addr())
		wait.For(t, "the gateway is there", func() error {
			_, err := find(one.server.nodes(), "node", "gateway-1")
			return err
		})
		for _, c := range []struct {
			request string
			status  int
			said    string
		}{
			{`POST /v1/restart {"host":"gateway-1","dry_run":true}`, http.StatusOK, `"next":{"build":"v2"`},
			{`POST /v1/restart {"host":"gateway-1"}`, http.StatusOK, `"state":"restarting"`},
			{`GET /v1/restart?host=gateway-1`, http.StatusOK, `"players":{"restarts":3`},
			{`POST /v1/restart {"host":"gateway-9"}`, http.StatusBadRequest, `no node \"gateway-9\"; there are: gateway-1, host-1`},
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
