package admin

import (
	"context"
	"testing"
	"testing/synctest"

	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/base/sys/metric"
	"github.com/limpet-games/limpet/internal/node/opshttp"
	"github.com/limpet-games/limpet/test/support/localnet"
)

func TestWhoAmINamesTheClusterAndTheToken(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		key := tokenFile(t, "the cluster's secret")
		open := startNode(t, "host-1", directory.RoleHost, key)
		who, err := WhoAmI.Call(t.Context(), &Client{URLs: []string{"http://" + open.ops}}, Nothing{})
		if err != nil || who.Title != "test" || who.Name != "" || who.Role != "destroy" || len(who.Denied) > 0 {
			t.Errorf("without tokens: %+v, %v", who, err)
		}

		ln := localnet.Listen(t)
		tokens := tokenFile(t, "read token-with-the-role-read ann\ndrain token-with-the-role-drain\n")
		startNodeWith(t, "gateway-1", directory.RoleGateway, key, func(n Node) {
			n.Ops, err = opshttp.New(opshttp.Flags{TokenFile: tokens, Title: "Production"}, zerolog.Nop(), metric.NewRegistry())
			if err != nil {
				t.Fatal(err)
			}
			n.Parts.Add("guarded", func(ctx context.Context) error { return n.Ops.Run(ctx, ln) })
			Serve(n)
		})
		for _, tt := range []struct{ role, name, drain string }{{"read", "ann", "drain"}, {"drain", "drain", ""}} {
			c := &Client{URLs: []string{"http://" + ln.Addr().String()}, Token: "token-with-the-role-" + tt.role}
			who, err := WhoAmI.Call(t.Context(), c, Nothing{})
			if err != nil || who.Cluster != "test" || who.Title != "Production" || who.Name != tt.name || who.Role != tt.role ||
				who.Denied["POST /v1/drain"] != tt.drain || who.Denied["POST /v1/close"] != "destroy" || who.Denied["POST /v1/query"] != "" {
				t.Errorf("%s: %+v, %v", tt.role, who, err)
			}
			for route, want := range map[string]string{
				"GET /v1/user": tt.drain, "POST /v1/data/profiles": tt.drain, "POST /v1/server/rollback": "destroy",
			} {
				if got := who.Denied[route]; got != want {
					t.Errorf("for %s, the role %s lacks %q, want %q", route, tt.role, got, want)
				}
			}
		}
	})
}
