package gateway

import (
	"context"
	"fmt"
	"net"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/gorilla/websocket"
	"github.com/prometheus/client_golang/prometheus/testutil"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/test/support/simnet"
	"github.com/limpet-games/limpet/wire"
)

const (
	riderIP   = "10.0.0.1"
	riderTick = 50 * time.Millisecond
)

// output is what a room sends, in bytes: its whole state, and the rest in each tick.
type output struct{ whole, delta, reliable, latest, ephemeral int }

// rider is a member on a path of its own, whose room the test plays. The path buffers a megabyte, as a proxy may.
type rider struct {
	*node
	output
	net    *simnet.Network
	player *player
	room   attachment
	owed   bool
	seq    wire.Seq

	mu       sync.Mutex
	ignores  bool      // it answers no pings
	shows    time.Time // when the room sent the newest state or unreliable message that has arrived
	heardAt  time.Time
	heardSeq wire.Seq
	seen     experience
}

// experience is what a rider has seen during one call of play.
type experience struct {
	ages                  []time.Duration // of what it showed at each tick, sorted
	states, wholes, pings int
	gaps, largest         int
	throttled             bool
	silence, pong         time.Duration // the longest
}

func (e experience) median() time.Duration { return e.ages[len(e.ages)/2] }

func (e experience) worst() time.Duration { return e.ages[len(e.ages)-1] }

func (e experience) String() string {
	return fmt.Sprintf("age %v (worst %v), %d states (%d whole), %d pings, %d gaps, largest message %d, silence %v, pong after %v, throttled %t",
		e.median(), e.worst(), e.states, e.wholes, e.pings, e.gaps, e.largest, e.silence, e.pong, e.throttled)
}

func newRider(t testing.TB, rtt time.Duration, out output) *rider {
	n, h := start(t, limits(func(l *Limits) { l.WriteStall = 0 })), startHost(t, "h#1")
	n.dir.put(h.at(room, 10))
	p := &rider{node: n, output: out, net: t.(*memory).net, owed: true}
	p.net.SetDelayOf(riderIP, rtt/2)
	d := n.dialer()
	d.NetDialContext = func(ctx context.Context, _, addr string) (net.Conn, error) {
		return p.net.Process(riderIP).Dial(ctx, addr)
	}
	ws, _, err := d.Dial(n.url, nil)
	must(t, err)
	p.player = &player{t, ws}
	p.player.send(wire.Hello{Minor: wire.Minor, Instance: wire.Instance{1}})
	p.player.next(wire.TypeWelcome)
	_, p.room = p.player.joinShared(h)
	p.shows, p.heardAt = time.Now(), time.Now()
	ws.SetPingHandler(p.onPing)
	must(t, ws.SetReadDeadline(time.Time{}))
	var reader sync.WaitGroup
	reader.Go(func() {
		for _, msg, err := ws.ReadMessage(); err == nil; _, msg, err = ws.ReadMessage() {
			if err := p.onMessage(msg); err != nil {
				t.Error(err)
			}
		}
	})
	t.Cleanup(func() {
		_ = ws.Close()
		reader.Wait()
	})
	return p
}

func (p *rider) onPing(payload string) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.seen.pings++
	if p.ignores {
		return nil
	}
	return p.player.ws.WriteControl(websocket.PongMessage, []byte(payload), time.Time{})
}

func (p *rider) ignorePings(ignores bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.ignores = ignores
}

