package gateway

import (
	"crypto/rand"
	"fmt"
	"net/http"
	"net/netip"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/gorilla/websocket"
	"github.com/prometheus/client_golang/prometheus/testutil"
	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/internal/base/reason"
	"github.com/limpet-games/limpet/internal/node/overload"
	"github.com/limpet-games/limpet/wire"
)

const (
	hallAddress   = "198.51.100.1"
	hallRoundTrip = 200 * time.Millisecond
)

// venue is a gateway behind a proxy, with a host that accepts everybody.
type venue struct {
	*node
	log lines
}

func startVenue(t testing.TB, connections int, change ...func(*Config)) *venue {
	v, h := &venue{}, startHost(t, "host#1")
	v.node = start(t, append(change, withGuests, func(c *Config) {
		c.Proxies, c.Log = []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")}, zerolog.New(&v.log)
		c.Limits.Connections, c.Limits.Heartbeat = connections, time.Hour
	})...)
	v.dir.put(h.at(room, 7))
	go func() {
		for {
			select {
			case <-t.Context().Done():
				return
			case m := <-h.got:
				if a, err := peer.DecodeAttach(m.body); m.kind == peer.KindAttach && err == nil {
					attachment{a, m.from, h}.accept(a.Generation+1, 7, wire.HowJoined, 0)
				}
			}
		}
	}()
	return v
}

// phone is a client that never retries, and never answers a close frame.
type phone struct {
	*player
	from     string
	instance wire.Instance
	token    []byte
}

func phones(n int, from string) (all []*phone) {
	for range n {
		p := &phone{from: from}
		rand.Read(p.instance[:])
		all = append(all, p)
	}
	return all
}

// succeeding calls f for all phones at once, and counts the successes.
func succeeding(all []*phone, f func(*phone) bool) int {
	var n atomic.Int32
	var wg sync.WaitGroup
	for _, p := range all {
		wg.Go(func() {
			if f(p) {
				n.Add(1)
			}
		})
	}
	wg.Wait()
	return int(n.Load())
}

func (v *venue) mustAll(what string, all []*phone, f func(*phone) bool) {
	v.t.Helper()
	if n := succeeding(all, f); n != len(all) {
		v.t.Fatalf("%d of %d %s", n, len(all), what)
	}
}

// open gives p a new connection, and leaves any old one open.
func (v *venue) open(p *phone) bool {
	ws, _, err := v.dialer().Dial(v.url, http.Header{"X-Forwarded-For": {p.from}})
	if err != nil {
		return false
	}
	v.t.Cleanup(func() { _ = ws.Close() })
	p.player = &player{v.t, ws}
	return true
}

func (v *venue) greet(p *phone) bool { return v.greetAfter(p, hallRoundTrip) }

func (v *venue) greetAfter(p *phone, roundTrip time.Duration) bool {
	if !v.open(p) {
		return false
	}
	time.Sleep(roundTrip)
	p.send(wire.Hello{Minor: wire.Minor, Instance: p.instance})
	msg, err := p.read()
	return err == nil && wire.TypeOf(msg) == wire.TypeWelcome
}

// enter joins or resumes.
func (p *phone) enter() bool {
	if p.token == nil {
		p.send(wire.Join{Ref: 1, Mode: wire.ModeJoinOrCreate, Kind: room.Kind(), Name: room.Name()})
	} else {
		p.send(wire.Resume{Ref: 1, Token: p.token})
	}
	msg, _ := p.read() // no message is a failure too
	joined, err := wire.DecodeJoined(msg)
	if err == nil {
		p.token = joined.Token
	}
	return err == nil
}

func (v *venue) play(p *phone) bool { return v.greet(p) && p.enter() }

func (p *phone) connected() bool {
	if p.ws.WriteMessage(websocket.BinaryMessage, echo(1)) != nil {
		return false
	}
	msg, err := p.read()
	return err == nil && wire.TypeOf(msg) == wire.TypePong
}

func (p *player) wantTurnedAway(text string) {
	p.t.Helper()
	if e := p.nextError(wire.CloseOverload); e.Text != text || e.RetryMS == 0 || p.closed() != int(wire.CloseOverload) {
		p.t.Errorf("turned away with %+v, want %q, a retry delay and its close code", e, text)
	}
}

func TestHallPlaysWithDefaultLimits(t *testing.T) {
	simulate(t, func(t testing.TB) {
		v, hall := startVenue(t, 0), phones(1000, "2001:db8::1")
		v.mustAll("are welcomed", hall, v.greet)
		time.Sleep(3 * time.Minute)
		v.mustAll("join after the name screen", hall, (*phone).enter)
		for range 3 {
			v.mustAll("open a second connection", hall, func(p *phone) bool { return v.open(p) && p.ws.Close() == nil })
			time.Sleep(time.Second)
		}
		v.mustAll("resume beside their dead connections", hall, v.play)
		if got := v.log.with("reached its limit"); len(got) > 0 {
			t.Error(got)
		}
	})
}

