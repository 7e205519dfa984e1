package engine

import (
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/engine/claim"
	"github.com/limpet-games/limpet/wire"
)

// TestOperatorsActsAreDurableWhenTheyAreAnswered kicks a member, kills the host
// at once, and finds the member out where the room starts again.
func TestOperatorsActsAreDurableWhenTheyAreAnswered(t *testing.T) {
	for name, kind := range map[string]rooms.Kind{"checkpoint": tallyKind(), "journal": brokerKind(rooms.Journal())} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				mem := newMemStore()
				room := wire.Room(kind.Name, "one")
				a := startLinked(t, mem, "a#1", kind)
				activate(t, a.Host, room, wire.ModeJoinOrCreate, 0)
				g := dialGateway(t, "g#1", "a#1", a.addr)
				ann := newPlayer(g, g.ear, room, 7, 100)
				first := ann.attach(t, peer.WhyJoin, wire.Attach{})
				bob := newPlayer(g, g.ear, room, 7, 200)
				bobs := bob.attach(t, peer.WhyJoin, wire.Attach{})
				ann.moves(1, 3)
				ann.waitAck(t, 3, 3)

				d, err := a.admin().Room(t.Context(), about(room))
				if err != nil || len(d.Roll) != 2 || d.Roll[0].ID != 100 || d.Roll[0].Applied != 3 || !d.Roll[0].Connected || d.Inputs != 3 || d.Members != 2 {
					t.Fatalf("detail %+v, %v", d, err)
				}
				if err := a.admin().Kick(t.Context(), aboutMember(room, 999, "")); wire.CodeOf(err).Code != wire.CodeBadRequest {
					t.Errorf("kick of nobody: %v", err)
				}
				if err := a.admin().Kick(t.Context(), aboutMember(room, 100, "out")); err != nil {
					t.Fatal(err)
				}
				a.store.fail(errDown) // from here on nothing is saved
				g.wait(t, "ann hears of it", func(m heard) bool {
					return m.kind == peer.KindLeft && m.who.Member == 100 && m.code == wire.CodeKicked && m.text == "out"
				})
				a.crash()
				mem.endLease(a.lease.Holder())

				b := startLinked(t, mem, "b#1", kind)
				activate(t, b.Host, room, wire.ModeJoin, first.at.Epoch)
				g2 := dialGateway(t, "g2#1", "b#1", b.addr)
				again := newPlayer(g2, g2.ear, room, 9, 100)
				if got := again.attach(t, peer.WhyReattach, first.at); got.kind != peer.KindRefused || got.code != wire.CodeKicked {
					t.Errorf("one who was kicked: %v", got)
				}
				bob2 := newPlayer(g2, g2.ear, room, 9, 200)
				if got := bob2.attach(t, peer.WhyReattach, bobs.at); got.kind != peer.KindAttached {
					t.Errorf("one who was not: %v", got)
				}
				if h, _ := b.admin().History(t.Context(), about(room)); len(h) != 1 || h[0].How != "restored" || !h[0].Ended.IsZero() || h[0].Epoch <= first.at.Epoch {
					t.Errorf("history at b: %+v", h)
				}
				if err := b.admin().CloseWithoutCopy(t.Context(), because(room, "that's all")); err != nil {
					t.Fatal(err)
				}
				g2.wait(t, "bob hears of the end", func(m heard) bool {
					return m.kind == peer.KindGone && m.code == wire.CodeRoomClosed && m.text == "that's all"
				})
				wantCode(t, b.Host, room, wire.ModeJoin, wire.CodeNoRoom)
				if h, _ := b.admin().History(t.Context(), about(room)); len(h) != 1 || h[0].Why != "closed" || h[0].Ended.IsZero() {
					t.Errorf("history at b: %+v", h)
				}
			})
		})
	}
}

func TestUsersAreExpelledFromAllRooms(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var closed atomic.Bool
		a := startLinkedWith(t, newMemStore(), "a#1", func(c *Config) {
			c.Admit = func(*peer.Attach) *wire.Error {
				if closed.Load() {
					return wire.Refuse(wire.CodeUnauthorized, "banned")
				}
				return nil
			}
		}, tallyKind())
		g := dialGateway(t, "g#1", "a#1", a.addr)
		handle := wire.Handle(0)
		attach := func(room wire.RoomID, user string, id wire.MemberID) heard {
			p := newPlayer(g, g.ear, room, handle, id)
			p.user, p.claims = user, peer.WithClient(nil, "home of "+user, "")
			return p.attach(t, peer.WhyJoin, wire.Attach{})
		}
		kind := tallyKind().Name
		all := []wire.RoomID{wire.Room(kind, "one"), wire.Room(kind, "three"), wire.Room(kind, "two")}
		for i, room := range all {
			activate(t, a.Host, room, wire.ModeJoinOrCreate, 0)
			handle++
			attach(room, "bob", wire.MemberID(100+i))
			if i != 1 {
				attach(room, "ann", wire.MemberID(200+i))
			}
		}
		from, err := a.admin().Expel(t.Context(), map[string]string{"ann": "out", "carl": "out", "": "nobody"})
		if err != nil || !slices.Equal(from, []wire.RoomID{all[0], all[2]}) {
			t.Errorf("expelled from %v, %v", from, err)
		}
		for _, id := range []wire.MemberID{200, 202} {
			g.wait(t, "ann hears of it", func(m heard) bool { return m.kind == peer.KindLeft && m.who.Member == id && m.text == "out" })
		}
		for _, room := range all {
			if d, err := a.admin().Room(t.Context(), about(room)); err != nil || len(d.Roll) != 1 || d.Roll[0].User != "bob" {
				t.Errorf("left in %s: %+v, %v", room, d.Roll, err)
			}
		}
		handle++
		attach(all[0], "dora", 400)
		if from, err := a.admin().Expel(t.Context(), map[string]string{"home of dora": "out"}); err != nil || !slices.Equal(from, all[:1]) {
			t.Errorf("an address is expelled from %v, %v", from, err)
		}
		ending := a.table.find(all[1])
		ending.claimed.On(ending.id, claim.End)
		if _, err := a.admin().Expel(t.Context(), map[string]string{"ann": "out"}); err != nil {
			t.Errorf("while a room of others ends: %v", err)
		}
		if _, err := a.admin().Expel(t.Context(), map[string]string{"bob": "out"}); err == nil {
			t.Error("a room may have taken the user elsewhere, and nobody is told")
		}
		closed.Store(true)
		if got := attach(all[2], "ann", 300); got.kind != peer.KindRefused || got.code != wire.CodeUnauthorized || got.text != "banned" {
			t.Errorf("one who may not attach: %v", got)
		}
	})
}

func TestActsOnFleetingRoomsAndOnNone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := start(t, newMemStore(), "a#1", fleetingKind())
		if err := h.admin().CloseWithoutCopy(t.Context(), about("fleeting/none")); wire.CodeOf(err).Code != wire.CodeNoRoom {
			t.Errorf("close of no room: %v", err)
		}
		activate(t, h.Host, "fleeting/one", wire.ModeCreate, 0)
		if err := h.admin().CloseWithoutCopy(t.Context(), because("fleeting/one", "done")); err != nil {
			t.Errorf("close: %v", err)
		}
	})
}
