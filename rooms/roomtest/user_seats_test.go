package roomtest_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/roomtest"
)

// seatedCards deals each of its users a card.
type seatedCards struct {
	rooms.Base
	Cards rooms.Own[string]
	Log   []string
}

type (
	InviteUser struct{ User string }
	GreetUser  struct{ User string }
	MoveTo     struct{ Table string }
	PlayCard   struct{}
)

func (g *seatedCards) State() any         { return g }
func (g *seatedCards) Shared() rooms.View { return g }

func (g *seatedCards) note(what string, m rooms.Member) {
	g.Log = append(g.Log[max(0, len(g.Log)-20):], what+" "+m.User())
}

func (g *seatedCards) join(_ rooms.Room, m rooms.Member, _ struct{}) error {
	g.Cards[m.ID()] = "card of " + m.User()
	g.note("join", m)
	return nil
}

func (g *seatedCards) invite(r rooms.Room, in InviteUser) (rooms.MemberID, error) {
	m, err := rooms.SeatUser(r, in.User)
	if err != nil {
		return 0, err
	}
	g.Cards[m.ID()] = "card of " + in.User
	return m.ID(), nil
}

func (g *seatedCards) greet(r rooms.Room, in GreetUser) (any, error) {
	return nil, rooms.Send(r, rooms.UserRoom("inbox", in.User), in)
}

func (g *seatedCards) play(_ rooms.Room, m rooms.Member, _ PlayCard) error {
	g.note("play", m)
	return nil
}

func (g *seatedCards) move(r rooms.Room, m rooms.Member, in MoveTo) error {
	return rooms.Transfer(r, rooms.To{Kind: "cards", Name: in.Table}, m)
}

func (g *seatedCards) TransferDone(_ rooms.Room, result rooms.TransferResult) {
	g.Log = append(g.Log, fmt.Sprint("transfer: ", result.Err))
}

func (g *seatedCards) Dropped(_ rooms.Room, m rooms.Member) { g.note("dropped", m) }
func (g *seatedCards) Back(_ rooms.Room, m rooms.Member)    { g.note("back", m) }

func (g *seatedCards) Leave(_ rooms.Room, m rooms.Member, _ rooms.Reason) {
	delete(g.Cards, m.ID())
	g.note("leave", m)
}

func cardsKind(d rooms.Durability) rooms.Kind {
	return rooms.Kind{
		Name: "cards", UserSeats: true, MaxMembers: 2, Durability: d,
		New: func() rooms.Handler { return &seatedCards{Cards: rooms.Own[string]{}} },
		Routes: []rooms.Route{
			rooms.OnJoin((*seatedCards).join), rooms.OnInput((*seatedCards).play), rooms.OnInput((*seatedCards).move),
			rooms.OnCommand((*seatedCards).invite), rooms.OnCommand((*seatedCards).greet),
			rooms.OnReply(func(*seatedCards, rooms.Room, string, GreetUser, any, error) {}),
		},
	}
}

func withEachDurability(t *testing.T, test func(*testing.T, *roomtest.World)) {
	inbox := rooms.Kind{Name: "inbox", PerUser: true, New: func() rooms.Handler { return &rooms.Base{} }, Routes: []rooms.Route{
		rooms.OnMessage(func(*rooms.Base, rooms.Room, string, GreetUser) (any, error) { return nil, nil }),
	}}
	for name, d := range map[string]rooms.Durability{"journal": rooms.Journal(), "checkpoint": rooms.Checkpoint(time.Second)} {
		t.Run(name, func(t *testing.T) { test(t, roomtest.NewWorld(t, cardsKind(d), inbox)) })
	}
}

func wantCard(t *testing.T, p *roomtest.Player, id rooms.MemberID, user string) {
	t.Helper()
	var seen seatedCards
	p.Sees(&seen)
	if p.ID() != id || len(seen.Cards) != 1 || seen.Cards[id] != "card of "+user {
		t.Errorf("%s is member %d, want %d, and sees %v", user, p.ID(), id, seen.Cards)
	}
}

func wantSeen(t *testing.T, rt *roomtest.Room, want string) {
	t.Helper()
	if got := strings.Join(roomtest.State[seatedCards](rt).Log, ", "); got != want {
		t.Errorf("the room has seen %q, want %q", got, want)
	}
}

func TestUserReturnsToHerSeatAfterMonths(t *testing.T) {
	withEachDurability(t, func(t *testing.T, w *roomtest.World) {
		ann, bob := w.Join("cards/1", "ann", nil), w.Join("cards/1", "bob", nil)
		rt := ann.Room()
		ann.Input(PlayCard{})
		ann.StepAway()
		bob.Drop()
		w.Advance(90 * 24 * time.Hour)
		if code, _ := ann.Ended(); code != "left" || rt.Loaded() {
			t.Errorf("ann has ended with %q, and the room is loaded: %v", code, rt.Loaded())
		}
		if _, err := w.TryJoin("cards/1", "cyd", nil); err == nil {
			t.Error("a stranger has got a seat")
		}
		w.Crash()
		again := w.Join("cards/1", "ann", map[string]int{"other": 1})
		wantCard(t, again, ann.ID(), "ann")
		again.Input(PlayCard{})
		bob.Back()
		wantCard(t, bob, bob.ID(), "bob")
		wantSeen(t, rt, "join ann, join bob, play ann, dropped ann, dropped bob, back ann, play ann, back bob")
	})
}

