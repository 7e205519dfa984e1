package matchmaking_test

import (
	"context"
	"testing"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/matchmaking"
	"github.com/limpet-games/limpet/rooms/roomtest"
)

func TestMatchMayIgnoreSeatButNotItsData(t *testing.T) {
	type seek struct{ Minutes int }
	match := rooms.Kind{Name: "match", New: func() rooms.Handler { return &rooms.Base{} }, Routes: []rooms.Route{
		rooms.OnConfigure(func(*rooms.Base, rooms.Room, matchmaking.Match) error { return nil }),
		rooms.OnJoin(func(*rooms.Base, rooms.Room, rooms.Member, seek) error { return nil }),
	}}
	for _, c := range []struct {
		ticket  matchmaking.Ticket
		matched bool
	}{
		{matchmaking.Ticket{Rating: 1500}, true},
		{matchmaking.Ticket{Rating: 1500, Party: "friends", PartySize: 2}, true},
		{matchmaking.Ticket{Rating: 1500, Data: "knight"}, false},
	} {
		w := roomtest.NewWorld(t, match, matchmaking.Kind(matchmaking.Config{
			Name: "ranked", Match: "match", Teams: 1, TeamSize: 2,
			Ticket: func(context.Context, rooms.Applicant) (matchmaking.Ticket, error) { return c.ticket, nil },
		}))
		ann := w.Join("ranked/eu", "ann", nil)
		w.Join("ranked/eu", "bob", nil)
		w.Advance(3 * time.Second)
		if matched := ann.Room().ID() != "ranked/eu"; matched != c.matched {
			t.Errorf("with the ticket %+v, ann is in %s", c.ticket, ann.Room().ID())
		}
	}
}
