package statesync

import (
	"errors"
	"fmt"
	"math"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"
)

// audience is a shadow with member 1, who has been there from the start.
type audience struct {
	t *testing.T
	*Shadow
	state  any
	client Client
	member Member
}

func watch(t *testing.T, state any) *audience {
	a := &audience{t: t, Shadow: NewShadow(planOfValue(t, state), nil), state: state, member: Member{ID: 1}}
	compare(t, a.Shadow, state)
	take(t, &a.client, append(a.AppendAlone(nil, &a.member, Eye{Reach: 9}), a.Whole()...))
	return a
}

// look compares, and returns what the member has. A client that joins now must have the same.
func (a *audience) look(want ...Fault) map[string]any {
	a.t.Helper()
	compare(a.t, a.Shadow, a.state)
	if !slices.Equal(a.Faults(), want) {
		a.t.Errorf("faults %v, want %v", a.Faults(), want)
	}
	take(a.t, &a.client, append(a.AppendAlone(nil, &a.member, Eye{Reach: 9}), a.Changes()...))
	var late Client
	take(a.t, &late, append(a.AppendAlone(nil, &Member{ID: 1}, Eye{Reach: 9}), a.Whole()...))
	if got, had := late.AppendJSON(nil), a.client.AppendJSON(nil); string(got) != string(had) {
		a.t.Errorf("a joiner has %.200s, the others %.200s", got, had)
	}
	return a.client.Tree()
}

// TestOneBadValueCostsThatValue: the rest goes on, the fault names the field, and the value is back when it fits.
func TestOneBadValueCostsThatValue(t *testing.T) {
	type player struct {
		Name  string
		X     float64 `share:"1/4"`
		Gold  int
		Until time.Time
	}
	type seat struct {
		ID   int `share:"key"`
		Note *string
	}
	type Table struct {
		Round   int
		Pile    string
		Flags   []bool
		Grid    [][]byte
		Names   map[string]int
		Players map[int]*player
		Seats   []*seat
		Hand    Own[string]
		Bag     Own[*player]
		Cats    Near[string, *cat]
	}
	huge := strings.Repeat("x", MaxAll)
	fresh := func() Table {
		return Table{
			Pile: "p", Flags: []bool{true}, Grid: [][]byte{{1}}, Names: map[string]int{"a": 1, "\xff": 2},
			Players: map[int]*player{1: {Name: "ann", X: 0.3, Gold: 1}, 2: {Name: "bob", X: 1.3, Gold: 2}}, Seats: []*seat{{ID: 1}, {ID: 2}},
			Hand: Own[string]{1: "ace"}, Bag: Own[*player]{1: {Name: "bag", Gold: 3}}, Cats: Near[string, *cat]{"a": {}, "b": {}},
		}
	}
	const gone = "gone"
	for _, c := range []struct {
		fault Fault
		do    func(*Table)
		path  string // to the one value that differs for clients
		is    any
	}{
		{Fault{"Table.Pile", TooLarge}, func(s *Table) { s.Pile = huge }, "pile", nil},
		{Fault{"Table.Flags", TooManyRows}, func(s *Table) { s.Flags = make([]bool, maxRows+1) }, "flags", nil},
		{Fault{"Table.Grid", TooLarge}, func(s *Table) { s.Grid = slices.Repeat([][]byte{make([]byte, MaxAll/10)}, 11) }, "grid", nil},
		{Fault{"Table.Players.Name", TooLarge}, func(s *Table) { s.Players[2].Name = huge }, "players 2 name", nil},
		{Fault{"Table.Seats.Note", TooLarge}, func(s *Table) { s.Seats[1].Note = &huge }, "seats 1 note", nil},
		{Fault{"Table.Names", TooLarge}, func(s *Table) { s.Names[huge] = 1 }, "names", nil},
		{Fault{"Table.Hand", TooLarge}, func(s *Table) { s.Hand[1] = huge[:MaxOwn] }, "hand", nil},
		{Fault{"Table.Hand", TooLarge}, func(s *Table) { s.Hand[2] = huge[:MaxOwn] }, "hand", "ace"},
		{Fault{"Table.Bag.Name", TooLarge}, func(s *Table) { s.Bag[1].Name = huge[:MaxOwn] }, "bag name", nil},
		{Fault{"Table.Cats.Names", TooLarge}, func(s *Table) { s.Cats["b"].Names = make([]string, MaxAlone) }, "cats b names", nil},
		{Fault{"Table.Cats", TooLarge}, func(s *Table) { s.Cats[huge[:MaxAlone]] = &cat{} }, "pile", "p"},
		{Fault{"Table.Cats", NoPosition}, func(s *Table) { s.Cats["b"].Lives = 13 }, "cats b", gone},
		{Fault{"Table.Names", KeysCollide}, func(s *Table) { s.Names["\xfe"] = 3 }, "names \ufffd", gone},
		{Fault{"Table.Players.X", NotInSteps}, func(s *Table) { s.Players[2].X = math.Inf(1) }, "players 2 x", math.Inf(1)},
		{Fault{"Table.Players.Until", NotInSteps}, func(s *Table) { s.Players[2].Until = time.Unix(1<<60, 0) }, "players 2 until", 1e3 * (1 << 60)},
		{Fault{"Table.Players.Gold", BigInteger}, func(s *Table) { s.Players[2].Gold = 1<<53 + 1 }, "players 2 gold", "9007199254740993"},
		{Fault{"Table.Seats", DuplicateKey}, func(s *Table) { s.Seats[1].ID = 1 }, "seats 1 id", 1.0},
		{Fault{"Table.Seats", NilRow}, func(s *Table) { s.Seats[0] = nil }, "seats 0", nil},
	} {
		t.Run(c.fault.Field, func(t *testing.T) {
			state := fresh()
			a := watch(t, &state)
			for range 2 { // the second time the plan is adapted already
				want := a.look()
				set(want, strings.Fields(c.path), c.is)
				c.do(&state)
				for range 2 {
					state.Round++
					want["round"] = float64(state.Round)
					if got := a.look(c.fault); !reflect.DeepEqual(got, want) {
						t.Fatalf("got  %.300s\nwant %.300s", fmt.Sprint(got), fmt.Sprint(want))
					}
				}
				if a.look(c.fault); a.Changes() != nil {
					t.Errorf("%d bytes are sent at rest", len(a.Changes()))
				}
				state = fresh()
				if got, want := a.look(), watch(t, &state).look(); !reflect.DeepEqual(got, want) {
					t.Fatalf("afterwards %.300s\nwant %v", fmt.Sprint(got), want)
				}
			}
		})
	}
}

