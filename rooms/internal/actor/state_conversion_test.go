package actor

import (
	"cmp"
	"maps"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/game"
)

type (
	profileV0 struct {
		Gold, Lives int
		Items       []string
		Stats       struct{ Wins, Losses int }
		Pets        map[string]petV0
		Matches     map[string]bool
		Home        *petV0
	}
	profileV1 struct {
		Gold, Lives int
		Items       []string
		Stats       struct{ Wins, Losses, Draws int }
		Pets        map[string]petV1
		Games       []string
		Level       int
		Home        *petV0
		Seed        int
	}
	petV0 struct{ Age int }
	petV1 struct{ Age, Size int }

	converter struct {
		rooms.Base
		state profileV1
		up    func(s *profileV1, decode func(any) error) error
		down  func(s *profileV1) any
	}
)

func (c *converter) State() any                                     { return &c.state }
func (c *converter) Upgrade(_ uint32, decode func(any) error) error { return c.up(&c.state, decode) }
func (c *converter) Downgrade(uint32) (any, error)                  { return c.down(&c.state), nil }

func (c converter) kind(t *testing.T, obsolete ...string) *rooms.Kind {
	k, err := rooms.Kind{Name: "hoard", StateVersion: 1, Obsolete: obsolete, New: func() rooms.Handler {
		return &converter{state: profileV1{Lives: 3, Level: 1, Home: &petV0{}}, up: c.up, down: c.down}
	}}.Checked()
	if err != nil {
		t.Fatal(err)
	}
	return &k
}

func annV0() (s profileV0) {
	s = profileV0{Gold: 50, Items: []string{"junk"}, Pets: map[string]petV0{"rex": {4}}, Matches: map[string]bool{"kelp": true, "reef": true}}
	s.Stats.Wins, s.Home = 2, &petV0{9}
	return s
}

func annV1() (s profileV1) {
	s = profileV1{Gold: 50, Items: []string{"junk"}, Pets: map[string]petV1{"rex": {Age: 4}}, Games: []string{"kelp", "reef"}, Level: 1}
	s.Stats.Wins, s.Home = 2, &petV0{9}
	return s
}

// onlyMatches is an Upgrade whose old type has only the field that has changed.
func onlyMatches(s *profileV1, decode func(any) error) error {
	var old struct{ Matches map[string]bool }
	err := decode(&old)
	s.Games = slices.Sorted(maps.Keys(old.Matches))
	return err
}

// withAll returns an Upgrade whose old type has all fields. It converts the matches and the pets, and then calls more.
func withAll(more func(s *profileV1, old profileV0)) func(*profileV1, func(any) error) error {
	return func(s *profileV1, decode func(any) error) error {
		var old profileV0
		err := decode(&old)
		s.Games, s.Pets = slices.Sorted(maps.Keys(old.Matches)), map[string]petV1{}
		for name, pet := range old.Pets {
			s.Pets[name] = petV1{Age: pet.Age}
		}
		more(s, old)
		return err
	}
}

func TestUpgradeHandlesOnlyWhatHasChanged(t *testing.T) {
	var stored game.Game
	if err := stored.Make(&rooms.Kind{New: func() rooms.Handler { return &hoarder[profileV0]{state: annV0()} }}); err != nil {
		t.Fatal(err)
	}
	saved, err := stored.Encode()
	if err != nil {
		t.Fatal(err)
	}
	for name, tt := range map[string]struct {
		up             func(*profileV1, func(any) error) error
		want           func(*profileV1) // changes annV1
		obsolete, lost string
	}{
		"a small old type":        {up: onlyMatches},
		"a whole old type":        {up: withAll(func(*profileV1, profileV0) {})},
		"it is not deterministic": {up: withAll(func(s *profileV1, _ profileV0) { s.Seed = rand.Int() })},
		"it adds the old values": {up: withAll(func(s *profileV1, old profileV0) {
			s.Gold, s.Items = s.Gold+old.Gold, append(s.Items, old.Items...)
		})},
		"it adds to what is carried over": {up: func(s *profileV1, decode func(any) error) error {
			s.Items[0], s.Gold = "gift", s.Gold+1
			return onlyMatches(s, decode)
		}, want: func(s *profileV1) { s.Items[0], s.Gold = "gift", 51 }},
		"a second type": {up: func(s *profileV1, decode func(any) error) error {
			var old struct{ Gold int }
			err := onlyMatches(s, decode)
			if len(s.Games) > 0 {
				err = cmp.Or(err, decode(&old))
			}
			s.Gold += old.Gold
			return err
		}},
		"it computes nothing": {up: withAll(func(s *profileV1, old profileV0) {
			s.Gold += old.Gold / 100
			s.Items = append(s.Items, slices.DeleteFunc(old.Items, func(item string) bool { return item == "junk" })...)
		}), want: func(s *profileV1) { s.Gold, s.Items = 0, nil }},
		"it reads a field and leaves it": {up: withAll(func(s *profileV1, old profileV0) { s.Level += old.Gold }),
			want: func(s *profileV1) { s.Gold, s.Level = 0, 51 }, lost: "State.Gold"},
		"it overwrites the state": {up: withAll(func(s *profileV1, old profileV0) {
			*s = profileV1{Items: old.Items, Pets: s.Pets, Games: s.Games, Level: 1, Home: old.Home}
		}), want: func(s *profileV1) { s.Gold, s.Stats.Wins = 0, 0 }, lost: "State.Gold, State.Stats.Wins"},
		"it forgets a field of the rows": {up: withAll(func(s *profileV1, _ profileV0) { s.Pets["rex"] = petV1{} }),
			want: func(s *profileV1) { s.Pets["rex"] = petV1{} }, lost: "State.Pets.Age"},
		"it empties a field on purpose": {up: withAll(func(s *profileV1, _ profileV0) { s.Gold = 0 }),
			want: func(s *profileV1) { s.Gold = 0 }, obsolete: "State.Gold"},
		"it does nothing": {up: func(*profileV1, func(any) error) error { return nil },
			want: func(s *profileV1) { s.Games = nil }, lost: "State.Matches"},
		"it starts over": {up: func(*profileV1, func(any) error) error { return nil },
			want: func(s *profileV1) { *s = profileV1{Lives: 3, Level: 1, Home: &petV0{}} }, obsolete: "State"},
	} {
		want := annV1()
		if tt.want != nil {
			tt.want(&want)
		}
		k := converter{up: tt.up}.kind(t, strings.Fields(tt.obsolete)...)
		var g game.Game
		if err := g.Make(k); err != nil {
			t.Fatal(err)
		}
		lost, err := g.Load(k, saved, 0)
		want.Seed = g.State.(*profileV1).Seed
		if err != nil || game.Losses(lost).String() != tt.lost || !reflect.DeepEqual(g.State, &want) {
			t.Errorf("%s: got %+v, loss of %q, error %v;\nwant %+v, loss of %q", name, g.State, game.Losses(lost), err, want, tt.lost)
		}
	}
}

