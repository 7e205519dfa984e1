package admin

import (
	"context"
	"fmt"
	"io"
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/base/cluster/history"
	"github.com/limpet-games/limpet/internal/base/sys/metric"
	"github.com/limpet-games/limpet/internal/node/opshttp"
	"github.com/limpet-games/limpet/internal/ops/access"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/test/support/localnet"
	"github.com/limpet-games/limpet/wire"
)

// notForModerators has the paths below /v1/ of all routes that are not in moderatorRoutes, by method.
var notForModerators = map[string]string{
	"GET": `aside changes cluster drain failed fleet health history leaderboards loss maintenance player/logins rebalance restart
		room room/here room/state room/state/member saved saved/room secrets server status tables trends`,
	"POST": `accept-loss close confirm delete-user drain drain/cancel failed/discard failed/force failed/retry maintenance move notice
		player/sign-out put-back query rebalance restart rollout saved/remove secrets server/rollback set-aside stop test-alert verdict
		data/apply data/bring-back data/copies data/export data/export-user data/import data/plan data/record data/scan`,
}

const (
	moderatorToken = "the-token-of-a-moderator"
	operatorToken  = "the-token-of-an-operator"
	annsAddress    = "198.51.100.7"
	annsHash       = "address~kvk5bmovnitwsqp66q4iwst5"
)

var partOfAnAddress = regexp.MustCompile(`51\.100|db8|kvk5`)

// annsGateway has a connection of ann.
type annsGateway struct{ *players }

func (annsGateway) Connections(context.Context, func(string) bool, int) []api.Connection {
	return []api.Connection{{
		User: "ann", Address: annsAddress, AddressHash: annsHash, Rooms: []api.ConnectionRoom{{Room: "chat/one", Member: 1<<63 + 1}},
	}}
}

// moderated is a node that requires tokens.
type moderated struct {
	Node
	t   *testing.T
	url string
}

func startModerated(t *testing.T) (m moderated) {
	ln := localnet.Listen(t)
	tokens := tokenFile(t, "moderate "+moderatorToken+" mia\n"+operatorToken)
	startNodeWith(t, "host-1", directory.RoleHost, "", func(n Node) {
		var err error
		if n.Ops, err = opshttp.New(opshttp.Flags{TokenFile: tokens}, zerolog.Nop(), metric.NewRegistry()); err != nil {
			t.Fatal(err)
		}
		n.Gateway = annsGateway{newPlayers("ann")}
		n.Access = access.New(access.Config{Cluster: n.Cluster, Store: &fakeTables{}, Metrics: n.Metrics})
		n.Parts.Add("access", n.Access.Run)
		n.Parts.Add("guarded", func(ctx context.Context) error { return n.Ops.Run(ctx, ln) })
		Serve(n)
		m = moderated{n, t, "http://" + ln.Addr().String()}
	})
	return m
}

// expect checks that the status and the body of a response match a pattern, and that a moderator's has no address.
func (m moderated) expect(token, route, body, want string) {
	m.t.Helper()
	method, path, _ := strings.Cut(route, " ")
	req, err := http.NewRequest(method, m.url+path, strings.NewReader(body))
	if err != nil {
		m.t.Fatal(err)
	}
	req.Header.Set("Authorization", "Bearer "+token)
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		m.t.Fatal(err)
	}
	defer func() { _ = resp.Body.Close() }()
	text, err := io.ReadAll(resp.Body)
	if got := fmt.Sprintf("%d %s", resp.StatusCode, text); err != nil || !regexp.MustCompile(want).MatchString(got) {
		m.t.Errorf("%s %s: got %s, %v; want %s", route, body, got, err, want)
	}
	if token == moderatorToken && partOfAnAddress.Match(text) {
		m.t.Errorf("%s %s reveals an address: %s", route, body, text)
	}
}

