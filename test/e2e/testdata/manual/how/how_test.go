package how

import (
	"maps"
	"slices"
	"testing"
	"time"
	_ "time/tzdata"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/roomtest"
)

// world returns a world in which ann, bob and cyd have joined their profiles.
func world(t *testing.T) (w *roomtest.World, ann, bob *roomtest.Player) {
	var err error
	if berlin, err = time.LoadLocation("Europe/Berlin"); err != nil {
		t.Fatal(err)
	}
	w = roomtest.NewWorld(t, kinds()...)
	w.Join("profile", "cyd", nil)
	return w, w.Join("profile", "ann", nil), w.Join("profile", "bob", nil)
}

func profileOf(w *roomtest.World, user string) *Profile {
	w.Advance(time.Second)
	return roomtest.State[Profile](w.Room(rooms.UserRoom("profile", user)))
}

func TestResetFollowsSummerTime(t *testing.T) {
	w, _, _ := world(t)
	quest := func() int { return roomtest.State[Quests](w.Room("quests/daily")).Quest }
	w.Advance(time.Date(2030, 4, 2, 21, 59, 0, 0, time.UTC).Sub(w.Now()))
	before := quest()
	if w.Advance(2 * time.Minute); quest() == before {
		t.Error("no reset at midnight in Berlin")
	}
}

func TestEscrow(t *testing.T) {
	w, ann, bob := world(t)
	w.Room("auction/sword")
	ann.Input(Bid{"sword", 10})
	if gold := profileOf(w, "ann").Gold; gold != 90 {
		t.Errorf("ann has %d gold during her bid", gold)
	}
	bob.Input(Bid{"sword", 20})
	w.Crash()
	w.Advance(2 * time.Hour)
	ann.Input(Bid{"sword", 30})
	a, b, c := profileOf(w, "ann"), profileOf(w, "bob"), profileOf(w, "cyd")
	if a.Gold != 100 || b.Gold != 80 || c.Gold != 120 || !slices.Equal(b.Items, []string{"sword"}) {
		t.Errorf("after the auction: %+v, %+v, %+v", a, b, c)
	}
}

func TestNamesAreUnique(t *testing.T) {
	w, ann, bob := world(t)
	if _, err := ann.Request(Rename{"Otter"}); err != nil {
		t.Fatal(err)
	}
	w.Advance(time.Hour)
	_, err := bob.Request(Rename{"OTTER"})
	if a, b := profileOf(w, "ann"), profileOf(w, "bob"); a.Name != "Otter" || b.Name != "" || err == nil {
		t.Errorf("got %+v, %+v and %v", a, b, err)
	}
}

func TestFriends(t *testing.T) {
	w, ann, bob := world(t)
	expect := func(user string, want map[string]bool) {
		t.Helper()
		if got := profileOf(w, user).Friends; !maps.Equal(got, want) {
			t.Errorf("%s sees %v, want %v", user, got, want)
		}
	}
	ann.Input(AddFriend{"bob"})
	ann.Input(AddFriend{"nobody"})
	expect("ann", map[string]bool{"bob": false})
	bob.Input(AddFriend{"ann"})
	expect("ann", map[string]bool{"bob": true})
	expect("bob", map[string]bool{"ann": true})
	w.Join("profile", "bob", nil).Leave() // a second tab
	expect("ann", map[string]bool{"bob": true})
	bob.Leave()
	expect("ann", map[string]bool{"bob": false})
}

func TestOneLogin(t *testing.T) {
	k := kinds()[1]
	k.UserSeats = true
	w := roomtest.NewWorld(t, k)
	first, second := w.Join("profile", "ann", nil), w.Join("profile", "ann", nil)
	if code, _ := first.Ended(); code != "replaced" || !second.Member().Connected() {
		t.Errorf("the first tab has got %q", code)
	}
}

func TestWhisper(t *testing.T) {
	_, ann, bob := world(t)
	if _, err := ann.Request(Whisper{"bob", "hi"}); err != nil {
		t.Fatal(err)
	}
	if got := bob.Next().String(); got != `{"type":"Heard","From":"ann","Text":"hi"}` {
		t.Errorf("bob got %s", got)
	}
	if _, err := ann.Request(Whisper{"nobody", "hi"}); err == nil || err.Error() != "refused: no such profile" {
		t.Errorf("a whisper to nobody: %v", err)
	}
}

func TestMatch(t *testing.T) {
	w, _, _ := world(t)
	w.Join("match/one", "ann", nil).StepAway()
	w.Join("match/one", "ann", nil) // she never moves
	bob := w.Join("match/one", "bob", nil)
	rt := w.Join("match/one", "cyd", Role{Coach: true}).Room()
	if _, err := rt.TryJoin("dan", nil); err == nil {
		t.Error("a third player got in")
	}
	rt.Crash()
	if s := roomtest.State[Match](rt); len(s.Users) != 2 {
		t.Errorf("the state is %+v", s)
	}
	if w.Advance(90 * time.Second); rt.Len() != 3 {
		t.Errorf("%d members after 90 s", rt.Len())
	}
	bob.Input(Move{})
	if w.Advance(90 * time.Second); rt.Len() != 2 || len(roomtest.State[Match](rt).Active) != 1 {
		t.Errorf("%d members after three minutes, and %+v", rt.Len(), roomtest.State[Match](rt))
	}
	bob.Input(Move{Wins: true})
	if a, b := profileOf(w, "ann"), profileOf(w, "bob"); a.Wins != 0 || b.Wins != 1 {
		t.Errorf("after the match: %+v, %+v", a, b)
	}
}

func TestSnap(t *testing.T) {
	w, _, _ := world(t)
	ann, bob := w.Join("snap", "ann", nil), w.Join("snap", "bob", nil)
	w.Crash()
	ann.Leave()
	var seen Snap
	if bob.Sees(&seen); len(seen.Seats) != 1 {
		t.Errorf("bob sees %+v", seen)
	}
}
