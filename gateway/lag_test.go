package gateway

import (
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/gorilla/websocket"

	"github.com/limpet-games/limpet/internal/base/cluster/history"
	"github.com/limpet-games/limpet/wire"
)

func withHistory(c *Config) { c.History = history.New(nil) }

// recorded returns the sentences of the events of one type.
func (n *node) recorded(what history.What) string {
	var all []string
	for _, e := range n.cfg.History.Find(history.Filter{Players: true}).Events {
		if e.What == what {
			all = append(all, e.Sentence())
		}
	}
	return strings.Join(all, "\n")
}

// listener is a member that reads all the time, and answers pings after a delay, or not at all if that is negative.
type listener struct {
	attachment
	player       *player
	delay, pings atomic.Int64
	seq          wire.Seq
}

func listenIn(t testing.TB, minor uint8) (*node, *listener) {
	n, h := start(t, withHistory, limits(func(l *Limits) { l.Heartbeat = time.Hour })), startHost(t, "host-1#1")
	n.dir.put(h.at(room, 1))
	p, l := n.dial(), new(listener)
	l.player = p
	p.send(wire.Hello{Minor: minor, Instance: wire.Instance{1}})
	p.next(wire.TypeWelcome)
	_, l.attachment = p.join(h, 1)
	p.ws.SetPingHandler(func(data string) error {
		l.pings.Add(1)
		if l.delay.Load() < 0 {
			return nil
		}
		time.Sleep(time.Duration(l.delay.Load()))
		return p.ws.WriteControl(websocket.PongMessage, []byte(data), time.Time{})
	})
	must(t, p.ws.SetReadDeadline(time.Time{}))
	go func() {
		for {
			if _, _, err := p.ws.ReadMessage(); err != nil {
				return
			}
		}
	}()
	return n, l
}

// play sends the member ten messages per second.
func (l *listener) play(pongAfter, d time.Duration) {
	l.delay.Store(int64(pongAfter))
	for range d / (100 * time.Millisecond) {
		l.seq++
		l.say(1, l.seq, "tick")
		time.Sleep(100 * time.Millisecond)
	}
}

func TestRoundTripsAndLagOfEveryMinorVersion(t *testing.T) {
	for minor := uint8(wire.MinMinor); minor <= wire.Minor; minor++ {
		t.Run(fmt.Sprint(minor), func(t *testing.T) {
			simulate(t, func(t testing.TB) {
				n, l := listenIn(t, minor)
				l.play(40*time.Millisecond, 40*time.Second)
				if pings := l.pings.Load(); pings < 18 || pings > 20 || n.recorded(history.Lag) != "" {
					t.Errorf("%d pings in 40 s, and the lag %q", pings, n.recorded(history.Lag))
				}
				l.play(600*time.Millisecond, 10*time.Second)
				const trips = "had a round-trip time of 40 ms (worst 40 ms)\nhad a round-trip time of 600 ms (worst 600 ms)"
				if got := n.recorded(history.RoundTrip); got != trips {
					t.Errorf("round trips: %q", got)
				}
				l.play(40*time.Millisecond, 15*time.Second)
				const lag = " s, by up to 600 ms; cause: the player's connection (round trips were slow)"
				if got := n.recorded(history.Lag); !strings.HasSuffix(got, lag) || strings.Contains(got, "\n") {
					t.Errorf("lag: %q", got)
				}
			})
		})
	}
}

func TestIdleMembersAreMeasuredOnlyOnRequest(t *testing.T) {
	simulate(t, func(t testing.TB) {
		n, l := listenIn(t, wire.Minor)
		held := func() int {
			return n.router.Counts().Measured
		}
		l.play(30*time.Millisecond, 500*time.Millisecond) // a room's greeting
		time.Sleep(time.Minute)
		if l.pings.Load() != 0 || held() != 0 {
			t.Errorf("an idle member cost %d pings and %d records", l.pings.Load(), held())
		}
		if all := n.Clients(func(string) bool { return true }, 1); all[0].RTT != 30*time.Millisecond {
			t.Errorf("an operator is shown %+v", all)
		}
		l.play(0, 3*time.Second)
		if time.Sleep(5*time.Minute + time.Second); held() != 0 {
			t.Errorf("%d records remain of a member that is idle again", held())
		}
	})
}

func TestRareOutputGetsRarePings(t *testing.T) {
	simulate(t, func(t testing.TB) {
		n, l := listenIn(t, wire.Minor)
		for range 30 {
			time.Sleep(3 * time.Second)
			l.play(40*time.Millisecond, 100*time.Millisecond)
		}
		if pings := l.pings.Load(); pings != 3 || n.recorded(history.RoundTrip) == "" {
			t.Errorf("%d pings for 30 messages, want 3; round trips: %q", pings, n.recorded(history.RoundTrip))
		}
	})
}

func TestMissingPongsAreLagOnlyIfTheClientSendsAny(t *testing.T) {
	for answers, want := range map[bool]string{false: "", true: "cause: the player's connection (the client did not respond)"} {
		t.Run(fmt.Sprint(answers), func(t *testing.T) {
			simulate(t, func(t testing.TB) {
				n, l := listenIn(t, wire.Minor)
				if answers {
					l.play(0, 5*time.Second)
				}
				l.play(-1, 10*time.Second)
				if _, got, _ := strings.Cut(n.recorded(history.Lag), "; "); got != want {
					t.Errorf("got %q, want %q", got, want)
				}
			})
		})
	}
}

func TestALostPongIsNoEndlessLag(t *testing.T) {
	simulate(t, func(t testing.TB) {
		n, l := listenIn(t, wire.Minor)
		l.play(0, 5*time.Second)
		l.play(-1, 3*time.Second)
		for range 10 {
			l.player.sendBytes(wire.AppendPing(nil, wire.TypePing, 1))
			l.play(0, 3*time.Second)
		}
		if got := n.recorded(history.Lag); got == "" || strings.Contains(got, "so far") {
			t.Errorf("got %q", got)
		}
	})
}

// Virtual time cannot stop a process, so the sweep is told that it was due a second ago.
func TestAStalledGatewayBlamesItselfOnce(t *testing.T) {
	simulate(t, func(t testing.TB) {
		n, l := listenIn(t, wire.Minor)
		l.play(0, 5*time.Second)
		for pings := l.pings.Load(); l.pings.Load() == pings; {
			l.play(time.Second, 100*time.Millisecond)
		}
		time.Sleep(850 * time.Millisecond)
		n.router.AwaitSweep(time.Now().Add(-time.Second), 0)
		time.Sleep(time.Minute)
		const want = "cause: the gateway (its process was stopped or got no CPU)"
		if _, got, _ := strings.Cut(n.recorded(history.Lag), "; "); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	})
}

// A room can lose its host before the gateway has measured anything.
func TestOutageFromTheStartIsRecorded(t *testing.T) {
	simulate(t, func(t testing.TB) {
		n, h := start(t, withHistory), startHost(t, "host-1#1")
		n.dir.put(h.at(room, 1))
		n.connect().join(h, 1)
		h.stop()
		time.Sleep(10 * time.Second)
		if got := n.recorded(history.Lag); !strings.Contains(got, "so far") || !strings.Contains(got, "cause: the room") {
			t.Errorf("got %q", got)
		}
	})
}
