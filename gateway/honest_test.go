package gateway

import (
	"bytes"
	"fmt"
	"testing"
	"time"

	"github.com/limpet-games/limpet/gateway/internal/lobby"
	"github.com/limpet-games/limpet/gateway/internal/ws"
	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/wire"
)

// Each test in this file plays the honest client that looks most like the target of one of the gateway's defenses.

// defaultStall undoes the harness's patience with clients that read late.
var defaultStall = limits(func(l *Limits) { l.WriteStall = 0 })

// tunnelTime is just below the heartbeat timeout, which alone may end a silent connection.
const tunnelTime = 19 * time.Second

// wantOpen checks that the gateway has one connection, and is not closing it.
func (n *node) wantOpen() {
	n.t.Helper()
	if all := n.conns.all(); len(all) != 1 || all[0].Closing() {
		n.t.Fatal("the gateway has disconnected the player")
	}
}

func TestHonestPlayerInATunnel(t *testing.T) {
	for name, c := range map[string]struct {
		rooms int
		typ   wire.Type
	}{
		"full socket":       {1, wire.TypeEphemeral},
		"full outbox":       {1, wire.TypeMessage},
		"many rooms behind": {16, wire.TypeMessage},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(t testing.TB) {
				n, h := start(t, defaultStall), startHost(t, "h#1")
				p := n.connect()
				rooms := make([]attachment, c.rooms)
				for i := range rooms {
					id := wire.Room("chat", fmt.Sprint("own", i))
					n.dir.put(h.at(id, 10))
					_, rooms[i] = p.joinRoom(h, id, 10)
				}
				for seq := range wire.Seq(tunnelTime / riderTick) {
					for _, a := range rooms {
						a.output(10, peer.ToAll, nil, wire.Message{Type: c.typ, Seq: seq + 1, Payload: make([]byte, 3200/c.rooms)})
					}
					time.Sleep(riderTick)
				}
				n.wantOpen()
				time.Sleep(4 * time.Second)
				if n.Connections() != 0 {
					t.Error("the connection has outlived the heartbeat timeout")
				}
			})
		})
	}
}

// After a tunnel, TCP may bring the downlink back long before the uplink.
func TestOnlyAStalledClientIsAskedToMove(t *testing.T) {
	for isSilent, want := range map[bool]int{true: 1, false: 0} {
		t.Run(fmt.Sprint("silent=", isSilent), func(t *testing.T) {
			simulate(t, func(t testing.TB) {
				n, h := start(t, defaultStall), startHost(t, "h#1")
				n.dir.put(h.at(room, 10))
				p := n.connect()
				_, a := p.join(h, 10)
				for range 10 * time.Second / riderTick {
					a.output(10, peer.ToAll, nil, wire.Message{Type: wire.TypeEphemeral, Payload: make([]byte, 3200)})
					if !isSilent {
						p.sendBytes(unknown(1))
					}
					time.Sleep(riderTick)
				}
				a.say(10, 1, "the end")
				got := map[wire.Type]int{}
				for got[wire.TypeMessage] == 0 {
					msg, err := p.read()
					must(t, err)
					got[wire.TypeOf(msg)]++
				}
				if got[wire.TypeGoAway] != want {
					t.Errorf("%d go aways, want %d", got[wire.TypeGoAway], want)
				}
			})
		})
	}
}

// A spectator sends nothing, and her socket is always full, because she reads only half of what the room says.
func TestSilentClientThatReadsIsNotAskedToMove(t *testing.T) {
	simulate(t, func(t testing.TB) {
		n, h := start(t, defaultStall), startHost(t, "h#1")
		n.dir.put(h.at(room, 10))
		p := n.connect()
		p.ws.SetPingHandler(func(string) error { return nil }) // as behind a proxy that keeps pings to itself
		_, a := p.join(h, 10)
		for range 15 * time.Second / riderTick {
			for range 2 {
				a.output(10, peer.ToAll, nil, wire.Message{Type: wire.TypeEphemeral, Payload: make([]byte, 16_000)})
			}
			msg, err := p.read()
			must(t, err)
			if wire.TypeOf(msg) == wire.TypeGoAway {
				t.Fatal("the gateway has asked her to move")
			}
			time.Sleep(riderTick)
		}
	})
}

// A device with a throttled CPU reads a tenth of what its room says, and falls behind again and again.
func TestHonestSlowDevice(t *testing.T) {
	simulate(t, func(t testing.TB) {
		n, h := start(t, defaultStall), startHost(t, "h#1")
		n.dir.put(h.at(room, 10))
		p := n.connect()
		p.ws.SetPingHandler(func(string) error { return nil }) // as behind a proxy that keeps pings to itself
		_, a := p.join(h, 10)
		gaps := 0
		for seq := wire.Seq(1); gaps < 3; seq++ {
			a.output(10, peer.ToAll, nil, wire.Message{Type: wire.TypeMessage, Seq: seq, Payload: make([]byte, 4000)})
			time.Sleep(riderTick)
			n.wantOpen()
			if len(h.got) > 0 {
				h.nextAttach().accept(1, 10, wire.HowGap, seq)
				gaps++
			}
			if seq%10 == 0 {
				p.sendBytes(unknown(1))
				_, err := p.read()
				must(t, err)
			}
		}
	})
}

