package host

import (
	"slices"
	"strings"
	"testing"

	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/rooms"
)

func TestWhatTheNextProgramChanges(t *testing.T) {
	for name, c := range map[string]struct {
		now, next     api.KindDescription
		written       uint32
		older, oneWay bool
		says          string
	}{
		"the same":          {now: kindAt(2, 2), next: kindAt(2, 2), written: 2},
		"can go back":       {now: kindAt(1, 1), next: kindAt(2, 1), written: 1, says: "written in 1 until"},
		"one way":           {now: kindAt(1, 1), next: kindAt(2, 2), written: 1, oneWay: true, says: "one way"},
		"marked as such":    {now: kindAt(1, 1), next: api.KindDescription{Kind: "k", StateVersion: 2, Writes: 2, OneWay: true}, written: 1, says: "one way"},
		"two at once":       {now: kindAt(1, 1), next: kindAt(3, 2), written: 1, oneWay: true, says: "one way"},
		"goes back":         {now: kindAt(2, 1), next: kindAt(1, 1), written: 1, says: "rolls back from state version 2 to 1, in which"},
		"behind confirmed":  {now: kindAt(2, 1), next: kindAt(1, 1), written: 2, older: true, says: "will not load"},
		"on, not confirmed": {now: kindAt(2, 1), next: kindAt(3, 2), written: 1, says: "written in 2 until"},
	} {
		t.Run(name, func(t *testing.T) {
			var s api.RestartState
			compareKind(&s, c.now, c.next, c.written)
			if s.Older != c.older || (len(s.OneWay) > 0) != c.oneWay || !strings.Contains(strings.Join(s.Changes, ";"), c.says) || c.says == "" && s.Changes != nil {
				t.Errorf("%+v", s)
			}
		})
	}
}

func kindAt(version, writes uint32) api.KindDescription {
	return api.KindDescription{Kind: "k", StateVersion: version, Writes: writes}
}

// TestWhatOpenPagesLose: the next program shows less than this one, and pages that are open were written for this one.
func TestWhatOpenPagesLose(t *testing.T) {
	type player struct {
		HP   int
		Name string
	}
	type next struct{ Name string }
	describe := func(kinds ...rooms.Kind) *description {
		byName, err := kindsByName(kinds)
		if err != nil {
			t.Fatal(err)
		}
		d, err := describeKinds(byName)
		if err != nil {
			t.Fatal(err)
		}
		return &d
	}
	now := describe(sharing("arena", &struct{ Players map[int]*player }{}), sharing("chat", &struct{ Lines []string }{}), sharing("plain", nil))
	then := describe(sharing("arena", &struct{ Players map[int]*next }{}), sharing("chat", nil), sharing("plain", &next{}))
	var s api.RestartState
	compareKinds(&s, now, then, func(string) uint32 { return 0 })
	var says []string
	for _, c := range s.SharedChanges {
		says = append(says, c.String())
	}
	want := []string{"kind arena: players.hp is removed; connected clients lose it", "kind chat: shared state is removed; connected clients lose it"}
	if !slices.Equal(says, want) || refusal(&s) != nil {
		t.Errorf("got  %q\nwant %q", says, want)
	}
	refused := func(next rooms.Kind) (names []string) {
		for _, x := range rejections("arena", now, describe(next)) {
			names = append(names, x.Obsolete)
		}
		return names
	}
	obsolete := sharing("arena", &struct{ Players map[int]*next }{})
	obsolete.Obsolete = []string{"shared.players.hp"}
	type renamed struct {
		Life float64 `json:"HP,renamed"` //nolint:staticcheck // renamed is Limpet's option
		Name *string
		New  bool
	}
	for want, kinds := range map[string][]rooms.Kind{
		"":               {obsolete, sharing("arena", &struct{ Players map[int]renamed }{})},
		"shared":         {sharing("arena", nil)},
		"shared.players": {sharing("arena", &struct{ Players []player }{})},
		"shared.players.hp": {sharing("arena", &struct{ Players *map[int]next }{}), sharing("arena", &struct {
			Players map[int]struct{ HP, Name string }
		}{})},
	} {
		for i, k := range kinds {
			if got := strings.Join(refused(k), " "); got != want {
				t.Errorf("deploy %d is refused for %q, want %q", i, got, want)
			}
		}
	}
}

// sharer is a game that shows its members what it holds.
type sharer struct {
	shows any `cbor:"-"`
}

func (sharer) Leave(rooms.Room, rooms.Member, rooms.Reason) {}

type plain struct {
	rooms.Handler `cbor:"-"`
}

func (s sharer) Shared() rooms.View { return s.shows }

// sharing returns a kind that shows its members what shows points to, or nothing.
func sharing(name string, shows any) rooms.Kind {
	return rooms.Kind{Name: name, New: func() rooms.Handler {
		if shows == nil {
			return plain{sharer{}}
		}
		return sharer{shows}
	}}
}
