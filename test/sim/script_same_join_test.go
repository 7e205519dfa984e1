package sim

import (
	"fmt"
	"testing"
	"time"

	"github.com/limpet-games/limpet/client"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/wire"
)

// sauna is a room that closes when a member leaves.
type sauna struct {
	rooms.Base
	password string
}

func (b *sauna) State() any { return &b.password }

func (b *sauna) Leave(r rooms.Room, _ rooms.Member, _ rooms.Reason) { r.Close("empty") }

func saunaKind(d rooms.Durability) rooms.Kind {
	return rooms.Kind{
		Name: "sauna", New: func() rooms.Handler { return new(sauna) }, OptionalSettings: true, Durability: d,
		Routes: []rooms.Route{
			rooms.OnCreate(func(b *sauna, _ rooms.Room, in VenueRules) error { b.password = in.Password; return nil }),
			rooms.OnJoin(func(*sauna, rooms.Room, rooms.Member, Knock) error { return nil }),
		},
	}
}

// The old member's leave closes the room, so the new join needs another of the same name.
func TestScriptedOtherJoinOutlivesItsRoom(t *testing.T) {
	joins := map[string]func(s *script, c *caller, password string) (*client.Room, error){
		"data": func(s *script, c *caller, password string) (*client.Room, error) {
			return c.Join(s.t.Context(), wire.ModeJoinOrCreate, "sauna", "a", mustJSON(Knock{password}))
		},
		"settings": func(s *script, c *caller, password string) (*client.Room, error) {
			return c.Create(s.t.Context(), "sauna", "a", mustJSON(VenueRules{Password: password}), mustJSON(Knock{}))
		},
	}
	for what, join := range joins {
		for name, d := range map[string]rooms.Durability{"journal": rooms.Journal(), "checkpoint": rooms.Checkpoint(time.Second)} {
			t.Run(fmt.Sprint(what, "/", name), func(t *testing.T) {
				runScript(t, 1, func(s *script) {
					s.serve(saunaKind(d))
					visit := func(password string, leaves bool) wire.MemberID {
						s.t.Helper()
						tab := s.dialAs("ann", client.Config{Reclaim: true})
						room, err := join(s, tab, password)
						s.must(err)
						member := room.Status().Member
						if leaves { // as a reloaded page does before its other join
							s.must(room.Leave(s.t.Context()))
							_, err = join(s, tab, "third")
							s.must(err)
						}
						tab.Close()
						time.Sleep(time.Second)
						return member
					}
					if first, same, other := visit("", false), visit("", false), visit("secret", true); same != first || other == first {
						s.t.Errorf("was member %d, with the same join %d, and with another %d", first, same, other)
					}
				})
			})
		}
	}
}
