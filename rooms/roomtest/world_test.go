package roomtest_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/roomtest"
	"github.com/limpet-games/limpet/test/support/oldlead"
)

// hall leads each pair of players to a new duel.
type hall struct{ rooms.Base }

func (*hall) Join(r rooms.Room, m rooms.Member, _ []byte) error {
	if m.User() == "banned" {
		return rooms.Refuse("banned")
	}
	if r.Len() < 2 {
		return nil
	}
	r.All().Send([]byte("found"))
	to := rooms.To{Kind: "duel", Configure: []byte("reef"), Join: func(m rooms.Member) any { return []byte(m.User() + "'s sword") }}
	_, err := oldlead.Start(r, to, slices.Collect(r.Members)...)
	return err
}

type duel struct {
	rooms.Base
	Map    string
	Arms   []string
	Inputs int
}

var duelRoutes = []rooms.Route{rooms.OnJoin((*duel).Join), rooms.OnInput((*duel).Input), rooms.OnConfigure((*duel).Configure)}

func (d *duel) State() any                             { return d }
func (d *duel) Shared() rooms.View                     { return d }
func (d *duel) Configure(_ rooms.Room, s []byte) error { d.Map = string(s); return nil }
func (d *duel) Input(rooms.Room, rooms.Member, []byte) error {
	d.Inputs++
	return nil
}
func (d *duel) Join(_ rooms.Room, _ rooms.Member, data []byte) error {
	d.Arms = append(d.Arms, string(data))
	return nil
}

func duelWorld(t *testing.T, d rooms.Durability) *roomtest.World {
	return roomtest.NewWorld(t,
		rooms.Kind{Name: "hall", New: func() rooms.Handler { return &hall{} }, Routes: []rooms.Route{rooms.OnJoin((*hall).Join)}, Durability: d},
		rooms.Kind{Name: "duel", New: func() rooms.Handler { return &duel{} }, Routes: duelRoutes, Durability: d, CreatedBy: rooms.Backend})
}

func wantDuel(t *testing.T, w *roomtest.World, ann, bob *roomtest.Player) {
	t.Helper()
	if ann.Room() != bob.Room() || !strings.HasPrefix(ann.Room().ID(), "duel/") {
		t.Fatalf("ann is in %s, and bob in %s", ann.Room().ID(), bob.Room().ID())
	}
	ann.Input("hit")
	var seen duel
	bob.Sees(&seen)
	slices.Sort(seen.Arms)
	if seen.Map != "reef" || seen.Inputs != 1 || !slices.Equal(seen.Arms, []string{"ann's sword", "bob's sword"}) {
		t.Errorf("bob sees %+v", seen)
	}
	if n := len(w.Rooms("duel")); n != 1 {
		t.Errorf("there are %d duels", n)
	}
}

func TestPlayersFollowALead(t *testing.T) {
	w := duelWorld(t, rooms.Checkpoint(time.Second))
	ann, bob := w.Join("hall", "ann", nil), w.Join("hall", "bob", nil)
	wantDuel(t, w, ann, bob)
	if got := ann.Next().String(); got != "found" {
		t.Errorf("ann's message from the hall is %q", got)
	}
	w.Join("hall/other", "cy", nil)
	if dee := w.Join("hall/other", "dee", nil); dee.Room() == ann.Room() {
		t.Error("two halls have drawn the same name")
	}
}

func TestLeadSurvivesACrashAtAnyMoment(t *testing.T) {
	for _, d := range []rooms.Durability{rooms.Checkpoint(time.Second), rooms.Journal()} {
		for after := time.Duration(0); after < 200*time.Millisecond; after += 25 * time.Millisecond {
			w := duelWorld(t, d)
			w.SetLatency(50 * time.Millisecond)
			ann, bob := w.Join("hall/a", "ann", nil), w.Join("hall/a", "bob", nil)
			w.Advance(after)
			if arrived := ann.Room().ID() != "hall/a"; arrived != (after >= 100*time.Millisecond) {
				t.Fatalf("after %s ann is in %s", after, ann.Room().ID())
			}
			w.Crash()
			w.Advance(time.Second)
			wantDuel(t, w, ann, bob)
		}
	}
}

func TestDisconnectedPlayerFollowsWhenItIsBack(t *testing.T) {
	w := duelWorld(t, rooms.Journal())
	ann := w.Join("hall/a", "ann", nil)
	ann.Drop()
	bob := w.Join("hall/a", "bob", nil)
	ann.BackAfter(10 * time.Second)
	wantDuel(t, w, ann, bob)
}

func TestWorldUnloadsEmptyRooms(t *testing.T) {
	for _, c := range []struct {
		durability rooms.Durability
		inputs     int
	}{{rooms.Journal(), 1}, {rooms.Checkpoint(time.Hour), 1}, {rooms.None(), 0}} {
		w := roomtest.NewWorld(t, rooms.Kind{Name: "duel", New: func() rooms.Handler { return &duel{} }, Routes: duelRoutes, Durability: c.durability, CreatedBy: rooms.Clients})
		ann := w.Join("duel/a", "ann", nil)
		ann.Input("hit")
		ann.Leave()
		if w.Advance(29 * time.Second); !ann.Room().Loaded() {
			t.Fatal("the room was unloaded early")
		}
		if w.Advance(time.Second); ann.Room().Loaded() {
			t.Fatal("the room is still loaded")
		}
		var seen duel
		if w.Join("duel/a", "ann", nil).Sees(&seen); seen.Inputs != c.inputs {
			t.Errorf("the room has %d inputs, want %d", seen.Inputs, c.inputs)
		}
	}
}

func TestWorldRejectsJoinsAsAClusterDoes(t *testing.T) {
	w := duelWorld(t, rooms.Journal())
	for room, want := range map[string]string{"duel/a": "no_room", "duel": "no_room", "moon/a": "unknown_kind", "hall/a b": "bad_request", "hall/a": "refused"} {
		if _, err := w.TryJoin(room, "banned", nil); err == nil || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("join %s: %v, want %s", room, err, want)
		}
	}
	if left := w.Rooms("hall"); len(left) > 0 {
		t.Errorf("a rejected join has left %s behind", left[0].ID())
	}
	w.Room("duel/a")
	w.Join("duel", "ann", nil)
}
