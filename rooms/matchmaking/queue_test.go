package matchmaking_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/matchmaking"
	"github.com/limpet-games/limpet/rooms/roomtest"
)

// arena is a match. It rejects the user "cheat", and asks for a replacement for each player who leaves.
type arena struct {
	rooms.Base
	Match matchmaking.Match
	Teams map[string]int
}

func (a *arena) State() any { return a }

func (a *arena) Configure(_ rooms.Room, settings []byte) error {
	if a.Teams = map[string]int{}; len(settings) == 0 { // a careless game, which would start a match for a backfill
		return nil
	}
	return json.Unmarshal(settings, &a.Match)
}

func (a *arena) Join(_ rooms.Room, m rooms.Member, data []byte) error {
	var seat matchmaking.Seat
	if err := json.Unmarshal(data, &seat); err != nil || rooms.LedFrom(m) != a.Match.Queue || m.User() == "cheat" {
		return rooms.Refuse("not you")
	}
	a.Teams[m.User()] = seat.Team
	return nil
}

func (a *arena) Leave(r rooms.Room, m rooms.Member, why rooms.Reason) {
	if why == rooms.Left {
		if err := rooms.Send(r, a.Match.Queue, matchmaking.Backfill{Team: a.Teams[m.User()], Seats: 1, Rating: a.Match.Rating}); err != nil {
			panic(err)
		}
	}
	delete(a.Teams, m.User())
}

func (a *arena) Input(r rooms.Room, _ rooms.Member, _ []byte) error {
	r.Close("over")
	return nil
}

type world struct {
	*roomtest.World
	t      *testing.T
	outage *error // of the arena's Admit
}

// newWorld returns a world with a queue whose tickets are the join data.
func newWorld(t *testing.T, c matchmaking.Config) world {
	c.Name, c.Match = "ranked", "arena"
	c.Ticket = func(_ context.Context, a rooms.Applicant) (ticket matchmaking.Ticket, err error) {
		err = json.Unmarshal(a.Data, &ticket)
		return ticket, err
	}
	outage := new(error)
	admit := func(context.Context, rooms.Applicant) ([]byte, error) { return nil, *outage }
	match := rooms.Kind{Name: "arena", New: func() rooms.Handler { return &arena{} }, CreatedBy: rooms.Backend, Routes: []rooms.Route{
		rooms.OnAdmit(admit, func(a *arena, r rooms.Room, m rooms.Member, data, _ []byte) error { return a.Join(r, m, data) }),
		rooms.OnInput((*arena).Input), rooms.OnConfigure((*arena).Configure),
	}}
	return world{roomtest.NewWorld(t, matchmaking.Kind(c), match), t, outage}
}

func (w world) queue(user string, rating int) *roomtest.Player {
	w.t.Helper()
	return w.Join("ranked/eu", user, matchmaking.Ticket{Rating: rating})
}

// restore crashes the queue after a checkpoint, so that it cannot rebuild everything from its journal.
func (w world) restore() {
	w.t.Helper()
	w.Room("ranked/eu").Checkpoint()
	w.Crash()
}

// wantAfter advances the clock and checks the matches, written as "ann bob - cy dee, ...".
func (w world) wantAfter(d time.Duration, want string) {
	w.t.Helper()
	w.Advance(d)
	var all []string
	for _, rt := range w.Rooms("arena") {
		a := rt.Handler().(*arena)
		if len(a.Teams) == 0 { // it has rejected its players, and is about to be deleted
			continue
		}
		teams := make([]string, len(a.Match.Bots))
		for _, user := range slices.Sorted(maps.Keys(a.Teams)) {
			teams[a.Teams[user]] += user + " "
		}
		for i, bots := range a.Match.Bots {
			teams[i] = strings.TrimSpace(teams[i] + strings.Repeat("~bot ", bots))
		}
		slices.Sort(teams)
		all = append(all, strings.Join(teams, " - "))
	}
	if got := strings.Join(all, ", "); got != want {
		w.t.Fatalf("matches: %q, want %q", got, want)
	}
}

func TestPlaceSurvivesReconnectAndCrash(t *testing.T) {
	w := newWorld(t, matchmaking.Config{})
	ann := w.queue("ann", 1000)
	w.Advance(10 * time.Second)
	ann.Drop()
	w.restore()
	ann.BackAfter(5 * time.Second)
	w.queue("bob", 1300)
	w.wantAfter(4*time.Second, "")
	w.wantAfter(2*time.Second, "ann - bob") // ann's window is 300 after 20 s
}

