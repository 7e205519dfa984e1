package roomtest_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/roomtest"
)

// doorman records what it knows of all members whenever one joins.
type doorman struct{ Seen []string }

var doormanRoutes = []rooms.Route{rooms.OnJoin((*doorman).Join), rooms.OnInput((*doorman).Input)}

func (d *doorman) State() any                                   { return d }
func (d *doorman) Input(rooms.Room, rooms.Member, []byte) error { return nil }
func (d *doorman) Leave(rooms.Room, rooms.Member, rooms.Reason) {}

func (d *doorman) Join(r rooms.Room, joiner rooms.Member, _ []byte) error {
	d.Seen = []string{string(joiner.Claims())}
	for m := range r.Members {
		d.Seen = append(d.Seen, fmt.Sprintf("%s/%s/%s", m.User(), rooms.Guest(m), rooms.Address(m)))
	}
	return nil
}

func TestGuestsAndAddressesAreReplayed(t *testing.T) {
	rt := roomtest.New(t, rooms.Kind{Name: "club", Durability: rooms.Journal(), New: func() rooms.Handler { return &doorman{} }, Routes: doormanRoutes})
	seen := func() []string { return rt.Handler().(*doorman).Seen }
	join := func(id roomtest.Identity) *roomtest.Player {
		p, err := rt.TryJoinAs(id, nil)
		if err != nil {
			t.Fatal(err)
		}
		return p
	}
	join(roomtest.Identity{User: "g1", Guest: "g1", Address: "school"})
	if seen()[0] != "" {
		t.Errorf("a guest has the claims %s", seen()[0])
	}
	join(roomtest.Identity{User: "g2", Guest: "g2", Address: "train"}).Drop()
	rt.Join("bob", nil)
	rt.Checkpoint()
	join(roomtest.Identity{User: "ann", Guest: "g3", Address: "home", Claims: `{"paid":true}`})
	want := []string{`{"paid":true}`, "g1/g1/school", "g2//", "bob//", "ann/g3/home"}
	if !slices.Equal(seen(), want) {
		t.Errorf("the room sees %q, want %q", seen(), want)
	}
	if rt.Crash(); !slices.Equal(seen(), want) {
		t.Errorf("a replay sees %q, want %q", seen(), want)
	}
}