func TestEveryRouteIsDecidedForModerators(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := startModerated(t)
		for _, route := range slices.Sorted(maps.Keys(m.Ops.Denied(opshttp.RoleNone))) {
			method, path, _ := strings.Cut(route, " /v1/")
			switch {
			case slices.Contains(strings.Fields(notForModerators[method]), path):
				m.expect(moderatorToken, route, "{}", "^403 .*role moderate")
			case slices.Contains(moderatorRoutes, route):
				m.expect(moderatorToken, route, "{}", "^[24]00")
			default:
				t.Errorf("add %s to notForModerators, or to moderatorRoutes and TestModeratorSeesNoAddresses", route)
			}
		}
		for _, route := range []string{
			"GET /metrics", "GET /metrics/all", "GET /debug/pprof/heap", "GET /v1/rooms", "GET /v1/isolated", "GET /v1/log-level",
			"POST /v1/log-level", "POST /api/v1/bans", "GET /api/v1/rooms", "DELETE /v1/bans",
		} {
			m.expect(moderatorToken, route, "{}", "^403")
		}
	})
}

func TestModeratorSeesNoAddresses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := startModerated(t)
		for _, address := range []string{annsAddress, "2001:db8::7", "2001:db8:1:2:3:4:5:6", "[::ffff:" + annsAddress + "]:80"} {
			m.Cluster.History.Add(history.Event{What: history.Connected, User: "ann", Text: "from " + address + " with js/0.12.0"})
		}
		for _, address := range []string{annsHash, annsAddress} {
			ban := fmt.Sprintf(`{"user":%q,"for":60}`, address)
			m.expect(moderatorToken, "POST /v1/ban", ban, "^403")
			m.expect(operatorToken, "POST /v1/ban", ban, "^200")
			for _, route := range []string{"POST /v1/unban", "POST /v1/player/kick", "POST /v1/data/profiles", "GET /v1/player", "GET /v1/user"} {
				m.expect(moderatorToken, route+"?user="+address, fmt.Sprintf(`{"user":%q}`, address), "^403")
			}
		}
		m.expect(moderatorToken, "GET /v1/bans", "", `"bans":\[\]`)
		m.expect(operatorToken, "GET /v1/bans", "", annsHash)
		m.expect(operatorToken, "GET /v1/player?user=ann", "", annsAddress+".*"+annsHash)

		m.expect(moderatorToken, "POST /v1/player/kick", `{"user":"ann"}`, `"connections":1`)
		m.expect(operatorToken, "POST /v1/ban", `{"user":"ann","for":60,"reason":"like `+annsHash+`"}`, "^200")
		m.expect(moderatorToken, "GET /v1/bans", "", `"like \(hidden\)".*"user":"ann"`)
		m.expect(moderatorToken, "POST /v1/unban", `{"user":"ann"}`, "^200")
		m.expect(moderatorToken, "POST /v1/ban", `{"user":"ann","for":60}`, `"by":"mia"`)
		m.expect(moderatorToken, "POST /v1/ban", `{"user":"club::bob","for":60}`, `"user":"club::bob"`)
		m.expect(moderatorToken, "GET /v1/user?user=ann", "", `"unknown":false`)
		m.expect(moderatorToken, "GET /v1/player?user=ann", "", `9223372036854775809.*from \(hidden\) with js/0.12.0`)
		m.expect(operatorToken, "GET /v1/history", "", "mia requested: player/kick ann.*mia requested: unban ann.*mia requested: ban ann")
	})
	_, err := withoutAddresses(nil, wire.Refuse(wire.CodeBusy, "dial "+annsAddress+":7401"))
	if partOfAnAddress.MatchString(err.Error()) || statusOf(err) != http.StatusConflict {
		t.Errorf("the error is %q, with the status %d", err, statusOf(err))
	}
}

func TestModeratorLeavesTheBanOfADeletion(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := startModerated(t)
		m.expect(operatorToken, "POST /v1/ban", `{"user":"ann","for":3600,"reason":"`+deletedReason+`"}`, "^200")
		m.expect(moderatorToken, "POST /v1/unban", `{"user":"ann"}`, "^400 .*deletion")
		m.expect(moderatorToken, "POST /v1/ban", `{"user":"ann","for":1}`, "^400 .*deletion")
		m.expect(operatorToken, "POST /v1/unban", `{"user":"ann"}`, "^200")
	})
}
