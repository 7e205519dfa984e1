package gateway

import (
	"strings"
	"sync/atomic"
	"testing"

	"github.com/limpet-games/limpet/wire"
)

func TestBannedUsersAreTurnedAway(t *testing.T) {
	protocolTest(t, func(t testing.TB) {
		ban := &wire.Error{Code: wire.CloseBanned, RetryMS: 7_200_000, Text: "banned until noon: " + strings.Repeat("é", 100)}
		var on atomic.Bool
		who := func(user string) *wire.Error {
			if on.Load() && user == "ann" {
				return ban
			}
			return nil
		}
		n := start(t, named, func(c *Config) { c.Banned = who })
		ann, annToo, bob := n.connectAs("ann"), n.connectAs("ann"), n.connectAs("bob")
		unknown := n.dial()
		on.Store(true)
		if closed := n.Disconnect(who); closed != 2 {
			t.Errorf("%d connections closed, want ann's two", closed)
		}
		again := n.dial()
		again.send(wire.Hello{Minor: wire.Minor, Token: []byte("ann")})
		for _, p := range []*player{ann, annToo, again} {
			if f := p.nextError(wire.CloseBanned); f.Text != ban.Text || f.RetryMS != ban.RetryMS {
				t.Errorf("told %q, %d", f.Text, f.RetryMS)
			}
			if code := p.closed(); code != int(wire.CloseBanned) {
				t.Errorf("closed with %d", code)
			}
		}
		bob.nothingMore()
		unknown.send(wire.Hello{Minor: wire.Minor, Token: []byte("carl")})
		unknown.next(wire.TypeWelcome)
	})
}

func TestNobodyJoinsDuringMaintenance(t *testing.T) {
	protocolTest(t, func(t testing.TB) {
		var on atomic.Bool
		n := start(t, func(c *Config) {
			c.Closed = func(kind string) *wire.Error {
				if on.Load() && kind == "chat" {
					return &wire.Error{Code: wire.CodeMaintenance, RetryMS: 60_000, Text: "back at nine"}
				}
				return nil
			}
		})
		h := startHost(t, "h#1")
		n.dir.put(h.at(room, 10))
		p := n.connect()
		joined, _ := p.join(h, 10)
		on.Store(true)
		q := n.connect()
		q.send(wire.Join{Ref: 1, Mode: wire.ModeJoin, Kind: "chat", Name: "r1"})
		q.send(wire.Find{Ref: 2, Kind: "chat"})
		q.send(wire.Join{Ref: 3, Mode: wire.ModeJoin, Kind: "other", Name: "r1"})
		for ref := range uint32(2) {
			if f := q.nextError(wire.CodeMaintenance); f.Ref != ref+1 || f.RetryMS != 60_000 || f.Text != "back at nine" {
				t.Errorf("refused with %+v", f)
			}
		}
		q.nextError(wire.CodeNoRoom)
		p.ws.Close()
		back := n.connect()
		back.send(wire.Resume{Ref: 1, Token: joined.Token, Data: []byte("hi")})
		h.nextAttach().accept(2, 10, wire.HowResumed, 0)
		back.nextJoined()
	})
}

func TestNotices(t *testing.T) {
	protocolTest(t, func(t testing.TB) {
		n, h := start(t, named), startHost(t, "h#1")
		n.dir.put(h.at(room, 10))
		member, outsider := n.connectAs("ann"), n.connectAs("bob")
		joined, _ := member.join(h, 10)
		heard := func(p *player, want wire.Notice) {
			t.Helper()
			if f, err := wire.DecodeNotice(p.next(wire.TypeNotice)); err != nil || f != want {
				t.Errorf("heard %+v, %v, want %+v", f, err, want)
			}
		}
		if told := n.Notify("<b>restart</b>", nil); told != 2 {
			t.Errorf("everybody: %d told", told)
		}
		heard(member, wire.Notice{Text: "<b>restart</b>"})
		heard(outsider, wire.Notice{Text: "<b>restart</b>"})
		if told := n.Notify("to the room", func(r wire.RoomID) bool { return r == room }); told != 1 {
			t.Errorf("the room: %d told", told)
		}
		heard(member, wire.Notice{Handle: joined.Handle, Text: "to the room"})
		outsider.nothingMore()
	})
}

func TestUsersAreFoundAsConnectionsComeAndGo(t *testing.T) {
	simulate(t, func(t testing.TB) {
		n := start(t, named)
		users := []string{"ann", "bob", "ann", "carl", "dora"}
		var players []*player
		for _, user := range users {
			players = append(players, n.connectAs(user))
		}
		n.dial() // has no user yet
		open := len(users) + 1
		for _, user := range []string{"bob", "absent", "ann", "", "dora", "carl"} {
			closed := n.DisconnectUsers(map[string]*wire.Error{user: wire.Refuse(wire.CloseBanned, user)})
			open -= closed
			for i, p := range players {
				if users[i] != user {
					continue
				}
				if closed--; p.nextError(wire.CloseBanned).Text != user || p.closed() != int(wire.CloseBanned) {
					t.Errorf("%s is not banned", user)
				}
			}
			if closed != 0 {
				t.Fatalf("%q: %d more connections closed than the user has", user, closed)
			}
			until(t, "the connections are removed", func() bool { return n.conns.count() == open })
		}
	})
}
