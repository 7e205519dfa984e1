package roomtest_test

import (
	"testing"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/roomtest"
)

// lobby leads the first two that come to a match.
type lobby struct{ state struct{ Came int } }

var lobbyRoutes = []rooms.Route{rooms.OnJoin((*lobby).Join), rooms.OnInput((*lobby).Input)}

func (l *lobby) State() any { return &l.state }

func (l *lobby) Join(r rooms.Room, m rooms.Member, data []byte) error {
	if rooms.LedFrom(m) == "match/x" {
		m.Send(data)
		return nil
	}
	if l.state.Came++; l.state.Came < 2 {
		return nil
	}
	var all []rooms.Member
	for m := range r.Members {
		all = append(all, m)
	}
	err := rooms.Transfer(r, rooms.To{Kind: "match", Name: "x", Join: func(m rooms.Member) any { return []byte(m.User()) },
		Configure: []byte("reef")}, all...)
	return err
}

func (l *lobby) Input(rooms.Room, rooms.Member, []byte) error { return nil }
func (l *lobby) Leave(rooms.Room, rooms.Member, rooms.Reason) {}

func TestPlayersAreLedOn(t *testing.T) {
	for _, durability := range []rooms.Durability{rooms.None(), rooms.Checkpoint(time.Second), rooms.Journal()} {
		rt := roomtest.New(t, rooms.Kind{Name: "lobby", New: func() rooms.Handler { return &lobby{} }, Routes: lobbyRoutes, Durability: durability})
		ann, bob := rt.Join("ann", nil), rt.Join("bob", nil)
		if durability != rooms.None() {
			rt.Crash()
		}
		for name, p := range map[string]*roomtest.Player{"ann": ann, "bob": bob} {
			to, led := p.Led()
			if how, where := p.Ended(); !led || to.Room != "match/x" || string(to.Data) != name || string(to.Settings) != "reef" || how != "led" || where != to.Room {
				t.Errorf("%s was led to %+v: %s", name, to, how)
			}
		}
		cyd := rt.Arrive("cyd", "match/x", "back")
		if m := cyd.Next(); m.String() != "back" {
			t.Errorf("cyd came with %q", m)
		}
	}
}