func TestDisconnectedAndCanceledPlayersAreNotMatched(t *testing.T) {
	w := newWorld(t, matchmaking.Config{})
	ann := w.queue("ann", 0)
	ann.Drop()
	w.queue("cy", 0).Leave()
	var seen struct{ Waiting int }
	if w.queue("bob", 0).Sees(&seen); seen.Waiting != 2 {
		t.Errorf("%d are waiting", seen.Waiting)
	}
	w.wantAfter(5*time.Second, "")
	ann.Back()
	w.wantAfter(time.Second, "ann - bob")
}

func TestSecondTabTakesOverThePlace(t *testing.T) {
	w := newWorld(t, matchmaking.Config{})
	first := w.queue("ann", 1000)
	w.Advance(20 * time.Second)
	w.restore()
	w.queue("ann", 1000)
	w.queue("bob", 1300)
	w.wantAfter(time.Second, "ann - bob")
	if code, _ := first.Ended(); code != "kicked" {
		t.Errorf("the first tab's membership: %q", code)
	}
}

func TestOneMatchDespiteACrashAtAnyMoment(t *testing.T) {
	for after := time.Second; after < 1400*time.Millisecond; after += 25 * time.Millisecond {
		w := newWorld(t, matchmaking.Config{})
		w.SetLatency(50 * time.Millisecond)
		w.queue("ann", 0)
		w.queue("bob", 0)
		w.Advance(after)
		w.Crash()
		if after == time.Second {
			if _, err := w.TryJoin("ranked/eu", "ann", "{}"); err == nil {
				t.Error("a player in transit has a second place")
			}
		}
		w.wantAfter(20*time.Second, "ann - bob")
	}
}

func TestPartyWaitsForAllAndStaysTogether(t *testing.T) {
	w := newWorld(t, matchmaking.Config{TeamSize: 2, Window: 1000})
	party := matchmaking.Ticket{Rating: 1500, Party: "secret", PartySize: 2}
	w.Join("ranked/eu", "ann", party)
	w.queue("cy", 1000)
	w.queue("dee", 1000)
	w.wantAfter(5*time.Second, "")
	w.restore()
	w.Join("ranked/eu", "bob", party)
	w.Join("ranked/eu", "bob", party) // from another tab
	for _, ticket := range []matchmaking.Ticket{
		party, {Party: "secret", PartySize: 1}, {Party: "p", PartySize: 3}, {Party: "p"}, {PartySize: 2},
		{Party: strings.Repeat("p", 65), PartySize: 1}, {Rating: 2_000_000_000},
	} {
		if _, err := w.TryJoin("ranked/eu", "eve", ticket); err == nil {
			t.Errorf("ticket %+v was accepted", ticket)
		}
	}
	w.wantAfter(time.Second, "ann bob - cy dee")
}

func TestBotsFillTheMatchAfterTheLimit(t *testing.T) {
	w := newWorld(t, matchmaking.Config{TeamSize: 2, BotsAfter: 10 * time.Second})
	w.queue("ann", 1000)
	w.queue("bob", 1100)
	w.wantAfter(9*time.Second, "")
	w.wantAfter(time.Second, "ann ~bot - bob ~bot")
	if m := w.Rooms("arena")[0].Handler().(*arena).Match; m.Rating != 1050 || m.Queue != "ranked/eu" {
		t.Errorf("settings: %+v", m)
	}
}

func TestBackfill(t *testing.T) {
	w := newWorld(t, matchmaking.Config{})
	w.queue("ann", 1000)
	bob := w.queue("bob", 1000)
	w.wantAfter(time.Second, "ann - bob")
	bob.Leave()
	w.Crash()
	w.queue("far", 3000)
	w.queue("cy", 1010)
	w.queue("dee", 1020)
	w.wantAfter(time.Second, "ann - cy")
}

