package statesync

import (
	"math"
	"math/rand/v2"
	"strings"
	"testing"
)

// TestAtRestNothingIsAllocated, nor written.
func TestAtRestNothingIsAllocated(t *testing.T) {
	state := &struct {
		Bodies map[MemberID]*body
		Plain  map[MemberID]body
		Mice   map[string]mouse
		Rows   []struct {
			ID   int `share:"key"`
			List []string
		}
		Name  string
		Blob  []byte
		Hand  Own[[]string]
		Team  Own[*[]string]
		Crabs Near[MemberID, *body]
	}{
		Bodies: bodies(rand.New(rand.NewPCG(1, 2)), 100), Plain: map[MemberID]body{1: {Name: "b"}}, Mice: map[string]mouse{"a": {1, 2}}, Name: "not\xffUTF-8", Blob: []byte("blob"),
		Hand: Own[[]string]{1: {"ace"}, 2: {"two"}}, Team: Own[*[]string]{1: {"fog"}},
	}
	state.Crabs = state.Bodies
	state.Rows = append(state.Rows, state.Rows...)
	s, m := NewShadow(planOfValue(t, state), nil), Member{ID: 1}
	buf := make([]byte, 0, 1<<20)
	look := func() {
		compare(t, s, state)
		if s.Changes() != nil || len(s.AppendAlone(buf, &m, Eye{2000, 2000, 1000})) > 0 {
			t.Error("something is written")
		}
	}
	compare(t, s, state)
	s.AppendAlone(buf, &m, Eye{2000, 2000, 1000})
	look()
	if n := testing.AllocsPerRun(50, look); n != 0 {
		t.Errorf("%v allocations", n)
	}
}

// TestFilledAnew: what a game makes anew for each look is still the same to clients.
func TestFilledAnew(t *testing.T) {
	type fog struct{ Seen []int }
	state := &struct {
		Fog  Own[*fog]
		Cats Near[int, *cat]
	}{}
	s, members := NewShadow(planOfValue(t, state), nil), []*Member{{ID: 1}, {ID: 2}, {ID: 3}}
	for i := range 5 {
		ours, theirs := &fog{[]int{1, 2}}, &fog{[]int{3, i / 4}}
		state.Fog = Own[*fog]{1: ours, 2: theirs, 3: ours}
		state.Cats = Near[int, *cat]{1: {X: 1}, 2: {X: 2}}
		compare(t, s, state)
		for _, m := range members {
			news := len(s.AppendAlone(nil, m, Eye{0, 0, 9})) > 0
			if want := i == 0 || i == 4 && m.ID == 2; news != want {
				t.Errorf("look %d: member %d is told something: %t, want %t", i, m.ID, news, want)
			}
		}
	}
}

// TestFilledWithoutTags: who reads the state can have a type of its own, which needs none of the room's tags.
func TestFilledWithoutTags(t *testing.T) {
	type gem struct {
		ID    int    `share:"key"`
		Price uint64 `share:"text"`
		Name  string
	}
	type Hall struct{ Gems []gem }
	s := NewShadow(planOf[Hall](t), nil)
	compare(t, s, &Hall{[]gem{{3, 1 << 60, "ruby"}}})
	var c Client
	if err := c.Take(s.Whole()); err != nil {
		t.Fatal(err)
	}
	type plain struct {
		ID    int
		Price uint64
	}
	var seen struct{ Gems []*plain }
	if err := c.Into(&seen, 1); err != nil || len(seen.Gems) != 1 || *seen.Gems[0] != (plain{3, 1 << 60}) {
		t.Errorf("%+v, %v", seen, err)
	}
	var other struct{ Gems []struct{ Name int } }
	if err := c.Into(&other, 1); err == nil || err.Error() != "struct.Gems.Name has type int, which does not match the room's state" {
		t.Errorf("a name as a number: %v", err)
	}
}

// TestCrowd: of more rows than a member can be shown it sees the nearest.
func TestCrowd(t *testing.T) {
	for _, c := range []struct {
		name  string
		sees  int
		about string
	}{{"many", MaxNear, ""}, {"long", MaxView / 1040, strings.Repeat("x", 1000)}} {
		p := &pool{Players: Near[MemberID, *body]{}}
		for i := range c.sees * 3 / 2 {
			p.Players[MemberID(i+1)] = &body{X: float64(i % 7 * 500), Y: float64(i) / 100, Name: c.about}
		}
		s, client, m := NewShadow(planOf[pool](t), nil), Client{}, Member{ID: 1}
		compare(t, s, p)
		take(t, &client, s.AppendAlone(nil, &m, Eye{0, 0, 1e6}))
		rows := client.Tree()["players"].(map[string]any)
		if len(rows) < c.sees || len(rows) > c.sees*11/10 {
			t.Errorf("%s: sees %d rows, want %d", c.name, len(rows), c.sees)
		}
		if f, _ := m.Crowded(); f != (Fault{"pool.Players", Crowded}) {
			t.Errorf("%s: the member has the fault %v", c.name, f)
		}
		furthest := 0.0
		for _, r := range rows {
			furthest = max(furthest, math.Hypot(r.(map[string]any)["x"].(float64), r.(map[string]any)["y"].(float64)))
		}
		nearer := 0
		for _, b := range p.Players {
			if math.Hypot(b.X, b.Y) < furthest-1 {
				nearer++
			}
		}
		if nearer > len(rows) {
			t.Errorf("%s: sees %d rows, and one with %d nearer ones", c.name, len(rows), nearer)
		}
	}
}

func TestSharedReturnsSomethingElse(t *testing.T) {
	s := NewShadow(planOf[place](t), nil)
	for want, view := range map[string]any{
		"Shared: it returned nil, not a *statesync.place":                                                      (*place)(nil),
		"Shared: it returned a *statesync.mouse after a *statesync.place: it must always return the same type": &mouse{},
	} {
		if err := s.Compare(view); err == nil || err.Error() != want {
			t.Errorf("got  %v\nwant %s", err, want)
		}
	}
	if s.Compare(nil) == nil || s.Whole() != nil {
		t.Error("nothing is shown as something")
	}
}
