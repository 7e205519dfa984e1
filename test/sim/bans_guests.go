package sim

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/limpet-games/limpet/client"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/wire"
)

// lodge responds to each request with what it knows of the sender.
type lodge struct{ Requests int }

var lodgeRoutes = []rooms.Route{rooms.OnJoin((*lodge).Join), rooms.OnInput((*lodge).Input), rooms.OnRequest((*lodge).Request)}

func (l *lodge) State() any                                 { return l }
func (*lodge) Join(rooms.Room, rooms.Member, []byte) error  { return nil }
func (*lodge) Input(rooms.Room, rooms.Member, []byte) error { return nil }
func (*lodge) Leave(rooms.Room, rooms.Member, rooms.Reason) {}

func (l *lodge) Request(_ rooms.Room, m rooms.Member, _ []byte) ([]byte, error) {
	l.Requests++
	return fmt.Appendf(nil, "%s %s %s", m.User(), rooms.Guest(m), rooms.Address(m)), nil
}

// runGuest plays a guest who returns through any gateway, and must keep its ID and address hash. In turn, the ID is
// banned, and the address, from which new guests then try to join.
func (w bans) runGuest(ctx context.Context, r random) {
	const room = "lodge/l1"
	p := w.s.newPlayer("guest")
	token, first := client.NewGuest, ""
	visit := func() error {
		p.guest = token
		t, err := p.open(room, nil, nil, nil)
		if err != nil {
			return fmt.Errorf("join without a ban: %w", err)
		}
		defer t.Close()
		token, p.guest = t.Guest(), t.Guest()
		seen, err := askLodge(t)
		if err != nil {
			return err
		}
		if first == "" {
			first = seen
		}
		names := strings.Fields(seen)
		if seen != first || len(names) != 3 || names[0] != t.User() || names[1] != t.User() {
			return fmt.Errorf("is %s, and the room sees %q; at first it saw %q", t.User(), seen, first)
		}
		switch r.IntN(3) {
		case 0:
			return w.banAndLift(ctx, r, p, t, room, t.User())
		case 1:
			p.guest = client.NewGuest
			return w.banAndLift(ctx, r, p, t, room, names[2])
		}
		return nil
	}
	for r.pause(ctx, 0, 5*time.Second) {
		if err := visit(); err != nil {
			w.s.failf(p.name, "%v", err)
			return
		}
		w.s.count("guest visits", 1)
	}
}

func askLodge(t *tab) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), retryFor)
	defer cancel()
	for {
		seen, err := t.room.Request(ctx, []byte("who"))
		if !hasCode(err, wire.CodeAnswerLost) {
			return string(seen), err
		}
	}
}