func TestResumesGoBeforeNewcomersOfTheirAddress(t *testing.T) {
	simulate(t, func(t testing.TB) {
		v, hall := startVenue(t, 200), phones(180, hallAddress)
		v.mustAll("play", hall, v.play)
		late := phones(2, hallAddress)
		v.mustAll("are welcomed", late, v.greet)
		late[0].send(wire.Join{Ref: 1, Kind: room.Kind(), Name: room.Name()})
		for _, p := range late {
			p.wantTurnedAway(reason.TextAddressShare)
		}
		if n := testutil.ToFloat64(v.metrics.PerAddress.WithLabelValues("share")); n != 2 || len(v.log.with(hallAddress, "--max-connections")) != 1 {
			t.Errorf("%v are counted, and the log has %q", n, v.log.with(hallAddress))
		}
		time.Sleep(2 * time.Second)
		v.mustAll("resume after a router's reset", hall[:90], v.play)
		v.mustAll("resume after a router's reset", hall[90:], v.play)

		v.mustAll("lose their connections", hall, func(p *phone) bool { return p.ws.Close() == nil })
		time.Sleep(10 * time.Second)
		if n := succeeding(phones(20, hallAddress), v.play); n > 0 {
			t.Errorf("%d newcomers have taken their places", n)
		}
		time.Sleep(2 * time.Second)
		v.mustAll("resume", hall[5:], v.play)
		time.Sleep(30 * time.Second)
		v.mustAll("take the places of those who stay away", phones(5, hallAddress), v.play)
		v.mustAll("resume all the same", hall[:5], v.play)
	})
}

func TestAddressThatCameFirstYieldsHalf(t *testing.T) {
	simulate(t, func(t testing.TB) {
		v, first := startVenue(t, 200), phones(180, hallAddress)
		v.mustAll("play", first[:170], v.play)
		v.mustAll("are welcomed", first[170:], v.greet)
		var others []*phone
		for i := range 80 {
			others = append(others, phones(1, fmt.Sprint("203.0.113.", min(i, 60)))...) // the last are a crowd too
		}
		v.mustAll("others play", others[:20], v.play)
		time.Sleep(2 * time.Second)
		must(t, v.Ready())
		v.mustAll("keep playing while connections without a room make way", first[:170], (*phone).connected)
		first[179].wantTurnedAway(reason.TextAddressShare)

		v.mustAll("others play", others[20:60], v.play)
		v.mustAll("of another crowd play", others[60:], v.play)
		for i := range 40 {
			v.play(phones(1, fmt.Sprint("192.0.2.", i))[0])
		}
		time.Sleep(2 * time.Second)
		if n := succeeding(first, func(p *phone) bool { return p.connected() || v.play(p) }); n < 100 || n > 101 {
			t.Errorf("the first address has %d of %d connections, want half of 200", n, v.Connections())
		}
		v.mustAll("others still play", others, (*phone).connected)
	})
}

func TestOthersPlayBesideAnAddressThatUsesAllCPU(t *testing.T) {
	simulate(t, func(t testing.TB) {
		v := startVenue(t, 0, func(c *Config) { c.Gate = overload.NewGate() })
		if n := succeeding(phones(100, hallAddress), v.play); n == 100 {
			t.Fatal("the gate is not full")
		}
		v.mustAll("others play", phones(2, "203.0.113.1"), v.play)
	})
}

func TestConnectionsThatNeverJoin(t *testing.T) {
	simulate(t, func(t testing.TB) {
		v := startVenue(t, 0)
		playing, idle := phones(5, hallAddress), phones(1600, hallAddress)
		v.mustAll("play", playing, v.play)
		v.mustAll("are welcomed", idle[:100], v.greet)
		time.Sleep(time.Second)
		v.mustAll("are welcomed", idle[100:], v.greet)
		idle[0].wantTurnedAway(roomlessText)
		v.mustAll("stay", append(playing, idle[100:]...), (*phone).connected)
	})
}

func TestBrowserLearnsOfAFixedLimit(t *testing.T) {
	simulate(t, func(t testing.TB) {
		v := startVenue(t, 100, limits(func(l *Limits) { l.AddressConnections = 97 }))
		if n := succeeding(phones(100, hallAddress), v.play); n != 97 {
			t.Errorf("%d play, want the limit", n)
		}
		ws, _, err := v.dialer().Dial(v.url, http.Header{"X-Forwarded-For": {hallAddress}, "Origin": {"http://" + v.addr}})
		must(t, err)
		(&player{t, ws}).wantTurnedAway(reason.TextAddressConnections)
		must(t, ws.Close())
	})
}

func TestCrowdLeavesRoutesForOthers(t *testing.T) {
	simulate(t, func(t testing.TB) {
		v, hall := startVenue(t, 0, limits(func(l *Limits) { l.Routes = 10 })), phones(70, hallAddress)
		v.mustAll("are welcomed", hall, v.greet)
		h := startHost(t, "host#2")
		id := func(i int) wire.RoomID { return wire.Room("chat", fmt.Sprint("own", i)) }
		for i := range 10 {
			v.dir.put(h.at(id(i), 1))
		}
		for i, p := range hall[:9] {
			p.joinRoom(h, id(i), 1)
		}
		if hall[9].enter() {
			t.Error("the crowd gets the last route")
		}
		v.mustAll("others play", phones(1, "203.0.113.1"), v.play)
		v.mustAll("join a room that has a route", hall[9:], (*phone).enter)
	})
}

func TestCrowdLeavesRoomsForOthers(t *testing.T) {
	simulate(t, func(t testing.TB) {
		v, h, hall := startVenue(t, 0), startHost(t, "host#2"), phones(257, hallAddress)
		v.mustAll("are welcomed", hall, v.greet)
		for i := range 256 * 16 {
			id := wire.Room("chat", fmt.Sprint("own", i))
			v.dir.put(h.at(id, 1))
			hall[i/16].joinRoom(h, id, 1)
			time.Sleep(time.Millisecond)
		}
		time.Sleep(time.Minute)
		if hall[256].enter() {
			t.Error("the crowd gets another room")
		}
		v.mustAll("others play", phones(1, "203.0.113.1"), v.play)
	})
}
