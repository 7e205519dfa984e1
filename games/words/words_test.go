package words

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/roomtest"
)

// newWorld also returns the notices that phones get. The push service does not know the device "lost".
func newWorld(t *testing.T) (*roomtest.World, *[]string) {
	var pushed []string
	return roomtest.NewWorld(t, Kinds(func(_ context.Context, task rooms.Task) ([]byte, error) {
		pushed = append(pushed, string(task.Payload))
		if strings.Contains(string(task.Payload), "lost") {
			return nil, &rooms.TaskError{Status: 410}
		}
		return nil, nil
	})...), &pushed
}

func ask[T any](t *testing.T, p *roomtest.Player, request any) (out T) {
	t.Helper()
	m, err := p.Request(request)
	if err != nil {
		t.Fatalf("%T: %v", request, err)
	}
	if len(m.Data) > 0 {
		m.JSON(&out)
	}
	return out
}

func wantRefusal(t *testing.T, p *roomtest.Player, request any, text string) {
	t.Helper()
	if _, err := p.Request(request); err == nil || !strings.Contains(err.Error(), text) {
		t.Errorf("%+v: got %v, want the refusal %q", request, err, text)
	}
}

func of(w *roomtest.World, user string) *profile {
	return roomtest.State[profile](w.Room(profileOf(user)))
}

func rack(p *roomtest.Player) string {
	var seen struct{ Rack rooms.Own[string] }
	p.Sees(&seen)
	return strings.Join(slices.Collect(maps.Values(seen.Rack)), "") // all racks that she sees
}

func TestTwentyMatchesNoticesAndTimeouts(t *testing.T) {
	w, pushed := newWorld(t)
	ann, bob := w.Join("profile", "ann", nil), w.Join("profile", "bob@example.com", nil)
	bob.Input(SetDevice{"phone"})
	bob.Leave()
	for range maxMatches {
		p := w.Join("match/"+ask[string](t, ann, Challenge{"bob@example.com"}), "ann", nil)
		ask[int](t, p, Play{})
		p.StepAway()
	}
	wantRefusal(t, ann, Challenge{"bob@example.com"}, "fewer than twenty")
	cy := w.Join("profile", "cy", nil)
	for user, text := range map[string]string{"ann": "fewer than twenty", "cy": "two players", "nobody": "no such profile"} {
		wantRefusal(t, cy, Challenge{user}, text)
	}
	if held := of(w, "cy").Matches; len(held) != 0 {
		t.Errorf("refused challenges hold %v", held)
	}
	ann.Leave()
	w.Crash()
	w.Advance(time.Hour)
	if slices.ContainsFunc(w.Rooms("match"), (*roomtest.Room).Loaded) {
		t.Error("a match is loaded while its players are away")
	}
	w.Advance(72 * time.Hour)
	if a := of(w, "ann"); len(*pushed) != maxMatches || a.Wins != maxMatches || len(a.Matches) != 0 {
		t.Errorf("%d notices, and %+v", len(*pushed), a)
	}
}

func TestMatchLastsForWeeks(t *testing.T) {
	w, _ := newWorld(t)
	w.Join("profile", "bob", nil).Leave()
	id := "match/" + ask[string](t, w.Join("profile", "ann", nil), Challenge{"bob"})
	if _, err := w.TryJoin(id, "cy", nil); err == nil {
		t.Error("a stranger has joined")
	}
	w.SetTable(table, func(b *Balance) { b.WinGold = 1 }) // the match keeps its rules
	for range turnsPerMatch / 2 {
		ann := w.Join(id, "ann", nil)
		wantRefusal(t, ann, Play{rack(ann) + "a"}, "you lack a letter")
		ask[int](t, ann, Play{rack(ann)})
		wantRefusal(t, ann, Play{}, "not your turn")
		ann.StepAway()
		w.Advance(48 * time.Hour)
		bob := w.Join(id, "bob", nil)
		if len(rack(bob)) != rackSize {
			t.Fatalf("bob has the rack %q", rack(bob))
		}
		ask[int](t, bob, Play{})
		w.Crash()
	}
	if a, b := of(w, "ann"), of(w, "bob"); a.Gold != 125 || b.Gold != 100 || len(a.Matches)+len(b.Matches) != 0 {
		t.Errorf("got %+v and %+v", a, b)
	}
}