// set replaces a value in a tree. The value "gone" deletes it.
func set(tree any, path []string, value any) {
	switch x := tree.(type) {
	case []any:
		if i := path[0][0] - '0'; len(path) > 1 {
			set(x[i], path[1:], value)
		} else {
			x[i] = value
		}
	case map[string]any:
		if len(path) > 1 {
			set(x[path[0]], path[1:], value)
		} else if x[path[0]] = value; value == "gone" {
			delete(x, path[0])
		}
	}
}

// TestOmittedIsNoZero: who fills a struct is told which field has no value.
func TestOmittedIsNoZero(t *testing.T) {
	type Table struct {
		Round int
		Names map[int]string
		Hand  Own[string]
	}
	state := &Table{Round: 3, Names: map[int]string{1: "ann", 2: strings.Repeat("x", MaxAll)}}
	a := watch(t, state)
	var seen Table
	if err := a.client.Into(&seen, 1); err != nil || seen.Round != 3 || seen.Names[1] != "ann" {
		t.Errorf("%+v, %v", seen, err)
	}
	if err := a.client.Complete(&seen); !errors.Is(err, ErrOmitted) || !strings.HasPrefix(err.Error(), "Table.Names ") {
		t.Errorf("all fields: %v", err)
	}
	if err := a.client.Complete(&struct{ Round int }{}); err != nil {
		t.Errorf("other fields: %v", err)
	}

	s, c := NewShadow(planOf[Table](t), nil), Client{}
	take(t, &c, s.Blank())
	if got := string(c.AppendJSON(nil)); got != `{"round":null,"names":null,"hand":null}` || !errors.Is(c.Complete(&seen), ErrOmitted) {
		t.Errorf("before any state: %s, %v", got, c.Complete(&seen))
	}
	compare(t, s, &Table{Round: 1})
	take(t, &c, append(s.AppendAlone(nil, &Member{ID: 1}, Eye{}), s.Changes()...))
	if got := string(c.AppendJSON(nil)); got != `{"round":1,"names":{},"hand":null}` {
		t.Errorf("the first state: %s", got)
	}
}

