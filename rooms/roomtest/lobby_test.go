package roomtest_test

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/roomtest"
	"github.com/limpet-games/limpet/wire"
)

type denSettings struct {
	Seats  int
	Ban    string
	Locked bool
}

// Decamp moves all members of a den, and its spectators.
type Decamp struct {
	To          string
	Lead, Close bool
}

type den struct {
	rooms.Base
	settings denSettings
}

func (d *den) State() any { return &d.settings }

func (d *den) create(r rooms.Room, s denSettings) error {
	d.settings = s
	r.SetLocked(s.Locked)
	return rooms.SetMaxMembers(r, s.Seats)
}

func (d *den) Join(_ rooms.Room, m rooms.Member, _ []byte) error {
	if m.User() == d.settings.Ban {
		return rooms.Refuse("banned")
	}
	return nil
}

func (d *den) decamp(r rooms.Room, _ rooms.Member, in Decamp) (err error) {
	to, all := rooms.To{Kind: "den", Name: in.To, Spectators: true}, slices.Collect(r.Members)
	if in.Lead {
		err = rooms.Transfer(r, to, all...)
	} else {
		err = rooms.Transfer(r, to, all...)
	}
	if in.Close {
		r.Close("rematch")
	}
	return err
}

func denKind() rooms.Kind {
	return rooms.Kind{
		Name: "den", New: func() rooms.Handler { return &den{} }, MaxMembers: 8, MaxSpectators: 5, CreatedBy: rooms.Clients,
		Routes: []rooms.Route{rooms.OnCreate((*den).create), rooms.OnInput((*den).decamp), rooms.OnJoin((*den).Join)},
	}
}

func foundDen(t *testing.T, w *roomtest.World, room string, s denSettings) *roomtest.Player {
	t.Helper()
	p, err := w.CreateAs("ann", room, s, nil)
	if err != nil {
		t.Fatal(err)
	}
	return p
}

func TestRoomKeepsItsOwnSeats(t *testing.T) {
	for _, d := range []rooms.Durability{rooms.Checkpoint(time.Minute), rooms.Journal()} {
		k := denKind()
		k.Durability = d
		w := roomtest.NewWorld(t, k)
		small := foundDen(t, w, "den/small", denSettings{Seats: 2, Ban: "cy"}).Room()
		w.Crash()
		cy := w.Join("den", "cy", nil)
		if cy.Room() == small || small.MaxMembers() != 2 {
			t.Fatalf("the room has %d seats, or has admitted cy", small.MaxMembers())
		}
		di := w.Join("den/party", "di", nil)
		w.Join("den/party", "ed", nil)
		fan := di.Room().Spectate("fan", nil)
		di.Input(Decamp{To: "small"})
		w.Advance(time.Second)
		if di.Room() == small || fan.Room() == small {
			t.Error("a party of two has gone to one seat")
		}
		small.Join("bob", nil)
		if _, err := small.TryJoin("flo", nil); err == nil || small.Open() {
			t.Error("the room has a third seat")
		}
	}
}

func TestCreateAsIsChecked(t *testing.T) {
	k, trusting := denKind(), denKind()
	k.CreatedBy = rooms.Backend
	trusting.Name, trusting.Routes = "trusting", []rooms.Route{rooms.OnConfigure((*den).create), rooms.OnJoin((*den).Join)}
	w := roomtest.NewWorld(t, k, trusting)
	for _, c := range []struct {
		room     string
		settings any
		want     wire.Code
	}{
		{"den", denSettings{Seats: 9}, wire.CodeRefused},
		{"den", nil, wire.CodeRefused},
		{"den", denSettings{Seats: 2, Ban: "ann"}, wire.CodeRefused},
		{"den", make([]byte, wire.MaxPayload+1), wire.CodeTooBig},
		{"den/mine", denSettings{Seats: 2}, wire.CodeUnauthorized},
		{"trusting", denSettings{Seats: 2}, wire.CodeUnauthorized},
	} {
		if _, err := w.CreateAs("ann", c.room, c.settings, nil); err == nil || wire.CodeOf(err).Code != c.want || len(w.Rooms("den")) > 0 {
			t.Errorf("%s: got %v and %d rooms, want %v and none", c.room, err, len(w.Rooms("den")), c.want)
		}
	}
	foundDen(t, w, "den", denSettings{Seats: 2, Locked: true})
}

func TestSpectatorsFollow(t *testing.T) {
	for i := range 32 {
		k, in, crashes := denKind(), Decamp{To: "next", Lead: i&1 != 0, Close: i&2 != 0}, i&4 != 0
		if i&8 != 0 {
			k.Durability = rooms.Journal()
		}
		if i&16 != 0 {
			k.SpectatorDelay = 5 * time.Second
		}
		t.Run(fmt.Sprint(i, in), func(t *testing.T) {
			w := roomtest.NewWorld(t, k)
			ann := w.Join("den/first", "ann", nil)
			first := ann.Room()
			fan, away := first.Spectate("fan", nil), first.Spectate("away", nil)
			away.Drop()
			ann.Input(in)
			w.Advance(4 * time.Second)
			if crashes {
				w.Crash()
			}
			if ann.Room() == first || (fan.Room() == first) != (k.SpectatorDelay > 0) {
				t.Fatal("the player has stayed, or the spectator has not left with the delay")
			}
			w.Advance(3 * time.Second)
			away.Back()
			w.Advance(time.Second)
			for _, p := range []*roomtest.Player{fan, away} {
				if p.Room() != ann.Room() || !p.Connected() {
					t.Errorf("spectator %d has not followed", p.ID())
				}
			}
		})
	}
}

func TestFollowingSpectatorsAreAdmittedAndMayReturn(t *testing.T) {
	k := denKind()
	admit := func(_ context.Context, a rooms.Applicant) ([]byte, error) {
		if a.User == "spy" && a.Room == "den/next" {
			return nil, rooms.Refuse("not public")
		}
		return nil, nil
	}
	k.Routes = []rooms.Route{
		rooms.OnCreate((*den).create), rooms.OnInput((*den).decamp),
		rooms.OnAdmit(admit, func(d *den, r rooms.Room, m rooms.Member, data, _ []byte) error { return d.Join(r, m, data) }),
	}
	w := roomtest.NewWorld(t, k)
	ann := w.Join("den/first", "ann", nil)
	first := ann.Room()
	fan, spy := first.Spectate("fan", nil), first.Spectate("spy", nil)
	for _, to := range []string{"next", "first"} {
		ann.Input(Decamp{To: to})
		w.Advance(time.Second)
		fan.Drop()
		fan.Back()
		w.Advance(time.Second)
		if fan.Room() != w.Room("den/"+to) || !fan.Connected() || spy.Connected() {
			t.Errorf("only fan should be watching %s", to)
		}
	}
}
