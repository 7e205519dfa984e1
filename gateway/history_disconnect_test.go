package gateway

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/gorilla/websocket"

	"github.com/limpet-games/limpet/gateway/internal/socket"
	"github.com/limpet-games/limpet/internal/base/cluster/history"
	"github.com/limpet-games/limpet/internal/base/sys/pressure"
	"github.com/limpet-games/limpet/wire"
)

func TestEveryDisconnectHasItsReason(t *testing.T) {
	type scene struct {
		testing.TB
		n *node
		p *player
	}
	bye := func(code int, reason string) func(scene) {
		return func(s scene) {
			must(s, s.p.ws.WriteControl(websocket.CloseMessage, websocket.FormatCloseMessage(code, reason), deadline(s)))
		}
	}
	obeys := func(ask func(scene), leave func(scene)) func(scene) {
		return func(s scene) {
			go ask(s)
			s.p.next(wire.TypeGoAway)
			leave(s)
		}
	}
	shed := func(s scene) { s.n.Shed(1, 0) }
	drain := func(why string) func(scene) {
		return func(s scene) { _ = s.n.drain(context.Background(), time.Second, why) }
	}
	const closed, asked = "the gateway closed the connection: ", "the gateway asked the client to reconnect: "
	for name, c := range map[string]struct {
		do   func(scene)
		want string
	}{
		"closed":         {bye(1000, ""), "the client closed the connection"},
		"page left":      {bye(1001, ""), "the player closed or left the page"},
		"with a reason":  {bye(1000, "no\nanswer"), `the client closed the connection, saying "no\nanswer"`},
		"with a status":  {bye(4001, ""), "the client closed the connection with status 4001"},
		"no close frame": {func(s scene) { must(s, s.p.ws.Close()) }, "the connection broke: the client or a proxy ended it without a close frame"},
		"silent":         {func(scene) { time.Sleep(25 * time.Second) }, "nothing arrived from the client for 20s (idle)"},
		"shed":           {obeys(shed, bye(1000, "")), asked + rebalancing},
		"shed, but left": {obeys(shed, bye(1001, "")), "the player closed or left the page"},
		"shed, and stayed": {obeys(shed, func(s scene) { time.Sleep(6 * time.Second); bye(1000, "")(s) }),
			"the client closed the connection"},
		"drained":            {obeys(drain(goingAway), bye(1000, "")), asked + goingAway},
		"restart":            {obeys(drain(restarting), func(s scene) { must(s, s.p.ws.Close()) }), asked + restarting},
		"restart, and stays": {obeys(drain(restarting), func(scene) {}), closed + restarting + " (shutdown)"},
		"stopped":            {func(s scene) { s.n.stop() }, closed + goingAway + " (shutdown)"},
		"banned": {func(s scene) {
			s.n.Disconnect(func(string) *wire.Error { return wire.Refuse(wire.CloseBanned, "cheating") })
		},
			closed + "cheating (banned)"},
		"second hello": {func(s scene) { s.p.send(wire.Hello{Minor: wire.Minor}) }, closed + "second hello (protocol_error)"},
		"too big": {func(s scene) { _ = s.p.ws.WriteMessage(websocket.BinaryMessage, make([]byte, socket.MaxMessage+1)) },
			closed + "message is longer than 16384 bytes (message_too_big)"},
		"flood": {func(s scene) {
			for range 3 * defaultFrames {
				_ = s.p.ws.WriteControl(websocket.PongMessage, nil, deadline(s)) // until it is closed
			}
		}, closed + "frame rate limit exceeded (flood)"},
		"stops reading": {func(s scene) {
			for range 400 { // more than the socket takes, and less than the outbox
				s.n.Notify(strings.Repeat("x", 500), nil)
			}
		}, "the client stopped reading, and its connection was full (slow)"},
		"cut off": {func(s scene) {
			h := startHost(s.TB, "host-1#1")
			s.n.dir.put(h.at(room, 1))
			s.p.join(h, 1)
			h.stop()
		}, closed + "this gateway cannot reach the room's host (cut_off)"},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(t testing.TB) {
				n := start(t, withHistory, limits(func(l *Limits) { l.WriteStall = 2 * time.Second }))
				p := n.dial()
				p.send(wire.Hello{Minor: wire.Minor, Instance: wire.Instance{1}})
				p.next(wire.TypeWelcome)
				c.do(scene{t, n, p})
				time.Sleep(6 * time.Second)
				if got := n.recorded(history.Disconnected); got != "disconnected: "+c.want {
					t.Errorf("got %q, want %q", got, c.want)
				}
			})
		})
	}
}

func TestAShortageIsNotBlamedOnTheClient(t *testing.T) {
	simulate(t, func(t testing.TB) {
		began := time.Now()
		n := start(t, withHistory, func(c *Config) {
			c.Pressure = func() (l pressure.Level) {
				if time.Since(began) > time.Second {
					l = pressure.CutSlowest
				}
				return l
			}
		})
		n.connect()
		time.Sleep(5 * time.Second)
		if got := n.recorded(history.Disconnected); !strings.Contains(got, "gateway is short of memory") {
			t.Errorf("got %q", got)
		}
	})
}
