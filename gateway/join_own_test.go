package gateway

import (
	"context"
	"testing"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/wire"
)

func (d *fakeDirectory) PerUser(_ context.Context, kind string) (bool, error) {
	return kind == d.perUser, nil
}

func profiles(c *Config) { c.Directory.(*fakeDirectory).perUser = "profile" }

func TestJoinWithoutANameLeadsToTheUsersRoom(t *testing.T) {
	protocolTest(t, func(t testing.TB) {
		n, h := start(t, named, profiles), startHost(t, "h#1")
		for token, own := range map[string]wire.RoomID{
			"ann":             "profile/ann",
			"bob profile/bob": "profile/bob", // a token for this room alone
			"ann@example.com": "profile/user~71d4f55f72fa128dfb468a1a3901507c",
		} {
			n.dir.put(h.at(own, 10))
			p := n.connectAs(token)
			p.send(wire.Join{Ref: 1, Mode: wire.ModeAny, Kind: "profile"})
			h.nextAttach().accept(1, 10, wire.HowJoined, 0)
			asked := n.dir.requests()
			if got, q := p.nextJoined(), asked[len(asked)-1]; got.Name != own.Name() || q.Room != own || q.Mode != wire.ModeJoinOrCreate {
				t.Errorf("%s joined %s after the request %+v", token, got.Name, q)
			}
			p.send(wire.Join{Ref: 2, Mode: wire.ModeAny, Kind: "profile"})
			p.nextError(wire.CodeAlreadyMember)
		}
	})
}

func TestStrangersNeverReachTheDirectory(t *testing.T) {
	protocolTest(t, func(t testing.TB) {
		open, signed := start(t, profiles), start(t, named, profiles)
		anonymous, bob, invited := open.connect(), signed.connectAs("bob"), signed.connectAs("eve profile/ann")
		for _, p := range []*player{anonymous, bob, invited} {
			for _, mode := range []wire.Mode{wire.ModeJoin, wire.ModeCreate, wire.ModeJoinOrCreate} {
				p.send(wire.Join{Ref: 1, Mode: mode, Kind: "profile", Name: "ann"})
				p.nextError(wire.CodeUnauthorized)
			}
		}
		for _, p := range []*player{anonymous, invited} {
			p.send(wire.Join{Ref: 2, Mode: wire.ModeAny, Kind: "profile"})
			p.nextError(wire.CodeUnauthorized)
		}
		bob.send(wire.Find{Ref: 3, Kind: "profile", Filter: wire.Filter{Pool: "eu"}})
		bob.nextError(wire.CodeBadRequest)
		if asked := append(open.dir.requests(), signed.dir.requests()...); len(asked) > 0 {
			t.Errorf("the directory was asked %+v", asked)
		}
	})
}

func TestHostLearnsOfAnAbandonedJoin(t *testing.T) {
	protocolTest(t, func(t testing.TB) {
		n, h := start(t), startHost(t, "h#1")
		n.dir.put(h.at(room, 10))
		p := n.connect()
		p.send(wire.Join{Ref: 1, Mode: wire.ModeJoin, Kind: room.Kind(), Name: room.Name()})
		a := h.nextAttach()
		must(t, p.ws.Close())
		if who, err := peer.DecodeDetach(h.next(peer.KindDetach).body); err != nil || who != a.who(1) {
			t.Errorf("detach of %+v, want %+v: %v", who, a.who(1), err)
		}
	})
}