func (p *rider) onMessage(msg []byte) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	e := &p.seen
	e.largest, e.silence, p.heardAt = max(e.largest, len(msg)), max(e.silence, time.Since(p.heardAt)), time.Now()
	switch wire.TypeOf(msg) {
	case wire.TypeState:
		f, err := wire.DecodeState(msg)
		if f.Flags&wire.StateMore == 0 {
			p.shows = time.UnixMilli(int64(f.Version))
			e.states++
			if f.Flags&wire.StateWhole != 0 {
				e.wholes++
			}
		}
		return err
	case wire.TypeLatest, wire.TypeEphemeral:
		f, err := wire.DecodeMessage(msg)
		if err != nil {
			return err
		}
		return p.shows.UnmarshalBinary(f.Payload[1 : 1+f.Payload[0]])
	case wire.TypeMessage:
		p.heardSeq++
		if m, _ := wire.DecodeMessage(msg); m.Seq != p.heardSeq {
			return fmt.Errorf("message %d, want %d", m.Seq, p.heardSeq)
		}
	case wire.TypeAttached:
		f, err := wire.DecodeAttached(msg)
		p.heardSeq = f.Seq
		e.gaps++
		return err
	case wire.TypePong:
		echo, err := wire.DecodePing(msg)
		e.pong = max(e.pong, time.Since(time.UnixMilli(int64(echo))))
		return err
	}
	return nil
}

// play runs the room for a while, during which the rider must stay connected.
func (p *rider) play(d time.Duration) experience {
	p.t.Helper()
	for i := range d / riderTick {
		p.tick()
		if i%40 == 0 {
			p.player.sendBytes(wire.AppendPing(nil, wire.TypePing, uint64(time.Now().UnixMilli())))
		}
		time.Sleep(riderTick)
		p.mu.Lock()
		p.seen.ages = append(p.seen.ages, time.Since(p.shows).Round(time.Millisecond))
		p.seen.throttled = p.seen.throttled || (i%20 == 0 && testutil.ToFloat64(p.metrics.Throttled) == 1)
		p.mu.Unlock()
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	e := p.seen
	p.seen = experience{}
	slices.Sort(e.ages)
	p.t.Logf("for %v: %v", d, e)
	return e
}

func (p *rider) tick() {
	for h := p.room.host; len(h.got) > 0; {
		switch m := <-h.got; m.kind {
		case peer.KindBehind:
			p.owed = true
		case peer.KindAttach:
			gap := wire.Attach{How: wire.HowGap, Host: h.id, Epoch: 10, Incarnation: 7, Seq: p.seq, Shares: true}
			must(p.t, m.from.Send(peer.KindAttached, peer.AppendAttached(nil, p.room.who(1), gap), nil))
			p.owed = true
		case peer.KindDetach:
			p.t.Fatal("the rider was disconnected")
		}
	}
	p.sendState(0, p.delta)
	p.sendMessage(wire.TypeMessage, p.reliable)
	p.sendMessage(wire.TypeLatest, p.latest)
	p.sendMessage(wire.TypeEphemeral, p.ephemeral)
	if p.owed {
		p.sendState(wire.StateCatchesUp|wire.StateWhole, p.whole)
		p.owed = false
	}
}

func (p *rider) sendState(flags wire.StateFlags, size int) {
	for ; size > wire.MaxPayload; size -= wire.MaxPayload {
		p.room.show(10, wire.State{Flags: flags | wire.StateMore, Body: make([]byte, wire.MaxPayload)})
	}
	if size > 0 {
		p.room.show(10, wire.State{Flags: flags, Version: wire.Version(time.Now().UnixMilli()), Body: make([]byte, size)})
	}
}

func (p *rider) sendMessage(typ wire.Type, size int) {
	if size == 0 {
		return
	}
	if typ == wire.TypeMessage {
		p.seq++
	}
	now, err := time.Now().MarshalBinary()
	must(p.t, err)
	payload := make([]byte, size)
	payload[0] = byte(copy(payload[1:], now))
	p.room.output(10, peer.ToAll, nil, wire.Message{Type: typ, Seq: p.seq, Payload: payload})
}

// herd is a room in which everything moves.
var herd = output{whole: 1200, delta: 1000, reliable: 20}

const herdRate = 21_000

func TestNarrowPathGetsFreshStates(t *testing.T) {
	for _, rtt := range []time.Duration{20 * time.Millisecond, 200 * time.Millisecond, 600 * time.Millisecond} {
		for _, percent := range []int{80, 50, 25} {
			t.Run(fmt.Sprint(rtt, "/", percent), func(t *testing.T) {
				simulate(t, func(t testing.TB) {
					p, rate := newRider(t, rtt, herd), herdRate*percent/100
					p.play(5 * time.Second)
					p.net.SetRateTo(riderIP, rate)
					p.play(25 * time.Second)
					e := p.play(time.Minute)
					if e.median() > rtt/2+700*time.Millisecond || e.worst() > 2*rtt+1500*time.Millisecond || !e.throttled || e.gaps > 0 {
						t.Errorf("on the narrow path: %v", e)
					}
					if fit := 60 * rate / herd.whole; e.states < fit*3/4 {
						t.Errorf("%d states, although the path carries %d", e.states, fit)
					}
					p.net.SetRateTo(riderIP, 0)
					p.play(2*time.Second + 4*rtt)
					if e := p.play(10 * time.Second); e.wholes > 0 || e.worst() > rtt/2+2*riderTick {
						t.Errorf("after it has widened: %v", e)
					}
					if e := p.play(10 * time.Second); e.throttled || e.pings > 5 {
						t.Errorf("later: %v", e)
					}
				})
			})
		}
	}
}

func TestPathThatIsNarrowFromTheStart(t *testing.T) {
	for name, out := range map[string]output{"state": herd, "latest": {latest: 1000}, "ephemeral": {ephemeral: 1000}} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(t testing.TB) {
				p := newRider(t, 200*time.Millisecond, out)
				p.net.SetRateTo(riderIP, herdRate/2)
				p.play(10 * time.Second)
				if e := p.play(30 * time.Second); e.median() > 800*time.Millisecond {
					t.Error(e)
				}
			})
		})
	}
}