func TestBackfillDoesNotReviveAnEndedMatch(t *testing.T) {
	w := newWorld(t, matchmaking.Config{})
	ann, bob := w.queue("ann", 0), w.queue("bob", 0)
	w.Advance(time.Second)
	bob.Leave()
	ann.Input("close")
	w.queue("cy", 0)
	for range 100 {
		if w.Advance(100 * time.Millisecond); len(w.Rooms("arena")) > 0 {
			t.Fatal("the match was created again")
		}
	}
	w.queue("dee", 0)
	w.wantAfter(time.Second, "cy - dee")
}

func TestRejectedPlayerDoesNotBlockOthers(t *testing.T) {
	w := newWorld(t, matchmaking.Config{BotsAfter: time.Minute})
	cheat := w.queue("cheat", 1000)
	w.queue("ann", 1000)
	w.wantAfter(1500*time.Millisecond, "")
	w.queue("bob", 1050)
	w.wantAfter(30*time.Second, "ann - bob")
	w.Advance(5 * time.Minute)
	if code, reason := cheat.Ended(); code != "kicked" || reason != "no match could be started: not you" {
		t.Errorf("the rejected player's membership: %s: %s", code, reason)
	}
}

func TestRefusedPlayerIsLeftOutOfTheNextMatch(t *testing.T) {
	w := newWorld(t, matchmaking.Config{TeamSize: 2})
	cheat := w.queue("cheat", 1000)
	for i, user := range []string{"ann", "bob", "cy", "dee"} {
		w.queue(user, 1000+20*i)
	}
	w.wantAfter(2*time.Second, "ann dee - bob cy")
	if code, _ := cheat.Ended(); code != "" {
		t.Errorf("the refused player's membership: %s", code)
	}
}

func TestPlayerSeesHowMuchOfThePartyIsThere(t *testing.T) {
	w := newWorld(t, matchmaking.Config{TeamSize: 2})
	party := matchmaking.Ticket{Party: "secret", PartySize: 2}
	ann := w.Join("ranked/eu", "ann", party)
	want := func(here int) {
		t.Helper()
		var seen struct {
			Ticket rooms.Own[*struct{ PartySize, PartyHere int }]
		}
		w.Advance(time.Second)
		ann.Sees(&seen)
		if got := seen.Ticket[ann.ID()]; got == nil || got.PartySize != 2 || got.PartyHere != here {
			t.Fatalf("ann sees %+v, want %d of 2", got, here)
		}
	}
	want(1)
	w.Join("ranked/eu", "bob", party)
	bob := w.Join("ranked/eu", "bob", party) // from another tab
	w.restore()
	want(2)
	bob.Leave()
	want(1)
}

func TestPlayersLearnThatTheMatchKindIsWrong(t *testing.T) {
	for _, match := range []string{"arnea", "arena"} {
		w := roomtest.NewWorld(t, matchmaking.Kind(matchmaking.Config{Name: "ranked", Match: match}),
			rooms.Kind{Name: "arena", New: func() rooms.Handler { return &arena{} }, Routes: []rooms.Route{rooms.OnJoin((*arena).Join), rooms.OnInput((*arena).Input), rooms.OnConfigure((*arena).Configure)}, MaxMembers: 1})
		ann, bob := w.Join("ranked/eu", "ann", nil), w.Join("ranked/eu", "bob", nil)
		w.Advance(2 * time.Minute)
		for _, p := range []*roomtest.Player{ann, bob} {
			if code, reason := p.Ended(); code != "kicked" || reason != "no match could be started" {
				t.Errorf("Match %q: membership %s: %s", match, code, reason)
			}
		}
	}
}

func TestOutageCostsNoPlace(t *testing.T) {
	w := newWorld(t, matchmaking.Config{})
	*w.outage = errors.New("the database is down")
	w.queue("ann", 0)
	w.queue("bob", 0)
	w.wantAfter(5*time.Minute, "")
	*w.outage = nil
	w.wantAfter(5*time.Second, "ann - bob")
}

func TestPlayerWhoLeftDuringAPauseIsNotMatched(t *testing.T) {
	w := newWorld(t, matchmaking.Config{})
	ann := w.queue("ann", 0)
	w.Advance(900 * time.Millisecond)
	ann.Room().Stall(900 * time.Millisecond)
	w.queue("bob", 0)
	w.Advance(time.Millisecond)
	ann.Leave()
	w.queue("cy", 0)
	w.wantAfter(2*time.Second, "bob - cy")
}