// The inputs of a fast mouse pile up in a tunnel, and arrive at once while the player moves on.
func TestHonestMouseAfterATunnel(t *testing.T) {
	simulate(t, func(t testing.TB) {
		const interval = time.Second / 240
		const piled, all = wire.Input(tunnelTime / interval), wire.Input(90 * time.Second / interval)
		n, h := start(t), startHost(t, "h#1")
		n.dir.put(h.at(room, 10))
		p := n.connect()
		j, _ := p.join(h, 10)
		go func() {
			for i := wire.Input(1); i <= all; i++ {
				move := input{Handle: j.Handle, N: i, Payload: make([]byte, 40)}.Append(nil)
				if _, err := p.ws.NetConn().Write(clientFrame(finBinary, move)); err != nil {
					return
				}
				if i > piled && i < all {
					time.Sleep(interval)
				}
			}
		}()
		for i := wire.Input(1); i <= all; i++ {
			if _, got, _, err := peer.DecodeInput(h.next(peer.KindInput).body); err != nil || got != i {
				t.Fatalf("the room got input %d, %v, want %d", got, err, i)
			}
		}
		n.wantOpen()
	})
}

// Libraries and proxies may split any message.
func TestHonestFragments(t *testing.T) {
	simulate(t, func(t testing.TB) {
		p := start(t).connect()
		const finContinuation = 0x80
		for range 600 {
			write(t, p.ws.NetConn(), append(clientFrame(byte(ws.Binary), unknown(1)), clientFrame(finContinuation, []byte{0})...))
			time.Sleep(time.Second / 60)
		}
		p.nothingMore()
	})
}

// The gateway pings a silent client every second, and gets all the pongs when the tunnel ends.
func TestHonestPongsAfterATunnel(t *testing.T) {
	simulate(t, func(t testing.TB) {
		n := start(t, limits(func(l *Limits) { l.Heartbeat = time.Minute }))
		p := n.connect()
		const pings = 60
		time.Sleep(new(n.socketLimits()).QuietAfter() + pings*time.Second)
		write(t, p.ws.NetConn(), bytes.Repeat(clientFrame(0x80|byte(ws.Pong), nil), pings))
		time.Sleep(time.Second)
		n.wantOpen()
	})
}

// A page opens its socket, and then loads a scene before it gets to send the hello.
func TestHonestLongFrameBeforeTheHello(t *testing.T) {
	simulate(t, func(t testing.TB) {
		p := start(t).dial()
		time.Sleep(8 * time.Second)
		p.send(hello())
		p.next(wire.TypeWelcome)
	})
}

// After an outage, a client enters all of its rooms, and watches all of its lists, at once.
func TestHonestClientWithManyRoomsAndLists(t *testing.T) {
	simulate(t, func(t testing.TB) {
		n, h := start(t), startHost(t, "h#1")
		p := n.connect()
		for i := range n.limits.Rooms {
			id := wire.Room("chat", fmt.Sprint("own", i))
			n.dir.put(h.at(id, 10))
			p.joinRoom(h, id, 10)
		}
		for ref := range uint32(lobby.MaxWatches) {
			p.send(wire.Browse{Ref: 100 + ref, Watch: true, Kind: "chat"})
			p.nextPage()
		}
	})
}

// The hellos of a whole hall are late, because its network is congested.
func TestHonestHallOnASlowNetwork(t *testing.T) {
	simulate(t, func(t testing.TB) {
		v := startVenue(t, 0)
		v.mustAll("play", phones(500, hallAddress), func(p *phone) bool { return v.greetAfter(p, 2*time.Second) && p.enter() })
	})
}

func TestHonestClassBesideAPupilWhoMisbehaves(t *testing.T) {
	for name, misbehave := range map[string]func(v *venue, pupil *phone){
		"reconnects in a loop": func(v *venue, _ *phone) {
			tabs := phones(3, hallAddress)
			succeeding(tabs, v.open)
			succeeding(tabs, func(p *phone) bool { return p.player != nil && p.ws.Close() == nil })
		},
		"holds silent sockets": func(v *venue, pupil *phone) { v.open(pupil) },
		"guesses room names": func(v *venue, pupil *phone) {
			pupil.send(wire.Join{Ref: 1, Mode: wire.ModeJoin, Kind: "chat", Name: fmt.Sprint(time.Now().UnixNano())})
			pupil.next(wire.TypeError)
		},
		"forges resume tokens": func(v *venue, pupil *phone) {
			if v.open(pupil) {
				pupil.send(wire.Hello{Minor: wire.Minor, Instance: pupil.instance})
				pupil.send(wire.Resume{Ref: 1, Token: []byte("forged")})
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(t testing.TB) {
				v, class := startVenue(t, 0), phones(31, hallAddress)
				v.mustAll("play", class[:16], v.play)
				for range 400 {
					misbehave(v, class[0])
					time.Sleep(5 * time.Millisecond)
				}
				began := time.Now()
				v.mustAll("resume or join", class[1:], v.play)
				if took := time.Since(began); took > 2*hallRoundTrip {
					t.Errorf("the class has waited for %v", took)
				}
			})
		})
	}
}