func TestJitterAndShortStallsDoNotThrottle(t *testing.T) {
	simulate(t, func(t testing.TB) {
		p := newRider(t, 200*time.Millisecond, herd)
		p.play(5 * time.Second)
		for i := range 300 {
			delay := time.Duration(100+i*37%150) * time.Millisecond
			if i%13 == 0 { // a retransmission holds up all that follows
				delay += 500 * time.Millisecond
			}
			p.net.SetDelayOf(riderIP, delay)
			if e := p.play(3 * riderTick); e.throttled || e.wholes > 0 {
				t.Fatal(e)
			}
		}
	})
}

func TestPathThatBecomesLongerIsNotNarrow(t *testing.T) {
	for _, rate := range []int{0, herdRate / 2} {
		t.Run(fmt.Sprint(rate), func(t *testing.T) {
			simulate(t, func(t testing.TB) {
				p := newRider(t, 20*time.Millisecond, herd)
				p.net.SetRateTo(riderIP, rate)
				p.play(10 * time.Second)
				p.net.SetRateTo(riderIP, 0)
				p.net.SetDelayOf(riderIP, 400*time.Millisecond)
				p.play(12 * time.Second)
				if e := p.play(30 * time.Second); e.throttled || e.wholes > 0 {
					t.Error(e)
				}
			})
		})
	}
}

// upload plays while the uplink's delay follows somebody's TCP: it rises to peak, and then keeps falling back and rising.
func (p *rider) upload(peak, rise, d time.Duration) experience {
	var uploader sync.WaitGroup
	defer uploader.Wait()
	uploader.Go(func() {
		const cycle = 12 * time.Second
		for at := time.Duration(0); at < d; at += riderTick {
			part := 0.7 + 0.3*((at-rise)%cycle).Seconds()/cycle.Seconds()
			if at < rise {
				part = at.Seconds() / rise.Seconds()
			}
			p.net.SetDelayFrom(riderIP, time.Duration(part*float64(peak)))
			time.Sleep(riderTick)
		}
		p.net.SetDelayFrom(riderIP, 0)
	})
	return p.play(d)
}

