package sim

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/limpet-games/limpet/client"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/wire"
)

// venue is a room behind any door.
type venue struct {
	rooms.Base
	state struct{ Password, Outcome string }
}

type (
	// VenueRules are the settings of a venue.
	VenueRules struct {
		Password       string
		Listed, Locked bool
	}
	// Knock is the data of a join.
	Knock struct{ Password string }
	// Post has a room send a Tribute.
	Post struct{ To string }
)

func (c *venue) State() any { return &c.state }

func (c *venue) configure(r rooms.Room, in VenueRules) error {
	c.state.Password = in.Password
	r.SetLocked(in.Locked)
	if in.Listed {
		r.SetPrivate(false)
	}
	return nil
}

func (c *venue) join(_ rooms.Room, _ rooms.Member, in Knock) error {
	if in.Password != c.state.Password {
		return rooms.Refuse("wrong password")
	}
	return nil
}

// usher takes the input "KIND" for a new room, and "KIND?" for any that is open.
func (c *venue) usher(r rooms.Room, m rooms.Member, in []byte) error {
	kind, find := strings.CutSuffix(string(in), "?")
	return rooms.Transfer(r, rooms.To{Kind: kind, Find: find}, m)
}

func (c *venue) post(r rooms.Room, in Post) (bool, error) {
	return true, rooms.Send(r, in.To, Tribute{})
}

func (c *venue) posted(_ rooms.Room, _ string, _ Tribute, _ any, err error) {
	c.state.Outcome = fmt.Sprint(err)
}

func (c *venue) outcome(rooms.Room, Tribute) (string, error) { return c.state.Outcome, nil }

func (c *venue) tribute(rooms.Room, string, Tribute) (any, error) { return nil, nil }

func venueKind(name string, by rooms.Creator) rooms.Kind {
	return rooms.Kind{
		Name: name, New: func() rooms.Handler { return new(venue) }, CreatedBy: by, MaxSpectators: 5, EmptyAfter: time.Hour,
		Routes: []rooms.Route{
			rooms.OnJoin((*venue).join), rooms.OnCreate((*venue).configure), rooms.OnConfigure((*venue).configure), rooms.OnInput((*venue).usher),
			rooms.OnCommand((*venue).post), rooms.OnCommand((*venue).outcome), rooms.OnReply((*venue).posted), rooms.OnMessage((*venue).tribute),
		},
	}
}

// ushered returns the name of the room in which a player of a new lobby is after an input for venue.usher.
func (s *script) ushered(user, input string) string {
	c := s.joinAs(user, fmt.Sprint("lobby/", time.Now().UnixNano()))
	_, err := c.room.Send([]byte(input))
	s.must(err)
	time.Sleep(3 * time.Second)
	name := c.room.Name()
	if user == "stranger" {
		s.must(c.room.Leave(s.t.Context()))
	}
	return name
}

func (s *script) ticketFor(room string) client.Config {
	var issued struct{ Ticket string }
	s.must(json.Unmarshal([]byte(s.request(http.MethodPost, roomPath(room)+"/tickets", `{"user":"ann"}`)), &issued))
	return client.Config{Token: []byte(issued.Ticket)}
}

// enters reports whether a client gets into the room with the given name. It leaves again.
func (c *caller) enters(mode wire.Mode, kind, name, data string) bool {
	asked := name
	if mode == wire.ModeAny {
		asked = ""
	}
	r, err := c.Join(c.s.t.Context(), mode, kind, asked, []byte(data))
	if err != nil {
		return false
	}
	c.s.must(r.Leave(c.s.t.Context()))
	return r.Name() == name
}

