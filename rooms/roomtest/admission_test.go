package roomtest_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/roomtest"
	"github.com/limpet-games/limpet/test/support/oldlead"
)

// foyer records the results of Admit. An input leads its sender to the foyer that it names.
type foyer struct {
	rooms.Base
	Results []string
}

func (f *foyer) State() any { return f }

func (f *foyer) JoinAdmitted(_ rooms.Room, m rooms.Member, _, admitted []byte) error {
	f.Results = append(f.Results, string(admitted))
	return nil
}

func (f *foyer) Input(r rooms.Room, m rooms.Member, name []byte) error {
	if _, err := oldlead.Start(r, rooms.To{Kind: "foyer", Name: string(name), Join: func(rooms.Member) any { return []byte("sword") }}, m); err != nil {
		panic(err)
	}
	return nil
}

func foyerKind(d rooms.Durability, admit func(context.Context, rooms.Applicant) ([]byte, error)) rooms.Kind {
	return rooms.Kind{Name: "foyer", New: func() rooms.Handler { return &foyer{} }, Durability: d,
		Routes: []rooms.Route{rooms.OnAdmit(admit, (*foyer).JoinAdmitted), rooms.OnInput((*foyer).Input)}}
}

func wantResults(t *testing.T, rt *roomtest.Room, want string) {
	t.Helper()
	if got := strings.Join(rt.Handler().(*foyer).Results, "; "); got != want {
		t.Errorf("Join got %q, want %q", got, want)
	}
}

func TestAdmitRunsForEachJoinButNoReconnect(t *testing.T) {
	for d, afterCrash := range map[rooms.Durability]string{rooms.Journal(): "1", rooms.Checkpoint(time.Hour): "2"} {
		calls := 0
		rt := roomtest.New(t, foyerKind(d, func(_ context.Context, a rooms.Applicant) ([]byte, error) {
			calls++
			return fmt.Appendf(nil, "%d %s %s %s %s %s %s", calls, a.Room, a.User, a.Claims, a.Guest, a.Address, a.Data), nil
		}))
		ann, err := rt.TryJoinAs(roomtest.Identity{User: "ann", Guest: "g", Address: "a", Claims: `{"vip":true}`}, "hi")
		if err != nil {
			t.Fatal(err)
		}
		ann.Drop()
		ann.Back()
		const rest = ` foyer/test ann {"vip":true} g a hi`
		wantResults(t, rt, "1"+rest)
		rt.Crash()
		if wantResults(t, rt, afterCrash+rest); !ann.Connected() {
			t.Error("the player is disconnected after the crash")
		}
	}
}

func TestAdmitRejects(t *testing.T) {
	k := foyerKind(rooms.Journal(), func(_ context.Context, a rooms.Applicant) ([]byte, error) {
		switch a.User {
		case "banned":
			return nil, fmt.Errorf("check: %w", rooms.Refuse("you are banned"))
		case "unlucky":
			return nil, errors.New("a secret")
		case "large":
			return make([]byte, 16<<10+1), nil
		case "late":
			t.Error("Admit was called for a full room")
		}
		return make([]byte, 16<<10), nil
	})
	k.MaxMembers = 1
	w := roomtest.NewWorld(t, k)
	for user, want := range map[string]string{
		"banned": "refused: you are banned", "unlucky": "refused: the room rejected the join", "large": "refused: the room rejected the join",
	} {
		_, err := w.TryJoin("foyer/a", user, nil)
		if wantError(t, user, err, want); len(w.Rooms("foyer")) > 0 {
			t.Errorf("the rejection of %s left a room", user)
		}
	}
	w.Join("foyer/a", "ann", nil)
	w.Crash()
	_, err := w.TryJoin("foyer/a", "late", nil)
	wantError(t, "a full room", err, "room_full")
}