func TestDowngradeHandlesOnlyWhatHasChanged(t *testing.T) {
	matches := func(s *profileV1) map[string]bool {
		m := map[string]bool{}
		for _, name := range s.Games {
			m[name] = true
		}
		return m
	}
	small := func(s *profileV1) any { return struct{ Matches map[string]bool }{matches(s)} }
	whole := func(more func(s *profileV1, old *profileV0)) func(*profileV1) any {
		return func(s *profileV1) any {
			old := profileV0{Matches: matches(s), Pets: map[string]petV0{}}
			for name, pet := range s.Pets {
				old.Pets[name] = petV0{pet.Age}
			}
			more(s, &old)
			return old
		}
	}
	for name, tt := range map[string]struct {
		down func(*profileV1) any
		play func(*profileV1) // changes annV1
		want func(*profileV0) // changes annV0
		lost string
	}{
		"a small old type":      {down: small},
		"a whole old type":      {down: whole(func(*profileV1, *profileV0) {})},
		"only an order is lost": {down: small, play: func(s *profileV1) { slices.Reverse(s.Games) }},
		"a row is lost":         {down: small, play: func(s *profileV1) { s.Games = append(s.Games, "kelp") }, lost: "State.Games"},
		"new data":              {down: small, play: func(s *profileV1) { s.Level, s.Stats.Draws = 2, 1 }, lost: "State.Level, State.Stats.Draws"},
		"a list is mixed up": {down: whole(func(s *profileV1, old *profileV0) { old.Items = slices.Sorted(slices.Values(s.Items)) }),
			play: func(s *profileV1) { s.Items = []string{"b", "a"} }, want: func(s *profileV0) { s.Items = []string{"a", "b"} }, lost: "State.Items"},
		"it computes nothing": {down: whole(func(s *profileV1, old *profileV0) { old.Gold = s.Gold / 100 }),
			want: func(s *profileV0) { s.Gold = 0 }, lost: "State.Gold"},
	} {
		state, want := annV1(), annV0()
		if tt.play != nil {
			tt.play(&state)
		}
		if tt.want != nil {
			tt.want(&want)
		}
		next := converter{up: onlyMatches, down: tt.down}.kind(t)
		r, err := New(Config{Kind: next, Room: "hoard/one", Writes: func() uint32 { return 0 }}, time.Now())
		if err != nil {
			t.Fatal(err)
		}
		*r.calls.Game.State.(*profileV1) = state
		body, _, err := r.Encoder().Encode()
		if err != nil {
			t.Fatal(err)
		}
		var lost game.Losses
		if d, err := game.ReadDraft(next, body, 0, &lost); err != nil || len(lost) > 0 || !reflect.DeepEqual(d.Game().State, &state) || !reflect.DeepEqual(r.calls.Game.State, &state) {
			t.Errorf("%s: its own build has another state; lost %q, error %v", name, lost, err)
		}
		previous := rooms.Kind{New: func() rooms.Handler { return &hoarder[profileV0]{state: profileV0{Lives: 3}} }}
		d, err := game.ReadDraft(&previous, body, 0, &lost)
		if err != nil || lost.String() != tt.lost || !reflect.DeepEqual(d.Game().State, &want) {
			t.Errorf("%s: the previous build reads %+v and loses %q, error %v;\nwant %+v, loss of %q", name, d.Game().State, lost, err, want, tt.lost)
		}
	}
}