// waysIn returns the ways by which a stranger who knows a room's name reaches it.
func (s *script) waysIn(kind, name string) (ways []string) {
	c := s.dialAs("stranger", client.Config{})
	page, err := c.Browse(s.t.Context(), kind, client.Query{})
	s.must(err)
	for _, way := range []struct {
		name    string
		reaches bool
	}{
		{"list", slices.ContainsFunc(page.Rooms, func(r client.RoomInfo) bool { return r.Room.Name() == name })},
		{"quick", c.enters(wire.ModeAny, kind, name, "")},
		{"find", s.ushered("stranger", kind+"?") == name},
		{"name", c.enters(wire.ModeJoinOrCreate, kind, name, "")},
		{"watch", c.enters(wire.ModeSpectate, kind, name, "")},
	} {
		if way.reaches {
			ways = append(ways, way.name)
		}
	}
	return ways
}

// TestScriptedDoors tries each way to close a room against each way to reach it, before and after a crash.
func TestScriptedDoors(t *testing.T) {
	const all, byName = "list quick find name watch", "name watch"
	byPlayer := func(settings, data string) func(*script) string {
		return func(s *script) string {
			r, err := s.dialAs("ann", client.Config{}).Create(s.t.Context(), "club", "", []byte(settings), []byte(data))
			s.must(err)
			return r.Name()
		}
	}
	byBackend := func(fields string, tickets bool) func(*script) string {
		return func(s *script) string {
			s.request(http.MethodPost, "/api/v1/rooms", `{"kind":"club","name":"final"`+fields+`}`)
			if tickets {
				s.ticketFor("club/final")
			}
			return "final"
		}
	}
	byTicket := func(created bool) func(*script) string {
		return func(s *script) string {
			ticket := s.ticketFor("club/final")
			if created {
				s.createRoom("club/final")
			}
			_, err := s.dialAs("ann", ticket).Join(s.t.Context(), wire.ModeJoinOrCreate, "club", "final", nil)
			s.must(err)
			return "final"
		}
	}
	for _, door := range []struct {
		name, want string
		open       func(*script) (name string)
	}{
		{"quick play", all, func(s *script) string {
			r, err := s.dialAs("ann", client.Config{}).Join(s.t.Context(), wire.ModeAny, "club", "", nil)
			s.must(err)
			return r.Name()
		}},
		{"a join by name", byName, func(s *script) string { return s.joinAs("ann", "club/main").room.Name() }},
		{"a transfer that finds none", all, func(s *script) string { return s.ushered("ann", "club?") }},
		{"an invitation", byName, byPlayer(`{}`, "")},
		{"a public lobby", all, byPlayer(`{"Listed":true}`, "")},
		{"a password", "list", byPlayer(`{"Listed":true,"Password":"tide"}`, `{"Password":"tide"}`)},
		{"a lock", "watch", byPlayer(`{"Listed":true,"Locked":true}`, "")},
		{"an admission", "", func(s *script) string { return s.joinAs("ann", "club/guarded").room.Name() }},
		{"the backend", byName, byBackend("", false)},
		{"the backend in public", all, byBackend(`,"public":true`, true)},
		{"tickets", "", byBackend("", true)},
		{"a ticket that creates the room", "", byTicket(false)},
		{"a ticket from before the room", "", byTicket(true)},
		{"a transfer", byName, func(s *script) string { return s.ushered("ann", "club") }},
		{"a message", byName, func(s *script) string {
			s.createRoom("lobby/office")
			s.command("lobby/office", `{"type":"Post","To":"club/postal"}`)
			return "postal"
		}},
	} {
		t.Run(door.name, func(t *testing.T) {
			runScript(t, 1, func(s *script) {
				k := venueKind("club", rooms.Clients|rooms.Rooms)
				k.Routes[0] = rooms.OnAdmit(func(_ context.Context, a rooms.Applicant) ([]byte, error) {
					if a.Room == "club/guarded" && a.User != "ann" {
						return nil, rooms.Refuse("not you")
					}
					return nil, nil
				}, func(v *venue, r rooms.Room, m rooms.Member, data Knock, _ []byte) error { return v.join(r, m, data) })
				s.serve(k, venueKind("lobby", rooms.Clients))
				name := door.open(s)
				for _, when := range []string{"at first", "after a crash"} {
					time.Sleep(2 * time.Second)
					if got := strings.Join(s.waysIn("club", name), " "); got != door.want {
						t.Errorf("%s, a stranger gets in by %q, want %q", when, got, door.want)
					}
					s.replace(s.hosts[0])
					s.request(http.MethodGet, roomPath("club/"+name), "")
				}
			})
		})
	}
}

