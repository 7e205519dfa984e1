package admin

import (
	"context"
	"encoding/json"
	"fmt"
	"net/url"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/base/cluster/history"
	"github.com/limpet-games/limpet/internal/node/daemon"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/test/support/wait"
)

// fakeGateway has the connections of one user.
type fakeGateway struct {
	api.Gateway // nil: orders that no test gives

	user string
}

func (g fakeGateway) Connections(_ context.Context, match func(string) bool, _ int) []api.Connection {
	if !match(g.user) {
		return nil
	}
	return []api.Connection{{Conn: "c1", Gateway: "gateway-1", User: g.user, Address: "10.0.0.9", Since: time.Unix(1e9, 0).UTC(),
		Rooms: []api.ConnectionRoom{{Room: "chat/a", Member: 7, Host: "host-1", Attached: true}, {Room: "chat/b", Member: 8}}}}
}

func membersOf(host, user string) func(func(string) bool, int) []api.Place {
	return func(match func(string) bool, _ int) []api.Place {
		if !match(user) {
			return nil
		}
		return []api.Place{{Room: "chat/a", Host: host, Member: 7, User: user, Connected: true}}
	}
}

func ask[A any](t *testing.T, n *node, path string) (a A) {
	t.Helper()
	status, body := n.get(t, path)
	if status != 200 {
		t.Fatalf("%s: %d %s", path, status, body)
	}
	if err := json.Unmarshal([]byte(body), &a); err != nil {
		t.Fatal(err)
	}
	return a
}

func TestHistoryAndPlayersOfAllNodes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const user = "ann\n<b>"
		gateway := startNodeWith(t, "gateway-1", directory.RoleGateway, "", func(n Node) {
			n.Gateway = fakeGateway{user: user}
			Serve(n)
		})
		host := startNodeWith(t, "host-1", directory.RoleHost, "", func(n Node) {
			n.Members = membersOf("host-1", user)
			Serve(n)
		}, gateway.Members.Addr())
		other := startNode(t, "host-2", directory.RoleHost, "", gateway.Members.Addr())
		for _, n := range []*node{gateway, host, other} {
			wait.For(t, "three nodes", func() error {
				if nodes := len(n.Members.View().Nodes); nodes != 3 {
					return fmt.Errorf("%d are seen", nodes)
				}
				return nil
			})
		}
		now := time.Now()
		add := func(n *node, ago time.Duration, e history.Event) {
			e.Time = now.Add(-ago)
			n.History.Add(e)
		}
		add(host, 50*time.Second, history.Event{What: history.Drain, Text: "begins to drain"})
		add(gateway, 40*time.Second, history.Event{What: history.Joined, Room: "chat/a", Member: 7, User: user, Conn: "c1"})
		add(gateway, 30*time.Second, history.Event{What: history.NodeLost, Node: "host-9", Text: "is gone"})
		add(host, 29*time.Second, history.Event{What: history.NodeLost, Node: "host-9", Text: "is gone"})
		add(other, 28*time.Second, history.Event{What: history.NodeLost, Node: "host-9", Text: "is gone"})
		add(other, 2*time.Minute, history.Event{What: history.StoreAway, Text: "the store does not answer"})

		texts := func(all []api.Event) (s string) {
			for _, e := range all {
				if e.What == history.NodeJoined { // the nodes themselves have just started
					continue
				}
				s += e.Node + " " + e.Text + "; "
			}
			return s
		}
		for _, n := range []*node{gateway, host} {
			for _, c := range [][2]string{
				{"", "host-2 the store does not answer; host-1 begins to drain; host-9 is gone; "},
				{"?since=60", "host-1 begins to drain; host-9 is gone; "},
				{"?limit=1", "host-9 is gone; "},
				{"?node=host-1", "host-1 begins to drain; "},
				{"?node=host-9", "host-9 is gone; "},
				{"?players=true&since=45", "gateway-1 joined chat/a as member 7; host-9 is gone; "},
				{"?user=" + url.QueryEscape(user), "gateway-1 joined chat/a as member 7; "},
				{"?room=chat/a", "gateway-1 joined chat/a as member 7; "},
				{"?conn=c2", ""},
			} {
				a := ask[api.Events](t, n, "/v1/history"+c[0])
				if got := texts(a.Events); got != c[1] || a.Asked != 3 || a.Answered != 3 {
					t.Errorf("%s: %d of %d say %q, want %q", c[0], a.Answered, a.Asked, got, c[1])
				}
			}
			lost := ask[api.Events](t, n, "/v1/history?node=host-9").Events
			if len(lost) != 1 || len(lost[0].SeenBy) != 3 {
				t.Errorf("three nodes have seen one end: %+v", lost)
			}

			p := ask[api.Player](t, n, "/v1/player?user="+url.QueryEscape(user))
			if len(p.Connections) != 1 || len(p.Places) != 2 || len(p.Events) != 1 || p.Answered != 3 {
				t.Fatalf("%+v", p)
			}
			if m := p.Places[0]; m.Room != "chat/a" || m.Host != "host-1" || m.Gateway != "gateway-1" || m.Address != "10.0.0.9" || !m.Connected {
				t.Errorf("with what both know: %+v", m)
			}
			if m := p.Places[1]; m.Room != "chat/b" || m.Connected {
				t.Errorf("a place that only the gateway knows: %+v", m)
			}
			if p := ask[api.Player](t, n, "/v1/player?user=NN"); len(p.Places) != 0 || len(p.Similar) != 1 || p.Similar[0] != user {
				t.Errorf("nobody, but somebody similar: %+v", p)
			}
		}
		for _, path := range []string{"/v1/player", "/v1/player?user=" + strings.Repeat("x", 129), "/v1/history?limit=5001", "/v1/history?since=-1",
			"/v1/history?since=x"} {
			if status, body := host.get(t, path); status != 400 || strings.Contains(body, "json") {
				t.Errorf("%.40s: %d %s", path, status, body)
			}
		}
		(&server{Node: Node{Cluster: host.Cluster}}).recordCommand(t.Context(), now, "kick", map[string]any{"member": uint64(1506736979977084)}, nil)
		if got := texts(ask[api.Events](t, gateway, "/v1/history?limit=1").Events); !strings.Contains(got, "1506736979977084") {
			t.Errorf("whom was kicked? %s", got)
		}
	})
}

func TestOrdersAreToldWithTheirTimes(t *testing.T) {
	s := &server{Node: Node{Cluster: &daemon.Cluster{History: history.New(nil)}}}
	s.recordCommand(t.Context(), time.Now(), "drain", api.DrainOrder{Deadline: 300, Pause: 0.025, Rate: 200}, nil)
	const want = "operator requested: drain (deadline 5m0s, pause 25ms, rate 200)"
	if got := s.Cluster.History.Find(history.Filter{}).Events; len(got) != 1 || got[0].Text != want {
		t.Errorf("%+v, want %q", got, want)
	}
}