func TestBusyUplinkLeavesTheDownlinkAlone(t *testing.T) {
	for _, peak := range []time.Duration{700 * time.Millisecond, 2 * time.Second} {
		for _, rise := range []time.Duration{0, 2 * time.Second, 20 * time.Second} {
			t.Run(fmt.Sprint(peak, "/", rise), func(t *testing.T) {
				simulate(t, func(t testing.TB) {
					p := newRider(t, 40*time.Millisecond, herd)
					for range 2 {
						p.play(7 * time.Second)
						if e := p.upload(peak, rise, time.Minute); e.throttled || e.wholes > 0 || e.worst() > 300*time.Millisecond {
							t.Error(e)
						}
					}
				})
			})
		}
	}
}

// The probe's pongs take too long, so the path counts as narrow until they arrive.
func TestVeryBusyUplinkFreezesTheDownlinkOnlyOnce(t *testing.T) {
	simulate(t, func(t testing.TB) {
		p := newRider(t, 40*time.Millisecond, herd)
		p.play(5 * time.Second)
		if e := p.upload(6*time.Second, 0, 24*time.Second); e.worst() > 4*time.Second {
			t.Error(e)
		}
		if e := p.upload(6*time.Second, 0, time.Minute); e.throttled || e.worst() > 300*time.Millisecond {
			t.Error(e)
		}
	})
}

// A retransmission on the uplink delivers both of the probe's pongs at once.
func TestMisledProbeIsCorrected(t *testing.T) {
	simulate(t, func(t testing.TB) {
		p := newRider(t, 40*time.Millisecond, herd)
		p.play(5 * time.Second)
		p.net.Partition(func(from, _ string) bool { return from == riderIP })
		time.AfterFunc(7*time.Second, func() { p.net.Partition(nil) })
		p.upload(2*time.Second, 0, 12*time.Second)
		if e := p.upload(2*time.Second, 0, time.Minute); e.throttled || e.worst() > 300*time.Millisecond {
			t.Error(e)
		}
	})
}

func TestWindowEndsBehindABusyUplink(t *testing.T) {
	for _, rise := range []time.Duration{0, 5 * time.Second, 20 * time.Second} {
		t.Run(fmt.Sprint(rise), func(t *testing.T) {
			simulate(t, func(t testing.TB) {
				p := newRider(t, 40*time.Millisecond, herd)
				p.net.SetRateTo(riderIP, herdRate/2)
				p.play(20 * time.Second)
				time.AfterFunc(rise, func() { p.net.SetRateTo(riderIP, 0) })
				p.upload(2*time.Second, rise, rise+time.Minute)
				if e := p.upload(2*time.Second, 0, time.Minute); e.throttled || e.wholes > 0 {
					t.Error(e)
				}
			})
		})
	}
}

func TestNarrowDownlinkIsNoticedBehindABusyUplink(t *testing.T) {
	simulate(t, func(t testing.TB) {
		p := newRider(t, 40*time.Millisecond, herd)
		p.play(5 * time.Second)
		p.net.SetDelayFrom(riderIP, time.Second)
		p.play(10 * time.Second)
		p.net.SetRateTo(riderIP, herdRate/2)
		p.play(90 * time.Second) // the path buffers so much that the socket never fills
		if e := p.play(5 * time.Minute); !e.throttled || e.median() > time.Second {
			t.Error(e)
		}
	})
}

