package sim

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/limpet-games/limpet/client"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/wire"
)

// parlors is a script with parlors that rarely save, and that matchmaking may create.
type parlors struct {
	*script
	w *lobbies
}

func runParlors(t *testing.T, f func(parlors)) {
	runScript(t, 2, func(s *script) {
		w := newLobbies(s.simulation, s.r).(*lobbies)
		w.kind.CreatedBy, w.kind.Durability = rooms.Clients, rooms.Checkpoint(time.Minute)
		s.serve(append(creation{}.kinds(nil), w.kind)...)
		f(parlors{s, w})
	})
}

func (s parlors) connect(user string) *client.Client {
	c, err := client.Dial(s.t.Context(), client.Config{URLs: s.gatewayURLs(), Token: playerToken(user), NetDial: s.newPlayer(user).dial})
	s.must(err)
	return c
}

func (s parlors) found(user, name string, settings parlorSettings) *tab {
	s.t.Helper()
	t, err := s.w.create(s.newPlayer(user), name, settings, 0)
	s.must(err)
	return t
}

func (s parlors) want(room wire.RoomID, description string) {
	s.t.Helper()
	if got := s.command(string(room), "describe"); !strings.Contains(got, description) {
		s.t.Errorf("%s has %s, want %s", room, got, description)
	}
}

func (s parlors) wantCode(what string, err error, code wire.Code) {
	s.t.Helper()
	if !hasCode(err, code) {
		s.t.Errorf("%s: got %v, want %v", what, err, code)
	}
}

func TestScriptedNewRoomSurvivesCrash(t *testing.T) {
	runParlors(t, func(s parlors) {
		ctx, bob, cy := s.t.Context(), s.connect("bob"), s.connect("cy")
		defer bob.Close()
		defer cy.Close()
		ann := s.found("ann", "den", parlorSettings{Seats: 2, Words: strings.Repeat("w", 65_000)})
		defer ann.Close()
		page, err := bob.Browse(ctx, "parlor", client.Query{})
		if err != nil || len(page.Rooms) != 1 || page.Rooms[0].Max != 2 {
			s.t.Errorf("the list has %+v: %v", page.Rooms, err)
		}
		_, err = bob.Find(ctx, "parlor", wire.Filter{}, nil)
		s.must(err)
		s.replace(s.hostOf("parlor/den"))
		time.Sleep(10 * time.Second)
		s.want("parlor/den", "2 seats, 65000 bytes, [ann bob]")
		_, err = cy.Join(ctx, wire.ModeJoin, "parlor", "den", nil)
		s.wantCode("a third player", err, wire.CodeRoomFull)

		pooled, err := cy.Find(ctx, "parlor", wire.Filter{Pool: "gold"}, nil)
		s.must(err)
		s.replace(s.hostOf(string(pooled.ID())))
		s.want(pooled.ID(), "pool:gold")
	})
}

func TestScriptedInterruptedCreation(t *testing.T) {
	runParlors(t, func(s parlors) {
		p := s.newPlayer("founder")
		create := func(call, name string, cut time.Duration) {
			ann, err := s.w.create(p, name, parlorSettings{Call: call, Seats: 3}, cut)
			s.must(err)
			defer ann.Close()
			time.Sleep(time.Second)
			s.must(ann.over())
			s.want(ann.room.ID(), "3 seats, 0 bytes, [founder]")
		}
		for cut := 100 * time.Microsecond; cut < 50*time.Millisecond; cut += cut / 3 {
			create(fmt.Sprint("unnamed ", cut), "", cut)
			create(fmt.Sprint("named ", cut), fmt.Sprint(int(cut)), cut)
		}
		for _, point := range []string{"claim.granted", "restore.loaded", "attach.done"} {
			var crashed *node
			wait := s.at(point, func(p *process) {
				crashed = p.node
				p.kill()
			})
			create(point, "", 0)
			wait()
			s.replace(crashed)
			time.Sleep(propagationTime)
		}
	})
}

func TestScriptedRefusedCreation(t *testing.T) {
	runParlors(t, func(s parlors) {
		ctx, bob := s.t.Context(), s.connect("bob")
		defer bob.Close()
		for _, settings := range []string{`{"Seats":25}`, `{"Seats":"two"}`, `{"Seats":2,"Ban":"bob"}`, `{"Words":"panic"}`} {
			_, err := bob.Create(ctx, "parlor", "den", []byte(settings), nil)
			s.wantCode(settings, err, wire.CodeRefused)
			if res := s.retry(s.r, http.MethodGet, roomPath("parlor/den"), "", ""); res.status != http.StatusNotFound {
				s.t.Errorf("after %s: %s", settings, res)
			}
		}
		defer s.found("ann", "den", parlorSettings{Seats: 2}).Close()
		_, err := bob.Create(ctx, "parlor", "den", []byte(`{"Seats":9}`), nil)
		s.wantCode("a taken name", err, wire.CodeRoomExists)
		s.want("parlor/den", "2 seats, 0 bytes, [ann]")
		_, err = bob.Create(ctx, "gate", "", []byte("{}"), nil)
		s.wantCode("a kind with only Configure", err, wire.CodeUnauthorized)
	})
}

func TestScriptedQuickPlayPassesRefusals(t *testing.T) {
	runParlors(t, func(s parlors) {
		ctx, cy, pest := s.t.Context(), s.connect("cy"), s.connect("pest")
		defer cy.Close()
		defer pest.Close()
		_, err := pest.Find(ctx, "parlor", wire.Filter{}, nil)
		s.wantCode("a player whom new rooms refuse", err, wire.CodeRefused)
		defer s.found("ann", "open", parlorSettings{Seats: 2}).Close()
		for n := range 40 { // their names put them first
			name := fmt.Sprint("closed-", n)
			defer s.found(name, name, parlorSettings{Call: name, Seats: 2, Ban: "cy"}).Close()
			if n != 9 && n != 39 {
				continue
			}
			time.Sleep(2 * time.Second)
			room, err := cy.Find(ctx, "parlor", wire.Filter{}, nil)
			s.must(err)
			if (room.Name() == "open") != (n == 9) {
				s.t.Errorf("past %d refusing rooms, cy is in %s", n+1, room.Name())
			}
		}
		_, err = pest.Find(ctx, "parlor", wire.Filter{}, nil)
		s.wantCode("a player whom all rooms refuse", err, wire.CodeRefused)
	})
}
