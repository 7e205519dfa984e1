package codec

import (
	"strings"
	"testing"

	"github.com/limpet-games/limpet/rooms"
)

type (
	fighter struct {
		Health int
		Items  []string
	}
	mounted struct{ *fighter }
	fight   struct {
		Crowd         [][]byte
		Boss, Current *fighter
		Hero          fighter
		Party         []fighter
		Named         map[string]fighter
		Riders        []mounted
		Health        *int
		Loot, Share   map[string]int
		Board, Row    []byte
		Any           any
		Cache         []byte `cbor:"-"`
		Past          rooms.History[fighter]
	}
)

func TestAliases(t *testing.T) {
	for name, tt := range map[string]struct {
		change func(s *fight)
		want   string
	}{
		"pointer to a row":          {func(s *fight) { s.Current = &s.Party[1] }, "State.Current and State.Party"},
		"pointer to a field":        {func(s *fight) { s.Current = &s.Hero }, "State.Current and State.Hero"},
		"pointer to a row's field":  {func(s *fight) { s.Health = &s.Party[1].Health }, "State.Health and State.Party.Health"},
		"pointer into a target":     {func(s *fight) { s.Health = &s.Boss.Health }, "State.Boss.Health and State.Health"},
		"one map":                   {func(s *fight) { s.Share = s.Loot }, "State.Loot and State.Share"},
		"one map, in an interface":  {func(s *fight) { s.Any = s.Loot }, "State.Any and State.Loot"},
		"overlapping slices":        {func(s *fight) { s.Board, s.Row = s.Board[:3], s.Board[2:] }, "State.Board and State.Row"},
		"one slice in rows":         {func(s *fight) { s.Named = map[string]fighter{"a": *s.Boss, "b": *s.Boss}; s.Boss = nil }, "two rows of State.Named.Items"},
		"one embedded pointer":      {func(s *fight) { f := new(fighter); s.Riders = []mounted{{f}, {f}} }, "two rows of State.Riders.fighter"},
		"cycle":                     {func(s *fight) { l := []any{nil}; l[0], s.Any = l, l }, "two rows of State.Any"},
		"equal pointers":            {func(s *fight) { s.Current, s.Any = s.Boss, s.Boss }, ""},
		"adjacent and empty slices": {func(s *fight) { s.Board, s.Row, s.Hero.Items = s.Board[:2], s.Board[2:], s.Boss.Items[:0] }, ""},
		"field that is not saved":   {func(s *fight) { s.Cache = s.Board }, ""},
		"history":                   {func(s *fight) { s.Past.Values = []fighter{*s.Boss, *s.Boss} }, ""},
	} {
		s := &fight{Boss: &fighter{9, []string{"club"}}, Party: make([]fighter, 2), Loot: map[string]int{}, Board: make([]byte, 4)}
		tt.change(s)
		sampled, _ := FormOf(s).SampleAliases(s)
		small := FormOf(s).Aliases(s)
		for range 2 * sampleValues {
			s.Crowd = append(s.Crowd, make([]byte, 3))
		}
		for _, found := range [][]string{small, sampled, FormOf(s).Aliases(s)} {
			if got := strings.Join(found, "; "); got != tt.want {
				t.Errorf("%s: got %q, want %q", name, got, tt.want)
			}
		}
	}
}

func TestSampleOfALargeStateIsSmall(t *testing.T) {
	s := &fight{Party: make([]fighter, 100_000)}
	s.Current = &s.Party[99_999]
	if found, visited := FormOf(s).SampleAliases(s); len(found) != 1 || visited > 3*sampleRows {
		t.Errorf("found %q in %d values", found, visited)
	}
}