// The slowest download has more deltas behind it than an outbox has frames.
func TestLargeStateLoadsOnceOnASlowPath(t *testing.T) {
	for _, rate := range []int{250_000, 16_000, 8000, 4000} {
		t.Run(fmt.Sprint(rate), func(t *testing.T) {
			simulate(t, func(t testing.TB) {
				p := newRider(t, 200*time.Millisecond, output{whole: 320_000, delta: 30, reliable: 20})
				p.net.SetRateTo(riderIP, rate)
				carry := func(bytes int) time.Duration { return time.Duration(bytes) * time.Second / time.Duration(rate) }
				floor := carry(p.whole)
				first, second := p.play(floor/2), p.play(floor*6/10+time.Second)
				if second.wholes != 1 || first.largest > 4<<10 || first.silence > carry(4<<10)+time.Second || second.pong > 1500*time.Millisecond {
					t.Errorf("the download: %v, then %v", first, second)
				}
				if e := p.play(2*floor + 5*time.Second); e.wholes+e.gaps > 0 || e.median() > 300*time.Millisecond {
					t.Errorf("after it: %v", e)
				}
				if left := p.sockets.Counts().Overflow; left != 0 {
					t.Errorf("%d bytes of overflow remain", left)
				}
			})
		})
	}
}

func TestCatchUpStateIsNotWorthAFewDeltas(t *testing.T) {
	simulate(t, func(t testing.TB) {
		p := newRider(t, 200*time.Millisecond, output{whole: 30_000, delta: 200})
		p.play(5 * time.Second)
		p.net.SetRateTo(riderIP, 3000)
		if e := p.play(15 * time.Second); !e.throttled || e.wholes > 0 || testutil.ToFloat64(p.metrics.Drops.State) > 0 {
			t.Error(e)
		}
	})
}

func TestTooManyReliableMessagesLeaveGapsButTheConnection(t *testing.T) {
	simulate(t, func(t testing.TB) {
		p := newRider(t, 200*time.Millisecond, output{whole: 100, reliable: 2000})
		p.net.SetRateTo(riderIP, 8000)
		if e := p.play(5 * time.Minute); e.gaps == 0 {
			t.Error(e)
		}
	})
}

func TestClientWithoutPongsGetsItsOutput(t *testing.T) {
	simulate(t, func(t testing.TB) {
		p := newRider(t, 200*time.Millisecond, output{whole: 320_000, delta: 1000})
		p.ignorePings(true)
		if e := p.play(4 * time.Second); e.wholes != 1 {
			t.Error(e)
		}
		if e := p.play(time.Minute); e.worst() > 200*time.Millisecond {
			t.Error(e)
		}
	})
}

// As behind a proxy that keeps pings to itself, only the socket shows progress.
func TestFullSocketThatDeliversStaysOpen(t *testing.T) {
	simulate(t, func(t testing.TB) {
		p := newRider(t, 200*time.Millisecond, output{whole: simnet.DefaultBuffer + 200_000})
		p.ignorePings(true)
		p.net.SetRateTo(riderIP, 16_000)
		if e := p.play(90 * time.Second); e.wholes != 1 || e.largest > 4<<10 {
			t.Error(e)
		}
	})
}

func TestLostPongsDoNotKeepTheWindowClosed(t *testing.T) {
	simulate(t, func(t testing.TB) {
		p := newRider(t, 200*time.Millisecond, herd)
		p.net.SetRateTo(riderIP, herdRate/2)
		p.play(15 * time.Second)
		p.ignorePings(true)
		p.play(3 * time.Second)
		p.ignorePings(false)
		if e := p.play(12 * time.Second); e.median() > time.Second {
			t.Error(e)
		}
	})
}

func TestQuietConnectionKeepsNoPath(t *testing.T) {
	simulate(t, func(t testing.TB) {
		p := newRider(t, 200*time.Millisecond, output{whole: 100, delta: 4})
		o := &p.conns.all()[0].Out
		if e := p.play(time.Minute); e.pings > 0 || o.HasPath() {
			t.Error(e)
		}
		p.output, p.owed = output{whole: 100_000}, true
		if e := p.play(30 * time.Second); e.wholes != 1 || e.throttled || o.HasPath() {
			t.Errorf("after a download: %v", e)
		}
	})
}