func TestNewestTabHasTheSeat(t *testing.T) {
	withEachDurability(t, func(t *testing.T, w *roomtest.World) {
		first := w.Join("cards/1", "ann", nil)
		second := w.Join("cards/1", "ann", nil)
		wantCard(t, second, first.ID(), "ann")
		second.Drop()
		third := w.Join("cards/1", "ann", nil)
		second.Back()
		for _, p := range []*roomtest.Player{first, second} {
			if code, _ := p.Ended(); code != "replaced" {
				t.Errorf("an earlier tab has ended with %q", code)
			}
		}
		if players := third.Room().Players(); len(players) != 1 || players[0] != third {
			t.Errorf("the room has %d players", len(players))
		}
		wantSeen(t, third.Room(), "join ann, dropped ann, back ann")
	})
}

func TestLeaveGivesTheSeatUp(t *testing.T) {
	withEachDurability(t, func(t *testing.T, w *roomtest.World) {
		ann := w.Join("cards/1", "ann", nil)
		ann.Leave()
		if again := w.Join("cards/1", "ann", nil); again.ID() == ann.ID() {
			t.Error("she has the ID of the seat that she has left")
		}
		wantSeen(t, ann.Room(), "join ann, leave ann, join ann")
	})
}

func TestAnonymousSeatEndsWithItsGrace(t *testing.T) {
	withEachDurability(t, func(t *testing.T, w *roomtest.World) {
		ann, nobody := w.Join("cards/1", "ann", nil), w.Join("cards/1", "", nil)
		ann.Drop()
		nobody.Drop()
		w.Advance(time.Hour)
		w.Join("cards/1", "", nil).StepAway()
		wantSeen(t, ann.Room(), "join ann, join , dropped ann, dropped , leave , join , leave ")
	})
}

func TestGameSeatsAUserWhoHasNotCome(t *testing.T) {
	withEachDurability(t, func(t *testing.T, w *roomtest.World) {
		rt := w.Join("cards/1", "ann", nil).Room()
		invite := func(user string) (id rooms.MemberID, err error) {
			m, err := rt.Command(InviteUser{user})
			if err == nil {
				err = json.Unmarshal(m, &id)
			}
			return id, err
		}
		hasInbox := func() bool {
			if _, err := rt.Command(GreetUser{"bob"}); err != nil {
				t.Fatal(err)
			}
			return len(w.Rooms("inbox")) > 0
		}
		id, err := invite("bob")
		w.Crash()
		if same, _ := invite("bob"); err != nil || same != id || hasInbox() {
			t.Errorf("bob is %d and then %d, or his name has created a room: %v", id, same, err)
		}
		for user, want := range map[string]string{"cyd": "the room is full", "": "no such user", strings.Repeat("x", 200): "no such user"} {
			if _, err := invite(user); !strings.Contains(fmt.Sprint(err), want) {
				t.Errorf("%q: got %v, want %q", user, err, want)
			}
		}
		wantCard(t, w.Join("cards/1", "bob", nil), id, "bob")
		if wantSeen(t, rt, "join ann, back bob"); !hasInbox() {
			t.Error("bob has come, but gets no message")
		}
	})
}

func TestTransferGivesNobodyASecondSeat(t *testing.T) {
	withEachDurability(t, func(t *testing.T, w *roomtest.World) {
		w.Join("cards/1", "ann", nil).StepAway()
		ann := w.Join("cards/2", "ann", nil)
		ann.Input(MoveTo{"1"})
		w.Advance(time.Second)
		log := roomtest.State[seatedCards](w.Room("cards/2")).Log
		if ann.Room().ID() != "cards/2" || !strings.Contains(log[len(log)-1], "has a seat in the room already") {
			t.Errorf("ann is in %s after %q", ann.Room().ID(), log)
		}

		ann.Drop()
		bob := w.Join("cards/2", "bob", nil)
		bob.Input(MoveTo{"1"})
		w.Advance(time.Second)
		bob.StepAway()
		w.Advance(24 * time.Hour)
		wantCard(t, w.Join("cards/1", "bob", nil), bob.ID(), "bob")
	})
}

func TestJoinThatACrashHasUndoneYieldsToALaterOne(t *testing.T) {
	rt := roomtest.New(t, cardsKind(rooms.Checkpoint(time.Hour)))
	first := rt.Join("ann", nil)
	first.Drop()
	rt.Crash()
	rt.Join("ann", nil)
	first.Back()
	if code, _ := first.Ended(); code != "replaced" || rt.Len() != 1 {
		t.Errorf("the first tab has ended with %q, and ann has %d seats", code, rt.Len())
	}
}

func TestUserSeatsNeedAStore(t *testing.T) {
	if _, err := cardsKind(rooms.None()).Checked(); err == nil {
		t.Error("the kind is accepted")
	}
}

func TestFuzzPlaysUsersWhoReturnAfterDays(t *testing.T) {
	kind := cardsKind(rooms.Journal())
	kind.Routes = kind.Routes[:2]
	lastSeen, returned := map[string]time.Time{}, false
	roomtest.Fuzz(t, roomtest.Game{
		Kinds: []rooms.Kind{kind},
		Setup: func(*roomtest.World) { clear(lastSeen) },
		Always: func(w *roomtest.World) error {
			for _, rt := range w.Rooms("cards") {
				if log := roomtest.State[seatedCards](rt).Log; len(log) > 0 && strings.HasPrefix(log[len(log)-1], "play") {
					was, seen := lastSeen[rt.ID()]
					returned = returned || seen && rt.Now().Sub(was) > 48*time.Hour && slices.ContainsFunc(log, isBack)
					lastSeen[rt.ID()] = rt.Now()
				}
			}
			return nil
		},
		AtRest: func(w *roomtest.World) error {
			if slices.ContainsFunc(w.Rooms("cards"), func(rt *roomtest.Room) bool { return rt.Len() > 0 }) {
				return errors.New("somebody has not left")
			}
			return nil
		},
	})
	if !returned {
		t.Error("nobody has played on after days")
	}
}

func isBack(event string) bool { return strings.HasPrefix(event, "back") }