func TestPlayersInTheGameOutlastAFailingAdmit(t *testing.T) {
	ways := map[string]func(*roomtest.World, *roomtest.Player){
		"transfer": func(_ *roomtest.World, p *roomtest.Player) { p.Input("b") },
		"crash":    func(w *roomtest.World, _ *roomtest.Player) { w.Crash() },
	}
	for way, move := range ways {
		for _, tt := range []struct {
			err   error
			lasts time.Duration
			want  string
		}{
			{errors.New("down"), 20 * time.Second, " "},
			{errors.New("down"), time.Minute, "refused the room rejected the join"},
			{rooms.Refuse("banned"), time.Millisecond, "refused banned"},
			{rooms.ErrNoRoom, time.Millisecond, "refused the room rejected the join"},
		} {
			var failure error
			k := foyerKind(rooms.Checkpoint(time.Hour), func(_ context.Context, a rooms.Applicant) ([]byte, error) {
				return fmt.Appendf(nil, "%s from %s", a.Data, a.From), failure
			})
			k.MaxMembers = 1
			w := roomtest.NewWorld(t, k)
			ann := w.Join("foyer/a", "ann", "hi")
			failure = tt.err
			move(w, ann)
			w.Advance(tt.lasts)
			failure = nil
			w.Advance(2 * time.Second)
			code, reason := ann.Ended()
			switch {
			case code+" "+reason != tt.want || ann.Connected() != (code == ""):
				t.Errorf("%s, %v for %v: ended with %q %q, want %q", way, tt.err, tt.lasts, code, reason, tt.want)
			case code != "":
				w.Join(ann.Room().ID(), "bob", nil) // the seat is free
			case way == "transfer":
				wantResults(t, ann.Room(), "sword from foyer/a")
			default:
				wantResults(t, ann.Room(), "hi from ")
			}
		}
	}
}

// registry replies to lookups. It changes its state and draws random numbers, which a replay must repeat.
type registry struct {
	rooms.Base
	Drawn []int
}

func (g *registry) State() any { return g }

func (g *registry) Receive(r rooms.Room, from string, data []byte) ([]byte, error) {
	g.Drawn = append(g.Drawn, r.Rand().Int())
	switch string(data) {
	case "refuse":
		return nil, rooms.Refuse("not you")
	case "defer":
		if rooms.Respond(r, rooms.Defer(r), "too late", nil) == nil {
			panic("Respond succeeded")
		}
	case "large":
		return make([]byte, rooms.MaxMessageBytes+1), nil
	case "empty":
		return nil, nil
	case "text":
		return []byte("no JSON"), nil
	}
	return fmt.Appendf(nil, `"%s asks %s"`, from, r.Kind()+"/"+r.Name()), nil
}

func TestLookup(t *testing.T) {
	var failure error
	w := roomtest.NewWorld(t,
		rooms.Kind{Name: "registry", New: func() rooms.Handler { return &registry{} }, Routes: []rooms.Route{rooms.OnMessage((*registry).Receive)}, Durability: rooms.Journal()},
		foyerKind(rooms.Journal(), func(ctx context.Context, a rooms.Applicant) ([]byte, error) {
			reply := "unchanged"
			failure = a.Lookup(ctx, a.User, a.Data, &reply)
			return []byte(reply), failure
		}))
	known := w.Room("registry/a")
	if w.Advance(time.Hour); known.Loaded() {
		t.Fatal("the registry stays loaded")
	}
	w.Join("foyer/a", "registry/a", "ask")
	w.Join("foyer/a", "registry/a", "empty")
	wantResults(t, w.Room("foyer/a"), "foyer/a asks registry/a; unchanged")
	for _, tt := range [][3]string{
		{"registry/a", "refuse", "not you"}, {"registry/a", "defer", "cannot be deferred"}, {"registry/a", "large", "the limit is"},
		{"registry/a", "text", "invalid character"}, {"registry/b", "ask", "no such room"}, {"registry", "ask", "want KIND/NAME"},
		{"foyer/a", "ask", "do not accept this message"},
	} {
		_, err := w.TryJoin("foyer/a", tt[0], tt[1])
		wantError(t, tt[1]+" to "+tt[0], failure, tt[2])
		if tt[1] == "refuse" {
			wantError(t, "the join", err, "refused: not you")
		} else if tt[0] == "registry/b" && !errors.Is(failure, rooms.ErrNoRoom) {
			t.Errorf("a missing room: %v", failure)
		}
	}
	w.Crash()
	if drawn := known.Handler().(*registry).Drawn; len(drawn) != 6 || len(w.Rooms("registry")) != 1 {
		t.Errorf("after a crash, the registry has had %d lookups, and there are %d", len(drawn), len(w.Rooms("registry")))
	}
}