func TestScriptedDoorsOpenForTheirPeople(t *testing.T) {
	runScript(t, 1, func(s *script) {
		s.serve(venueKind("club", 0))
		s.request(http.MethodPost, "/api/v1/rooms", `{"kind":"club","name":"final","settings":{"Password":"tide"}}`)
		ann := s.dialAs("ann", s.ticketFor("club/final"))
		for _, mode := range []wire.Mode{wire.ModeSpectate, wire.ModeJoin} {
			if !ann.enters(mode, "club", "final", `{"Password":"tide"}`) || ann.enters(mode, "club", "final", `{"Password":"ebb"}`) {
				t.Errorf("in mode %d, the password does not decide whether the ticket's holder gets in", mode)
			}
		}
		_, err := ann.Join(s.t.Context(), wire.ModeJoin, "club", "final", []byte(`{"Password":"tide"}`))
		s.must(err)
		_, err = s.dialAs("ann", s.ticketFor("club/final")).Join(s.t.Context(), wire.ModeJoin, "club", "final", []byte(`{"Password":"tide"}`))
		s.wantCode("her second tab", err, wire.CodeRoomFull)
	})
}

func TestScriptedRoomsNeedTheirSettings(t *testing.T) {
	runScript(t, 1, func(s *script) {
		s.serve(venueKind("club", 0), venueKind("lobby", rooms.Clients))
		ann := s.dialAs("ann", client.Config{})
		for mode, name := range map[wire.Mode]string{wire.ModeAny: "", wire.ModeJoinOrCreate: "mistyped"} {
			_, err := ann.Join(s.t.Context(), mode, "club", name, nil)
			s.wantCode("join", err, wire.CodeNoRoom)
			if strings.Contains(fmt.Sprint(err), "settings") {
				t.Errorf("the error %v shows the kind's rules to the player", err)
			}
		}
		_, err := s.dialAs("ann", s.ticketFor("club/early")).Join(s.t.Context(), wire.ModeJoinOrCreate, "club", "early", nil)
		s.wantCode("join with a ticket", err, wire.CodeNoRoom)
		for _, body := range []string{`{"kind":"club"}`, `{"kind":"club","settings":null}`} {
			if res := s.retry(s.r, http.MethodPost, "/api/v1/rooms", "", body); res.status != http.StatusUnprocessableEntity {
				t.Errorf("%s was answered %s", body, res)
			}
		}
		s.ushered("bob", "club")
		s.ushered("bob", "club?")
		if listed := s.request(http.MethodGet, "/api/v1/rooms?kind=club", ""); strings.Contains(listed, `"name"`) {
			t.Errorf("rooms were created: %s", listed)
		}
		s.request(http.MethodPost, "/v1/data/bring-back", string(mustJSON(api.BringBackOrder{Room: "club/old", AsOf: api.UnknownAge})))
	})
}

func TestScriptedMessageCreatesNoRoom(t *testing.T) {
	runScript(t, 2, func(s *script) {
		s.serve(venueKind("lobby", rooms.Clients))
		s.createRoom("lobby/office")
		s.createRoom("lobby/ended")
		s.request(http.MethodDelete, roomPath("lobby/ended"), "")
		for _, target := range []string{"lobby/ended", "lobby/office", "lobby/misspelt"} {
			s.command("lobby/office", fmt.Sprintf(`{"type":"Post","To":%q}`, target))
			time.Sleep(5 * time.Second)
			got := s.command("lobby/office", `{"type":"Tribute"}`)
			if failed := strings.Contains(got, rooms.ErrNoRoom.Error()); failed != (target != "lobby/office") {
				t.Errorf("the message to %s has the outcome %s", target, got)
			}
		}
	})
}