func TestTeamsAreBalanced(t *testing.T) {
	w := newWorld(t, matchmaking.Config{TeamSize: 2})
	for i, user := range []string{"ann", "bob", "cy", "dee"} {
		w.queue(user, 1000+20*i)
	}
	w.wantAfter(time.Second, "ann dee - bob cy")
}

func TestInvalidConfigPanics(t *testing.T) {
	for _, c := range []matchmaking.Config{
		{}, {Match: "m", Teams: -1}, {Match: "m", TeamSize: 65}, {Match: "m", Teams: 257}, {Match: "m", Widen: -1}, {Match: "m", BotsAfter: 30},
	} {
		func() {
			defer func() {
				if v := recover(); !strings.HasPrefix(fmt.Sprint(v), "matchmaking: ") {
					t.Errorf("%+v: %v", c, v)
				}
			}()
			matchmaking.Kind(c)
		}()
	}
}

func TestHalfAPartyPlaysAfterItsWait(t *testing.T) {
	w := newWorld(t, matchmaking.Config{TeamSize: 2, BotsAfter: 10 * time.Second})
	party := matchmaking.Ticket{Party: "p", PartySize: 2}
	w.Join("ranked/eu", "ann", party)
	w.wantAfter(50*time.Second, "")
	w.Join("ranked/eu", "bob", party).Leave()
	w.restore()
	w.wantAfter(50*time.Second, "")
	w.wantAfter(12*time.Second, "ann ~bot - ~bot ~bot")
}

func TestRefusedPlayerLeavesTheSeatToOthers(t *testing.T) {
	w := newWorld(t, matchmaking.Config{TeamSize: 2})
	leaver := w.queue("ann", 0)
	for _, user := range []string{"bob", "cy", "dee"} {
		w.queue(user, 0)
	}
	w.Advance(2 * time.Second)
	match := leaver.Room()
	leaver.Leave()
	for range 6 { // it counts as one refusal
		cheat := w.queue("cheat", 0)
		w.Advance(2 * time.Second)
		w.restore()
		cheat.Leave()
	}
	w.queue("cheat", 0)
	eve := w.queue("eve", 50)
	if w.Advance(2 * time.Second); eve.Room() != match {
		t.Errorf("eve is in %s", eve.Room().ID())
	}
}

func TestSeatHasThePartyAndTheData(t *testing.T) {
	type loadout struct{ Gun string }
	type seat struct {
		matchmaking.Seat
		Data loadout
	}
	var seats []seat
	match := rooms.Kind{Name: "arena", New: func() rooms.Handler { return &rooms.Base{} }, CreatedBy: rooms.Backend, Routes: []rooms.Route{
		rooms.OnConfigure(func(*rooms.Base, rooms.Room, matchmaking.Match) error { return nil }),
		rooms.OnJoin(func(_ *rooms.Base, _ rooms.Room, _ rooms.Member, s seat) error {
			seats = append(seats, s)
			return nil
		}),
	}}
	w := roomtest.NewWorld(t, match, matchmaking.Kind(matchmaking.Config{
		Name: "ranked", Match: "arena", Teams: 1,
		Ticket: func(_ context.Context, a rooms.Applicant) (matchmaking.Ticket, error) {
			return matchmaking.Ticket{Party: "p", PartySize: 1, Data: loadout{string(a.Data)}}, nil
		},
	}))
	if _, err := w.TryJoin("ranked/eu", "bob", strings.Repeat("x", 600)); err == nil {
		t.Error("the queue has accepted too much data")
	}
	w.Join("ranked/eu", "ann", "bow")
	w.Room("ranked/eu").Restart()
	if w.Advance(2 * time.Second); len(seats) != 1 || seats[0].Party != "p" || seats[0].Data.Gun != "bow" {
		t.Errorf("the seats are %+v", seats)
	}
}

// A game may give a lone player a PartySize of 1, and no Party.
func TestLonePlayerWithAPartySizeMayWaitLong(t *testing.T) {
	w := newWorld(t, matchmaking.Config{})
	ann := w.Join("ranked/main", "ann", matchmaking.Ticket{PartySize: 1})
	w.Advance(10 * time.Minute)
	w.Join("ranked/main", "bob", matchmaking.Ticket{})
	if w.Advance(5 * time.Second); !strings.HasPrefix(ann.Room().ID(), "arena/") {
		t.Errorf("ann is in %s", ann.Room().ID())
	}
}
