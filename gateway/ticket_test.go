package gateway

import (
	"strings"
	"testing"
	"time"

	"github.com/limpet-games/limpet/internal/ticket"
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
		if e := late.nextError(wire.CodeUnauthorized); e.Text != "the ticket has run out" {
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
			p.send(wire.Hello{Instance: wire.Instance{1}, Token: []byte(token)})
			if code := p.closed(); code != int(wire.CloseUnauthorized) {
				t.Errorf("a ticket that is %s: closed with %d", what, code)
			}
		}
	})
}
