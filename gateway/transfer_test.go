package gateway

import (
	"context"
	"testing"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/wire"
)

// next is where the tests' room leads its members.
var next = peer.Led{Room: "match/x7", Incarnation: 7, Epoch: 20, Generation: 2}

// connectAt connects a client of a minor version of the protocol.
func (n *node) connectAt(minor uint8) *player {
	n.t.Helper()
	p := n.dial()
	p.send(wire.Hello{Minor: minor, Instance: wire.Instance{1}})
	p.next(wire.TypeWelcome)
	return p
}

func (p *player) nextLed() wire.Led {
	p.t.Helper()
	f, err := wire.DecodeLed(p.next(wire.TypeLed))
	if err != nil || f.Kind != "match" || f.Name != "x7" {
		p.t.Fatalf("led: %+v, %v", f, err)
	}
	return f
}

// A member follows through any gateway, even if its own token allows the first room alone.
func TestLedMemberFollows(t *testing.T) {
	protocolTest(t, func(t testing.TB) {
		lobbyOnly := func(c *Config) {
			c.Authenticate = func(context.Context, []byte) (Identity, error) {
				return Identity{User: "ann", Rooms: []string{string(room)}}, nil
			}
		}
		n1, n2, h := start(t, lobbyOnly), start(t, lobbyOnly), startHost(t, "h#1")
		n1.dir.put(h.at(room, 10))
		n2.dir.put(h.at(next.Room, 20))
		p, q := n1.connectAt(wire.MinMinor), n2.connectAt(wire.MinMinor)
		j, a := p.join(h, 10)
		must(t, a.link.Send(peer.KindLeft, next.Append(peer.AppendLeft(nil, a.who(1), wire.CodeKicked, "go on")), nil))
		led := p.nextLed()
		if led.Handle != j.Handle || led.Ref != 0 {
			t.Errorf("led: %+v, joined as %d", led, j.Handle)
		}
		token := led.Token
		for gen := wire.Generation(2); gen < 4; gen++ { // the second time with a token of the other room's
			q.send(wire.Resume{Ref: 5, Token: token, Data: []byte("hi")})
			b := h.nextAttach()
			if b.Room != next.Room || b.Member != j.Member || b.Generation != gen || b.Incarnation != 7 || b.Why != peer.WhyResume || b.TokenEpoch != 20 {
				t.Fatalf("attach: %+v", b.Attach)
			}
			b.accept(gen+1, 20, wire.HowJoined, 0)
			token = q.nextJoined().Token
			q.ws.Close()
			q = n2.connectAt(wire.MinMinor)
		}
	})
}

func TestLedMemberComesBackToTheFirstRoom(t *testing.T) {
	protocolTest(t, func(t testing.TB) {
		n, h := start(t), startHost(t, "h#1")
		n.dir.put(h.at(room, 10))
		p := n.connectAt(wire.MinMinor)
		j, _ := p.join(h, 10)
		p.ws.Close()
		q := n.connectAt(wire.MinMinor)
		q.send(wire.Resume{Ref: 5, Token: j.Token, Data: []byte("hi")})
		a := h.nextAttach()
		refused := peer.AppendRefused(nil, a.who(a.Generation), wire.Refuse(wire.CodeKicked, "go on"))
		must(t, a.link.Send(peer.KindRefused, next.Append(refused), nil))
		if led := q.nextLed(); led.Ref != 5 || led.Handle != 0 {
			t.Errorf("led: %+v", led)
		}
	})
}

// The room's host dies before it could tell: its next one does.
func TestMemberIsLedOnByTheNextHost(t *testing.T) {
	protocolTest(t, func(t testing.TB) {
		n, h1, h2 := start(t), startHost(t, "h#1"), startHost(t, "h#2")
		n.dir.put(h1.at(room, 10))
		p := n.connectAt(wire.MinMinor)
		j, _ := p.join(h1, 10)
		n.dir.put(h2.at(room, 11))
		h1.stop()
		a := h2.nextAttach()
		refused := peer.AppendRefused(nil, a.who(a.Generation), wire.Refuse(wire.CodeKicked, "go on"))
		must(t, a.link.Send(peer.KindRefused, next.Append(refused), nil))
		if led := p.nextLed(); led.Handle != j.Handle || led.Ref != 0 {
			t.Errorf("led: %+v, joined as %d", led, j.Handle)
		}
	})
}

// A superseded copy of the target would not know the seat, and end the membership.
func TestLedMemberPassesOverAnEarlierCopy(t *testing.T) {
	protocolTest(t, func(t testing.TB) {
		n, h := start(t), startHost(t, "h#1")
		n.dir.put(h.at(room, 10))
		n.dir.put(h.at(next.Room, next.Epoch-1))
		p := n.connectAt(wire.MinMinor)
		_, a := p.join(h, 10)
		must(t, a.link.Send(peer.KindLeft, next.Append(peer.AppendLeft(nil, a.who(1), wire.CodeKicked, "go on")), nil))
		p.send(wire.Resume{Ref: 5, Token: p.nextLed().Token, Data: []byte("hi")})
		p.nextError(wire.CodeUnavailable)
	})
}

func TestSessionOfADepartedMemberPrecedesItsNextStay(t *testing.T) {
	protocolTest(t, func(t testing.TB) {
		n, other, h1, h2 := start(t), start(t), startHost(t, "h#1"), startHost(t, "h#2")
		n.dir.put(h1.at(room, 10))
		p := n.connectAt(wire.MinMinor)
		j, _ := p.join(h1, 10)
		must(t, p.ws.Close())
		q := n.connectAt(wire.MinMinor)
		q.send(wire.Resume{Ref: 5, Token: j.Token, Data: []byte("hi")})
		a := h1.nextAttach()
		must(t, a.link.Send(peer.KindAttached, peer.AppendAttachedDeparted(nil, a.who(300), j.Attach), nil))
		token := q.nextJoined().Token

		n.dir.put(h2.at(room, 11))
		other.dir.put(h2.at(room, 11))
		h1.stop()
		if a := h2.nextAttach(); a.TokenEpoch != 1 {
			t.Errorf("reattach: %+v", a.Attach)
		}
		other.connectAt(wire.MinMinor).send(wire.Resume{Ref: 5, Token: token, Data: []byte("hi")})
		if a := h2.nextAttach(); a.Generation != 1 {
			t.Errorf("resume: %+v", a.Attach)
		}
	})
}
