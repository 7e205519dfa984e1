package admin

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/base/cluster/history"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/test/support/wait"
)

func TestAPlayerHasTheLagOfWhereThePlayerWas(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		gateway := startNodeWith(t, "gateway-1", directory.RoleGateway, "", func(n Node) {
			n.Gateway = fakeGateway{user: "ann"} // in chat/a and chat/b with c1, since before the history begins
			Serve(n)
		})
		other := startNode(t, "gateway-2", directory.RoleGateway, "", gateway.Members.Addr())
		host := startNode(t, "host-1", directory.RoleHost, "", gateway.Members.Addr())
		wait.For(t, "three nodes", func() error {
			if nodes := len(host.Members.View().Nodes); nodes != 3 {
				return fmt.Errorf("%d are seen", nodes)
			}
			return nil
		})
		zero := time.Now().Add(-100 * time.Minute)
		at := func(minute int) time.Time { return zero.Add(time.Duration(minute) * time.Minute) }
		add := func(n *node, minute int, what history.What, conn, room string) {
			n.History.Add(history.Event{Time: at(minute), What: what, User: "ann", Conn: conn, Room: room, RTTMS: 43})
		}
		lag := func(n *node, minute int, room, name string) {
			n.History.Add(history.Event{Time: at(minute), What: history.Lag, Cause: history.CauseRoom, Seconds: 90, Room: room, Text: name})
		}
		add(other, 10, history.Connected, "c2", "")
		add(other, 12, history.RoundTrip, "c2", "")
		add(other, 20, history.Joined, "c2", "arena/x")
		add(other, 30, history.Left, "c2", "arena/x")
		add(other, 40, history.Disconnected, "c2", "")
		add(host, 50, history.Away, "c3", "arena/y") // its gateway has crashed
		lag(other, 5, "", "before connecting")
		lag(other, 15, "", "A")
		lag(host, 15, "arena/x", "before joining")
		lag(host, 19, "arena/x", "B")
		lag(other, 22, "arena/x", "C")
		lag(gateway, 24, "arena/x", "at another gateway")
		lag(host, 26, "arena/z", "in another room")
		lag(host, 31, "arena/x", "after leaving")
		lag(other, 41, "", "after disconnecting")
		lag(host, 45, "arena/y", "D")
		lag(host, 51, "arena/y", "after the crash")
		lag(host, 60, "chat/a", "E")
		lag(gateway, 70, "", "F")

		period := func(from, until int) string {
			return "&from=" + at(from).UTC().Format(time.RFC3339Nano) + "&until=" + at(until).UTC().Format(time.RFC3339Nano)
		}
		for path, want := range map[string]string{
			"/v1/player?user=ann":                                "DEF",
			"/v1/player?user=ann&since=7200":                     "ABCDEF",
			"/v1/history?user=ann&since=7200":                    "ABCDEF",
			"/v1/history?user=ann&since=7200&room=arena/x":       "BC",
			"/v1/history?conn=c2&since=7200":                     "ABC",
			"/v1/history?user=bob&since=7200":                    "",
			"/v1/player?user=ann" + period(20, 21):               "B",
			"/v1/player?user=ann" + period(44, 46):               "D",
			"/v1/history?room=arena/y&limit=1" + period(0, 1000): "after the crash",
		} {
			got := ""
			for _, e := range ask[api.Events](t, host, path).Events {
				if strings.HasSuffix(e.Text, "cause: the room ("+e.Detail+")") {
					got += e.Detail
				}
			}
			if got != want {
				t.Errorf("%s: %q, want %q", path, got, want)
			}
		}

		p := ask[api.Player](t, host, "/v1/player?user=ann"+period(20, 22))
		if p.LastRoundTrip == nil || p.LastRoundTrip.RTTMS != 43 || len(p.Started) != 3 || !p.KeptFrom.IsZero() {
			t.Errorf("before the nodes started: %+v", p.Coverage)
		}
		time.Sleep(2 * time.Second)
		if c := ask[api.Events](t, host, "/v1/history?since=1").Coverage; len(c.Started) > 0 || !c.KeptFrom.IsZero() {
			t.Errorf("of the last second: %+v", c)
		}
		if c := ask[api.Events](t, host, "/v1/history?since=1e30").Coverage; time.Since(c.KeptFrom).Round(time.Minute) != history.Keep {
			t.Errorf("of all time: %+v", c)
		}
		for _, path := range []string{"/v1/player?user=ann&from=21:03", "/v1/player?user=ann" + period(2, 1), "/v1/history?" + period(2, 2)} {
			if status, body := host.get(t, path); status != 400 {
				t.Errorf("%s: %d %s", path, status, body)
			}
		}
	})
}
