package roomtest_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/roomtest"
)

// booth has a password, and a join with many effects.
type booth struct {
	rooms.Base
	state struct{ Seats []string }
}

type Knocking struct{ Password string }

func (b *booth) State() any         { return &b.state }
func (b *booth) Shared() rooms.View { return &b.state }

func (b *booth) join(r rooms.Room, m rooms.Member, in Knocking) error {
	switch in.Password {
	case "tide":
	case "panic":
		panic("no such seat")
	case "kick":
		r.Kick(m, "out")
	default:
		return rooms.Refuse("wrong password")
	}
	b.state.Seats = append(b.state.Seats, m.User())
	r.All().Send([]byte("welcome"))
	r.SetLabels(map[string]string{"last": m.User()})
	return rooms.Send(r, "bank/main", []byte("fee"))
}

func boothKind(d rooms.Durability, more ...rooms.Route) rooms.Kind {
	return rooms.Kind{
		Name: "booth", New: func() rooms.Handler { return new(booth) }, MaxMembers: 1, MaxSpectators: 5, Durability: d,
		Routes: append(more, rooms.OnJoin((*booth).join)),
	}
}

func TestSpectatorsPassTheJoinWithoutItsEffects(t *testing.T) {
	for _, d := range []rooms.Durability{rooms.Journal(), rooms.Checkpoint(1e9)} {
		rt := roomtest.New(t, boothKind(d))
		ann := rt.Join("ann", Knocking{"tide"})
		ann.Messages()
		for password, want := range map[string]string{"tide": "<nil>", "": "wrong password", "kick": "out", "panic": "input_failed"} {
			if _, err := rt.TrySpectate("bob", Knocking{password}, nil); !strings.Contains(fmt.Sprint(err), want) {
				t.Errorf("with the password %q: got %v, want %s", password, err, want)
			}
		}
		var seen booth
		if ann.Sees(&seen.state); len(seen.state.Seats) != 1 || len(ann.Messages()) > 0 || len(rt.Sent()) != 1 || rt.Labels()["last"] != "ann" {
			t.Errorf("spectators have changed the room: seats %v, labels %v", seen.state.Seats, rt.Labels())
		}
	}
}

func TestOnSpectateReplacesTheJoin(t *testing.T) {
	rt := roomtest.New(t, boothKind(rooms.None(), rooms.OnSpectate(func(_ *booth, _ rooms.Room, m rooms.Member, seat int) error {
		if m.User() != []string{"caster"}[seat] {
			return rooms.Refuse("casters only")
		}
		return nil
	})))
	for _, c := range []struct {
		user string
		seat int
		want string
	}{{"bob", 0, "casters only"}, {"bob", 1, "input_failed"}, {"caster", 0, "<nil>"}} {
		if _, err := rt.TrySpectate(c.user, c.seat, nil); !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%s in seat %d: got %v, want %s", c.user, c.seat, err, c.want)
		}
	}
}

func TestUnsavedKindNeedsOnSpectate(t *testing.T) {
	wantReport(t, "rooms.OnSpectate", func(t roomtest.T) { roomtest.New(t, boothKind(rooms.None())) })
}