func TestNudgeAndResign(t *testing.T) {
	w, pushed := newWorld(t)
	bob := w.Join("profile", "bob", nil)
	ann := w.Join("match/"+ask[string](t, w.Join("profile", "ann", nil), Challenge{"bob"}), "ann", nil)
	bob.Input(SetDevice{"lost"})
	ask[int](t, ann, Play{}) // he is online
	bob.Leave()
	ann.Input(Nudge{})
	w.Advance(time.Second)
	if len(*pushed) != 1 || of(w, "bob").Device != "" {
		t.Errorf("notices %q, device %q", *pushed, of(w, "bob").Device)
	}
	ann.Input(Nudge{})
	if ann.Failed() == nil {
		t.Error("a second nudge in one turn")
	}
	ann.Leave()
	if a, b := of(w, "ann"), of(w, "bob"); a.Wins != 0 || b.Wins != 1 || len(a.Matches)+len(b.Matches) != 0 {
		t.Errorf("got %+v and %+v", a, b)
	}
}

func TestDailyRewardFollowsTheTable(t *testing.T) {
	w, _ := newWorld(t)
	ann := w.Join("profile", "ann", nil)
	var got []int
	for day := range 3 {
		if day == 2 {
			w.SetTable(table, func(b *Balance) { b.Daily = []int{7} })
		}
		got = append(got, ask[int](t, ann, Claim{}))
		wantRefusal(t, ann, Claim{}, "tomorrow")
		w.Advance(24 * time.Hour)
	}
	if !slices.Equal(got, []int{10, 20, 7}) {
		t.Error(got)
	}
}

func TestGuildBankAndHistory(t *testing.T) {
	w, _ := newWorld(t)
	w.SetLatency(50 * time.Millisecond)
	ann, bob := w.Join("profile", "ann", nil), w.Join("profile", "bob", nil)
	ask[any](t, ann, JoinGuild{"reef"})
	ask[any](t, bob, JoinGuild{"reef"})
	ask[int](t, bob, Deposit{40})
	hall := w.Join("guild/reef", "ann", nil)
	ask[any](t, hall, Award{"ann", 15})
	w.Crash()
	for i := range 100 {
		hall.Input(Say{fmt.Sprint(i)})
	}
	if lines := ask[[]Line](t, hall, History{Before: 81}); len(lines) != 50 || lines[49].N != 80 || of(w, "ann").Gold != 115 {
		t.Errorf("%d lines, %d gold", len(lines), of(w, "ann").Gold)
	}
	hall.Input(Expel{"bob"})
	wantRefusal(t, bob, Deposit{10}, "not in this guild") // his profile has not heard yet
	if b := of(w, "bob"); b.Gold != 60 || b.Guild != "" {
		t.Errorf("got %+v", b)
	}
	if _, err := w.TryJoin("guild/reef", "bob", nil); err == nil {
		t.Error("bob is back without his profile")
	}
}

func TestGuildRoster(t *testing.T) {
	w, _ := newWorld(t)
	for i := range guildSize {
		ask[any](t, w.Join("profile", fmt.Sprint("user", i), nil), JoinGuild{"reef"})
	}
	ann := w.Join("profile", "ann", nil)
	wantRefusal(t, ann, JoinGuild{"reef"}, "full")
	w.Join("guild/reef", "user0", nil).Leave()
	ask[any](t, ann, JoinGuild{"reef"})
	found := ask[[]Listing](t, w.Join("guilds/all", "bob", nil), Search{"re"})
	if leader := roomtest.State[guild](w.Room("guild/reef")).Leader; leader != "user1" || !slices.Equal(found, []Listing{{"reef", guildSize}}) {
		t.Errorf("%s leads, and the directory has %v", leader, found)
	}
}
