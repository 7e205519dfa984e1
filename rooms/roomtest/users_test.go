package roomtest_test

import (
	"strings"
	"testing"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/roomtest"
	"github.com/limpet-games/limpet/test/support/oldlead"
)

// account is the profile of docs/guides/user-rooms.md.
type account struct {
	rooms.Base
	state struct {
		Online bool
		Place  string
	}
}

type (
	Whisper struct{ To, Text string }
	Hear    struct {
		From, Text string
		Request    rooms.ResponseID
	}
	Entered struct{}
)

func (p *account) State() any         { return &p.state }
func (p *account) Shared() rooms.View { return &p.state }

func (p *account) Join(r rooms.Room, m rooms.Member, _ []byte) error {
	for old := range r.Members {
		if old != m {
			r.Kick(old, "you signed in elsewhere")
		}
	}
	p.state.Online = true
	return nil
}

func (p *account) Leave(r rooms.Room, _ rooms.Member, _ rooms.Reason) { p.state.Online = r.Len() > 0 }

func (p *account) whisper(r rooms.Room, m rooms.Member, w Whisper) (any, error) {
	return nil, rooms.Send(r, rooms.UserRoom("profile", w.To), Hear{m.User(), w.Text, rooms.Defer(r)})
}

func (p *account) hear(r rooms.Room, _ string, h Hear) (any, error) {
	if !p.state.Online {
		return nil, rooms.Refuse("the player is offline")
	}
	r.All().Send([]byte(h.From + ": " + h.Text))
	return nil, nil
}

func (p *account) whispered(r rooms.Room, _ string, h Hear, _ any, err error) {
	_ = rooms.Respond(r, h.Request, nil, err) // the player may have left
}

func (p *account) entered(_ rooms.Room, from string, _ Entered) (any, error) {
	p.state.Place = from
	return nil, nil
}

// square reports its players to their profiles. An input leads all members to the profile of the user that it names.
type square struct{ rooms.Base }

var squareRoutes = []rooms.Route{rooms.OnJoin((*square).Join), rooms.OnInput((*square).Input)}

func (*square) Join(r rooms.Room, m rooms.Member, _ []byte) error {
	return rooms.Send(r, rooms.UserRoom("profile", m.User()), Entered{})
}

func (*square) Input(r rooms.Room, _ rooms.Member, user []byte) error {
	var all []rooms.Member
	for m := range r.Members {
		all = append(all, m)
	}
	_, name, _ := strings.Cut(rooms.UserRoom("profile", string(user)), "/")
	if _, err := oldlead.Start(r, rooms.To{Kind: "profile", Name: name}, all...); err != nil {
		panic(err)
	}
	return nil
}

func accountKind() rooms.Kind {
	return rooms.Kind{Name: "profile", New: func() rooms.Handler { return &account{} }, PerUser: true, Durability: rooms.Journal(),
		Routes: []rooms.Route{
			rooms.OnRequest((*account).whisper), rooms.OnMessage((*account).hear), rooms.OnReply((*account).whispered),
			rooms.OnMessage((*account).entered), rooms.OnJoin((*account).Join),
		}}
}

func accountWorld(t *testing.T) *roomtest.World {
	return roomtest.NewWorld(t, accountKind(), rooms.Kind{Name: "zone", New: func() rooms.Handler { return &square{} }, Routes: squareRoutes})
}

func wantError(t *testing.T, what string, err error, want string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("%s: %v, want %q", what, err, want)
	}
}

func TestOnlyItsUserEntersARoom(t *testing.T) {
	w := accountWorld(t)
	for _, user := range []string{"ann", "ann@example.com"} {
		own := rooms.UserRoom("profile", user)
		before := len(w.Rooms("profile"))
		_, err := w.TryJoin(own, "bob", nil)
		if wantError(t, "a stranger", err, "unauthorized: the room belongs to another user"); len(w.Rooms("profile")) > before {
			t.Error("a stranger created the room")
		}
		if p := w.Join("profile", user, nil); p.Room().ID() != own || p.Room().Open() {
			t.Errorf("%s is in %s, which is open: %v", user, p.Room().ID(), p.Room().Open())
		}
		_, err = w.Room(own).TryJoin("bob", nil) // as through a gateway that does not check
		wantError(t, "a stranger at the room", err, "unauthorized")
	}
	_, err := w.TryJoin("profile", "", nil)
	wantError(t, "an anonymous player", err, "unauthorized: rooms of this kind belong to users")
}

func TestOneLoginAndWhereAmIPlaying(t *testing.T) {
	w := accountWorld(t)
	first := w.Join("profile", "ann", nil)
	w.Join("zone/town", "ann", nil)
	w.Crash()
	second := w.Join("profile", "ann", nil)
	var seen struct {
		Online bool
		Place  string
	}
	second.Sees(&seen)
	if code, reason := first.Ended(); code != "kicked" || reason != "you signed in elsewhere" || !seen.Online || seen.Place != "zone/town" {
		t.Errorf("the first tab ended with %s %q, and the second sees %+v", code, reason, seen)
	}
}

func TestWhisper(t *testing.T) {
	w := accountWorld(t)
	ann, bob := w.Join("profile", "ann", nil), w.Join("profile", "bob@example.com", nil)
	if _, err := ann.Request(Whisper{"bob@example.com", "hi"}); err != nil || bob.Next().String() != "ann: hi" {
		t.Errorf("the whisper failed: %v", err)
	}
	bob.Leave()
	w.Advance(time.Hour)
	_, err := ann.Request(Whisper{"bob@example.com", "hi"})
	wantError(t, "a whisper to an unloaded room", err, "the player is offline")
	if _, err := ann.Request(Whisper{"carl", "hi"}); err == nil || len(w.Rooms("profile")) != 2 {
		t.Errorf("a whisper to an unknown user: %v; rooms: %d", err, len(w.Rooms("profile")))
	}
}

func TestOnlyItsUserIsLedToARoom(t *testing.T) {
	w := accountWorld(t)
	bob := w.Join("zone/town", "bob", nil)
	bob.Input("ann@example.com")
	w.Advance(time.Second)
	if code, reason := bob.Ended(); code != "kicked" || reason != "the room belongs to another user" || len(w.Rooms("profile")) != 1 { // his own
		t.Errorf("a stranger's transfer ended with %s %q, and left %d rooms", code, reason, len(w.Rooms("profile")))
	}

	ann, carl := w.Join("zone/town", "ann@example.com", nil), w.Join("zone/town", "carl", nil)
	ann.Input("ann@example.com")
	w.Advance(time.Second)
	code, _ := carl.Ended()
	if home := ann.Room(); home.ID() != rooms.UserRoom("profile", "ann@example.com") || home.Len() != 1 || !ann.Connected() || code != "unauthorized" {
		t.Errorf("ann is in %s with %d members, and her companion got %q", home.ID(), home.Len(), code)
	}
}
