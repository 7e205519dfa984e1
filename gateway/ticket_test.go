package gateway

import (
	"strings"
	"testing"
	"time"

	"github.com/limpet-games/limpet/gateway/internal/join"
	"github.com/limpet-games/limpet/internal/ops/ticket"
	"github.com/limpet-games/limpet/wire"
)

// TestTicket: it names a player and lets it into its room alone, beside the game's own tokens. Once it has run out, the
// player may come back, but not join.
func TestTicket(t *testing.T) {
	protocolTest(t, func(t testing.TB) {
		key := [][]byte{[]byte("0123456789abcdef")}
		n, h := start(t, named, func(c *Config) { c.Cluster, c.Keys = "test", key }), startHost(t, "h#1")
		n.dir.put(h.at(room, 10))
		issue := func(cluster string, key [][]byte, within time.Duration) string {
			text, err := ticket.Sign(cluster, key, ticket.Claims{User: "ann", Expires: time.Now().Add(within).Unix(),
				Limpet: ticket.Grant{Rooms: []string{string(room)}, Seat: "red"}})
			if err != nil {
				t.Fatal(err)
			}
			return text
		}
		good := issue("test", key, time.Hour)
		p := n.connectAs(good)
		p.send(wire.Join{Ref: 1, Mode: wire.ModeJoin, Kind: "chat", Name: "other"})
		p.nextError(wire.CodeUnauthorized)
		p.send(wire.Join{Ref: 2, Mode: wire.ModeJoin, Kind: "chat", Name: room.Name()})
		a := h.nextAttach()
		if a.User != "ann" || !strings.Contains(string(a.Claims), `"seat":"red"`) {
			t.Errorf("the room gets user %q with claims %s", a.User, a.Claims)
		}
		a.accept(1, 10, wire.HowJoined, 0)
		token := p.nextJoined().Token
		late := n.connectAs(issue("test", key, -time.Hour))
		late.send(wire.Join{Ref: 1, Mode: wire.ModeJoin, Kind: "chat", Name: room.Name()})
		if e := late.nextError(wire.CodeUnauthorized); e.Text != "the ticket has expired" {
			t.Errorf("a late join: %+v", e)
		}
		late.send(wire.Resume{Ref: 2, Token: token})
		if a := h.nextAttach(); a.User != "ann" {
			t.Errorf("a late return: %+v", a)
		}
		for what, token := range map[string]string{
			"changed": good[:len(good)-4] + "AAAA", "of another cluster": issue("other", key, time.Hour),
			"of another key": issue("test", [][]byte{[]byte("fedcba9876543210")}, time.Hour), "cut off": good[:20], "empty": ticket.Prefix,
		} {
			p := n.dial()
			p.send(wire.Hello{Minor: wire.Minor, Instance: wire.Instance{1}, Token: []byte(token)})
			if code := p.closed(); code != int(wire.CloseUnauthorized) {
				t.Errorf("a ticket that is %s: closed with %d", what, code)
			}
		}
	})
}

// TestTicketIsForOneRoom: a ticket for a room that existed creates none, and one that may create it says so to the host.
func TestTicketIsForOneRoom(t *testing.T) {
	protocolTest(t, func(t testing.TB) {
		key := [][]byte{[]byte("0123456789abcdef")}
		n, h := start(t, named, func(c *Config) { c.Cluster, c.Keys = "test", key }), startHost(t, "h#1")
		join := func(g ticket.Grant) *player {
			g.Rooms = []string{string(room)}
			text, err := ticket.Sign("test", key, ticket.Claims{User: "ann", Expires: time.Now().Add(time.Hour).Unix(), Limpet: g})
			if err != nil {
				t.Fatal(err)
			}
			p := n.connectAs(text)
			p.send(wire.Join{Ref: 1, Mode: wire.ModeJoinOrCreate, Kind: "chat", Name: room.Name()})
			return p
		}
		join(ticket.Grant{Incarnation: 7}).nextError(wire.CodeEnded)
		join(ticket.Grant{After: 5}).nextError(wire.CodeNoRoom)
		if q := n.dir.requests(); q[0].Mode != wire.ModeJoin || q[1].Make == nil || q[1].Make.After != 5 {
			t.Errorf("the directory was asked %+v", q)
		}
		n.dir.put(h.at(room, 10))
		join(ticket.Grant{Incarnation: 7})
		if a := h.nextAttach(); a.Incarnation != 7 {
			t.Errorf("the room is asked for incarnation %d", a.Incarnation)
		}
	})
}

// TestJoinOutlastsDeletedRooms: other players' refused joins delete the new room again and again.
func TestJoinOutlastsDeletedRooms(t *testing.T) {
	protocolTest(t, func(t testing.TB) {
		n, hosts := start(t), []*fakeHost{startHost(t, "h#1"), startHost(t, "h2#1")}
		const last = 2 * join.MaxAttempts
		for i := range last + 1 {
			at := hosts[i%2].at(room, wire.Epoch(10+i))
			at.Incarnation = wire.Incarnation(at.Epoch)
			n.dir.put(at)
		}
		p := n.connect()
		p.send(wire.Join{Ref: 1, Mode: wire.ModeJoinOrCreate, Kind: "chat", Name: room.Name()})
		for i := range last {
			hosts[i%2].nextAttach().refuse(wire.Refuse(wire.CodeNone, ""))
		}
		hosts[0].nextAttach().accept(1, 10+last, wire.HowJoined, 0)
		p.nextJoined()
	})
}
