package gateway

import (
	"testing"
	"time"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/gateway/internal/routing"
	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/wire"
)

func (d *fakeDirectory) Cached(room wire.RoomID) (directory.Location, bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if places := d.places[room]; len(places) > 0 && d.refusal == nil {
		return places[0], true
	}
	return directory.Location{}, false
}

func TestDirectJoin(t *testing.T) {
	const within = 3 * time.Second
	type scene struct {
		testing.TB
		n *node
		h *fakeHost
		p *player
		a attachment
	}
	accepted := func(s scene) {
		s.a.accept(1, 10, wire.HowJoined, 0)
		s.p.nextJoined()
		s.p.send(wire.Join{Ref: 4, Mode: wire.ModeJoin, Kind: "chat", Name: "r2"})
		s.p.nextError(wire.CodeTooManyRooms)
	}
	for name, play := range map[string]func(scene){
		"accepted":      accepted,
		"accepted late": func(s scene) { time.Sleep(within / 2); accepted(s) },
		"rejected": func(s scene) {
			began := time.Now()
			s.a.refuse(wire.Refuse(wire.CodeRoomFull, ""))
			if e := s.p.nextError(wire.CodeRoomFull); e.Ref != 3 || time.Since(began) > routing.SweepInterval/4 {
				s.Errorf("got %+v after %v", e, time.Since(began))
			}
			s.p.join(s.h, 10)
		},
		"unanswered": func(s scene) {
			began := time.Now()
			if s.p.nextError(wire.CodeTimeout); (time.Since(began) - within).Abs() > routing.SweepInterval/4 {
				s.Errorf("timed out after %v, want %v", time.Since(began), within)
			}
		},
		"disconnected": func(s scene) {
			_ = s.p.ws.Close()
			if w, _ := peer.DecodeDetach(s.h.next(peer.KindDetach).body); w != s.a.who(1) {
				s.Errorf("detach of %+v", w)
			}
		},
		"room migrated": func(s scene) {
			next := startHost(s.TB, "h2#1")
			s.n.dir.put(next.at(room, 11))
			s.a.refuse(wire.Refuse(wire.CodeNone, ""))
			for range 2 { // the first member reattaches
				if a := next.nextAttach(); a.Member == s.a.Member {
					a.accept(1, 11, wire.HowJoined, 0)
				}
			}
			if j := s.p.nextJoined(); j.Epoch != 11 {
				s.Errorf("joined %+v", j)
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(t testing.TB) {
				n, h := start(t, limits(func(l *Limits) { l.JoinWithin, l.Rooms = within, 1 })), startHost(t, "h#1")
				n.dir.put(h.at(room, 10))
				n.connect().join(h, 10)
				p := n.connect()
				p.send(wire.Join{Ref: 3, Mode: wire.ModeJoin, Kind: "chat", Name: "r1"})
				a := h.nextAttach()
				if asked := n.dir.requests(); len(asked) != 1 {
					t.Errorf("lookups %+v, want only the first member's", asked)
				}
				play(scene{t, n, h, p, a})
				time.Sleep(routing.SweepInterval / 10)
				if left := n.admission.InFlight(); left != 0 {
					t.Errorf("%d joins in flight at the end", left)
				}
			})
		})
	}
}

func TestStrangersCannotFollowAUserIntoTheirRoom(t *testing.T) {
	protocolTest(t, func(t testing.TB) {
		n, h := start(t, named, profiles), startHost(t, "h#1")
		n.dir.put(h.at("profile/ann", 10))
		n.connectAs("ann").joinRoom(h, "profile/ann", 10)
		bob := n.connectAs("bob")
		bob.send(wire.Join{Ref: 1, Mode: wire.ModeJoin, Kind: "profile", Name: "ann"})
		bob.nextError(wire.CodeUnauthorized)
	})
}
