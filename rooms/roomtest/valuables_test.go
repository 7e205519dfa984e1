package roomtest_test

import (
	"strings"
	"testing"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/roomtest"
)

type (
	// Wager is a player's input, and then the message that her pouch sends.
	Wager struct {
		To     string
		Gold   int
		Opens  bool
		Timer  time.Duration
		ToUser string
	}
	FirstWager Wager
	Winnings   struct{ Gold int }
)

type pouch struct {
	rooms.Base
	Gold int
}

func (p *pouch) State() any { return p }

func (p *pouch) wager(r rooms.Room, _ rooms.Member, in Wager) error {
	if p.Gold -= in.Gold; in.Opens {
		return rooms.Send(r, in.To, FirstWager(in))
	}
	return rooms.Send(r, in.To, in)
}

func (p *pouch) wagered(_ rooms.Room, _ string, sent Wager, _ any, err error) {
	if err != nil {
		p.Gold += sent.Gold
	}
}

func (p *pouch) win(_ rooms.Room, _ string, in Winnings) (any, error) {
	p.Gold += in.Gold
	return nil, nil
}

type kitty struct {
	rooms.Base
	Owner string
	Pot   int
}

func (k *kitty) State() any { return k }

func (k *kitty) open(r rooms.Room, from string, in FirstWager) (any, error) {
	if k.Owner = from; in.Timer > 0 {
		r.SetTimer("round", in.Timer)
	}
	return k.raise(r, from, Wager(in))
}

func (k *kitty) raise(_ rooms.Room, _ string, in Wager) (any, error) {
	k.Pot += in.Gold
	return nil, nil
}

func (k *kitty) award(r rooms.Room, _ rooms.Member, in Wager) error {
	return rooms.Send(r, rooms.UserRoom("pouch", in.ToUser), Winnings{in.Gold})
}

// Timer doubles the pot, and never ends.
func (k *kitty) Timer(r rooms.Room, name string) {
	k.Pot *= 2
	r.SetTimer(name, time.Hour)
}

func (k *kitty) Stop(r rooms.Room) {
	if rooms.Ending(r) && k.Pot > 0 {
		if err := rooms.Send(r, k.Owner, Winnings{k.Pot}); err != nil {
			panic(err)
		}
	}
}

func wagerKinds(d rooms.Durability) []rooms.Kind {
	return []rooms.Kind{{
		Name: "pouch", PerUser: true, New: func() rooms.Handler { return &pouch{Gold: 100} },
		Routes: []rooms.Route{rooms.OnInput((*pouch).wager), rooms.OnReply((*pouch).wagered), rooms.OnMessage((*pouch).win)},
	}, {
		Name: "kitty", CreatedBy: rooms.Clients | rooms.Rooms, KeepFor: 24 * time.Hour, Durability: d, New: func() rooms.Handler { return new(kitty) },
		Routes: []rooms.Route{rooms.Creating(rooms.OnMessage((*kitty).open)), rooms.OnMessage((*kitty).raise), rooms.OnInput((*kitty).award)},
	}}
}

func wantPouch(t *testing.T, w *roomtest.World, user string, want int) {
	t.Helper()
	if got := roomtest.State[pouch](w.Room(rooms.UserRoom("pouch", user))).Gold; got != want {
		t.Errorf("%s has %d gold, want %d", user, got, want)
	}
}

func TestOnlyACreatingMessageCreates(t *testing.T) {
	w := roomtest.NewWorld(t, wagerKinds(rooms.Journal())...)
	ann := w.Join("pouch", "ann", nil)
	ann.Input(Wager{To: "kitty/a", Gold: 40})
	if w.Advance(time.Second); len(w.Rooms("kitty")) != 0 {
		t.Error("a raise has created a room")
	}
	wantPouch(t, w, "ann", 100)

	w.SetLatency(time.Second) // so that both travel together
	ann.Input(Wager{To: "kitty/a", Gold: 40})
	ann.Input(Wager{To: "kitty/a", Gold: 1, Opens: true})
	ann.Input(Wager{To: "kitty/a", Gold: 2})
	w.Advance(20 * time.Second)
	wantPouch(t, w, "ann", 97)
}

func TestKindMustSayWhichMessagesCreate(t *testing.T) {
	for want, change := range map[string]func(*rooms.Kind){
		"which of the messages": func(k *rooms.Kind) { k.Routes[0] = rooms.OnMessage((*kitty).open) },
		"needs CreatedBy":       func(k *rooms.Kind) { k.CreatedBy = 0 },
		"takes a route of":      func(k *rooms.Kind) { k.Routes[2] = rooms.Creating(k.Routes[2]) },
	} {
		k := wagerKinds(rooms.Journal())[1]
		change(&k)
		if _, err := k.Checked(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func TestPrizeCreatesOnlyTheRoomOfAKnownUser(t *testing.T) {
	w := roomtest.NewWorld(t, wagerKinds(rooms.Journal())...)
	ann := w.Join("kitty/a", "ann", nil)
	w.Join("kitty/a", "bob@example.com", nil).Leave()
	w.Crash()
	for _, user := range []string{"ann", "bob@example.com", "typed"} {
		ann.Input(Wager{ToUser: user, Gold: 10})
	}
	if w.Advance(time.Second); len(w.Rooms("pouch")) != 2 {
		t.Fatalf("there are %d pouches, want 2", len(w.Rooms("pouch")))
	}
	wantPouch(t, w, "ann", 110)
	wantPouch(t, w, "bob@example.com", 110)
}

func TestRoomHasTheLastWord(t *testing.T) {
	for name, c := range map[string]struct {
		durability   rooms.Durability
		timer, lasts time.Duration
		gold         int
	}{
		"expiry":                 {rooms.Journal(), 0, 24 * time.Hour, 100},
		"an overdue timer":       {rooms.Checkpoint(time.Second), time.Hour, 24 * time.Hour, 110},
		"a timer after KeepFor":  {rooms.Journal(), 48 * time.Hour, 48 * time.Hour, 110},
		"an empty room, unsaved": {rooms.None(), 0, 29 * time.Second, 100},
	} {
		t.Run(name, func(t *testing.T) {
			w := roomtest.NewWorld(t, wagerKinds(c.durability)...)
			w.Join("pouch", "ann", nil).Input(Wager{To: "kitty/a", Gold: 10, Opens: true, Timer: c.timer})
			w.Advance(c.lasts)
			wantPouch(t, w, "ann", 90)
			w.Advance(5 * time.Minute)
			wantPouch(t, w, "ann", c.gold)
			if len(w.Rooms("kitty")) != 0 {
				t.Error("the room has not ended")
			}
		})
	}
}