// TestFaultsInAnOwnArePrivate: that a hand has two equal cards is its holder's secret.
func TestFaultsInAnOwnArePrivate(t *testing.T) {
	type card struct {
		Rank int `share:"key"`
	}
	type hand struct{ Cards []card }
	type Table struct {
		Hand  Own[[]card]
		Team  Own[*hand]
		Note  Own[string]
		Hands []card
	}
	pair := &hand{[]card{{1}, {1}}}
	a := watch(t, &Table{
		Hand: Own[[]card]{1: {{1}, {2}}, 2: pair.Cards}, Team: Own[*hand]{1: {}, 3: pair, 4: pair},
		Note: Own[string]{1: "", 5: strings.Repeat("x", MaxOwn)}, Hands: pair.Cards,
	})
	for i, f := range a.Faults() {
		if a.Private(f) != (i > 0) || len(a.Faults()) != 4 {
			t.Errorf("%s, one of %d: private %t", f.Field, len(a.Faults()), a.Private(f))
		}
	}
	for m := range uint64(7) {
		if want := m >= 2 && m <= 5; a.Affects(m) != want {
			t.Errorf("member %d is affected: %t", m, !want)
		}
	}
}

// longRows is more rows than two bytes can number.
const longRows = 1<<16 + 1

func TestLongList(t *testing.T) {
	type World struct {
		Tiles []int
		Fog   Own[[300][300]bool]
	}
	state := &World{Fog: Own[[300][300]bool]{1: {299: {299: true}}}}
	a := watch(t, state)
	if fog := a.look()["fog"].([]any); fog[299].([]any)[299] != true {
		t.Error("the fog is lost")
	}
	state.Fog, state.Tiles = nil, make([]int, 300*300)
	a.look()
	state.Tiles[89_999] = 7
	if tiles := a.look()["tiles"].([]any); tiles[89_999] != 7.0 || len(a.Changes()) > 10 {
		t.Errorf("the last tile is %v after %d bytes", tiles[89_999], len(a.Changes()))
	}
}

// TestAdaptedAllocatesNothing: ordinary games with Steam IDs and empty seats cost no more than others.
func TestAdaptedAllocatesNothing(t *testing.T) {
	type seat struct {
		ID   MemberID `share:"key"`
		Here Connected
	}
	state := &struct {
		Scores map[uint64]*int
		Seats  [4]*seat
		Plain  [4]seat
	}{Scores: map[uint64]*int{1: new(1), 1 << 60: new(2)}, Seats: [4]*seat{2: {ID: 3}}, Plain: [4]seat{1: {ID: 5}}}
	s := NewShadow(planOfValue(t, state), tenfold(1))
	compare(t, s, state)
	var c Client
	take(t, &c, s.Whole())
	const want = `{"scores":{"1":1,"1152921504606846976":2},"seats":[null,null,{"id":3,"here":true},null],` +
		`"plain":[{"id":0,"here":false},{"id":5,"here":true},{"id":0,"here":false},{"id":0,"here":false}]}`
	if got := string(c.AppendJSON(nil)); got != want || !slices.Equal(s.Faults(), []Fault{{"struct.Scores", BigKey}}) {
		t.Errorf("got %s, faults %v", got, s.Faults())
	}
	if n := testing.AllocsPerRun(20, func() { *state.Scores[1]++; compare(t, s, state) }); n != 0 {
		t.Errorf("%v allocations", n)
	}
}
