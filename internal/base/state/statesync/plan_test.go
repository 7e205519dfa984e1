package statesync

import (
	"image/color"
	"reflect"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
)

type (
	loop   struct{ Next *loop }
	tree   map[string]tree
	nest   []*nest
	sealed struct{ _ int }
	place  struct{ X, Y float64 }
	spot2  struct{ place }
)

func (place) At() (x, y float64) { return 0, 0 }

// TestWrongUse holds what authors read where a type can't be shown: the field, and the way out.
func TestWrongUse(t *testing.T) {
	type seat struct{ Owner any }
	type smooth struct {
		X float64 `share:"smooth"`
	}
	for want, view := range map[string]any{
		`Shared: it returns int: want a pointer to a struct, such as &state.Table`:                                         0,
		`Shared: it returns statesync.place: want a pointer to a struct, such as &state.Table`:                             place{},
		`Shared: Table.Seats.Owner is an interface, which cannot be shared: use a concrete type, or tag it share:"-"`:      &struct{ Seats map[int]*seat }{},
		`Shared: Table.Do is a function, which cannot be shared: tag it share:"-"`:                                         &struct{ Do func() }{},
		`Shared: Table.C is a channel, which cannot be shared: tag it share:"-"`:                                           &struct{ C chan int }{},
		`Shared: Table.Z is a complex128, which cannot be shared: tag it share:"-"`:                                        &struct{ Z complex128 }{},
		`Shared: Table.P is a pointer to a pointer: use a single pointer, or tag it share:"-"`:                             &struct{ P **int }{},
		`Shared: Table.Loop.Next contains itself, as statesync.loop: refer to other values by key, or tag it share:"-"`:    &struct{ Loop loop }{},
		`Shared: Table.Tree contains itself, as statesync.tree: refer to other values by key, or tag it share:"-"`:         &struct{ Tree tree }{},
		`Shared: Table.Nest contains itself, as statesync.nest: refer to other values by key, or tag it share:"-"`:         &struct{ Nest Own[nest] }{},
		`Shared: Table.Deep is nested more than 49 levels deep: flatten it, or tag it share:"-"`:                           deep(60),
		`Shared: Table.Big has 1048577 rows, and the limit is 1048576: make it smaller, or tag it share:"-"`:               &struct{ Big *[maxRows + 1]bool }{},
		`Shared: Table.M has keys of type rooms.Applied, which the room fills in: choose another type`:                     &struct{ M map[Applied]int }{},
		`Shared: Table.Seed is tagged bytes, which is for lists of a type that is defined from uint8: drop bytes`:          tagged(`share:"bytes"`),
		`Shared: Table.Seed is tagged textkeys, which is for maps with integer keys: drop textkeys`:                        tagged(`share:"textkeys"`),
		`Shared: Table.Seed is tagged sparse or compact, which are for lists of pointers to rows with a key: drop the tag`: tagged(`share:"sparse"`),
		`Shared: Table.V cannot be smooth, because only numbers are interpolated: drop smooth`: &struct {
			V struct{ S string } `share:"smooth"`
		}{},
		`Shared: Table.V has a precision, which applies only to floats: drop 1/8`: &struct {
			V struct{ N int } `share:"1/8"`
		}{},
		`Shared: Table.Sealed is a statesync.sealed, which has no fields that can be shared: export its fields, or tag it share:"-"`:    &struct{ Sealed sealed }{},
		`Shared: Table.M has keys of type float64: shared maps need string or integer keys; use one of those, or tag it share:"-"`:      &struct{ M map[float64]int }{},
		`Shared: Table.Team.Hand is a nested rooms.Own: make it a top-level field of Table`:                                             &struct{ Team struct{ Hand Own[int] } }{},
		`Shared: Table.Crabs is a nested rooms.Near: make it a top-level field of Table`:                                                &struct{ Crabs []Near[int, place] }{},
		`Shared: Table.Rows.X is smooth, but the rows of Table.Rows have no key: tag one of their fields share:"key", or make it a map`: &struct{ Rows []smooth }{},
		`Shared: Table.X has the tag share:"1/32,smoth", with the unknown option "smoth": the options are 1/N, smooth, key, text, textkeys, bytes, sparse, compact, marked, every=INTERVAL, all, own, near, applied and connected, or a single -`: &struct {
			X float64 `share:"1/32,smoth"`
		}{},
		`Shared: Table.X has the precision "1/0": write 1/N, with N from 1 to 1073741824`: &struct {
			X float64 `share:"1/0"`
		}{},
		`Shared: Table.N has a precision, which applies only to floats: drop 1/32`: &struct {
			N int `share:"1/32"`
		}{},
		`Shared: Table.S is tagged text, which applies only to integers: drop text`: &struct {
			S float64 `share:"text"`
		}{},
		`Shared: Table.S cannot be smooth, because only numbers and vectors are interpolated: drop smooth`: &struct {
			S string `share:"smooth"`
		}{},
		`Shared: Table.Rows.K cannot be a key: keys must be strings or integers`: &struct {
			Rows []struct {
				K float64 `share:"key"`
			}
		}{},
		`Shared: Table.Rows.A and Table.Rows.B are both tagged share:"key": a row has only one key`: &struct {
			Rows []struct {
				A int `share:"key"`
				B int `share:"key"`
			}
		}{},
		`Shared: Table.Step is a rooms.Applied, but is not in a member's row: put it in the rows of a map keyed by rooms.MemberID`:       &struct{ Step Applied }{},
		`Shared: Table.Here is a rooms.Connected, but is not in a member's row: put it in the rows of a map keyed by rooms.MemberID`:     &struct{ Here Connected }{},
		`Shared: Table.Crabs.Step is a rooms.Applied, but is not in a member's row: put it in the rows of a map keyed by rooms.MemberID`: &struct{ Crabs Near[int, *body] }{},
		`Shared: Table.Step is tagged text, which applies only to integers: drop text`: &struct {
			Step Applied `share:"text"`
		}{},
		"Shared: Table.Seed has the malformed tag `share:-`: write it as in `json:\"id\" share:\"key\"`":                   tagged(`share:-`),
		"Shared: Table.Seed has the malformed tag `json:\"seed\",share:\"-\"`: write it as in `json:\"id\" share:\"key\"`": tagged(`json:"seed",share:"-"`),
		`Shared: Table.place.X and Table.X are both "x" in JavaScript: rename one, or tag it share:"-"`: &struct {
			place
			X int
		}{},
		`Shared: Table.ID and Table.Id are both "id" in JavaScript: rename one, or tag it share:"-"`: &struct{ ID, Id int }{},
		`Shared: Table.secret has the tag share:"text", but only exported fields are shared: export it, or drop the tag`: &struct {
			secret int `share:"text"`
		}{},
	} {
		_, err := NewPlan(reflect.TypeOf(view), true)
		if err == nil {
			t.Errorf("no error, want %s", want)
		} else if got := strings.ReplaceAll(err.Error(), "struct.", "Table."); strings.ReplaceAll(got, "of struct", "of Table") != want {
			t.Errorf("got  %s\nwant %s", got, want)
		}
	}
	type Pool struct{ Crabs Near[int, place] }
	_, err := NewPlan(reflect.TypeFor[*Pool](), false)
	if want := "Shared: Pool.Crabs is a rooms.Near, but the handler defines no area of interest: add the method Eye(rooms.Member) (x, y, reach float64)"; err == nil || err.Error() != want {
		t.Errorf("got  %v\nwant %s", err, want)
	}
}

// tagged returns a struct with a tag that "go vet" would refuse here.
func tagged(tag reflect.StructTag) any {
	return reflect.New(reflect.StructOf([]reflect.StructField{{Name: "Seed", Type: reflect.TypeFor[int](), Tag: tag}})).Interface()
}

func deep(levels int) any {
	t := reflect.TypeFor[int]()
	for range levels {
		t = reflect.SliceOf(t)
	}
	return reflect.New(reflect.StructOf([]reflect.StructField{{Name: "Deep", Type: t}})).Interface()
}

// TestWarnings: games start with these embedded fields, as they always have, and their authors are told.
func TestWarnings(t *testing.T) {
	type Entity struct {
		ID int `share:"key"`
	}
	type Table struct {
		strings.Builder
		sync.Mutex
		*spot2 `share:"-"`
		Rows   []struct{ *Entity }
	}
	want := []string{
		`Table.Builder is a strings.Builder, which has no exported fields and is not shared: share its value in a plain field, or tag it share:"-"`,
		`Table.Rows.Entity.ID is not the key of Table.Rows, because it is behind a pointer: embed its struct by value`,
	}
	if got := planOf[Table](t).Warnings(); !slices.Equal(got, want) {
		t.Errorf("got  %q\nwant %q", got, want)
	}
}

// TestTagsReachInside: those of a vector hold for its numbers, and text for a map's keys if its values are no integers.
func TestTagsReachInside(t *testing.T) {
	type vec struct {
		X float64
		Y float32 `share:"1/2"`
	}
	type short struct {
		vec   `share:"1/4,smooth"`
		Pos   vec           `share:"1/4,smooth"`
		Users map[int64]vec `share:"text"`
	}
	type spelled struct {
		X float64 `share:"1/4,smooth"`
		Y float32 `share:"1/2,smooth"`
	}
	type long struct {
		spelled
		Pos   spelled
		Users map[string]vec
	}
	if got, want := planOf[short](t).all.describe(nil), planOf[long](t).all.describe(nil); string(got) != string(want) {
		t.Errorf("got  %x\nwant %x", got, want)
	}
}

// TestWhatIsShown: embedded structs lend their fields, and types of other packages work.
func TestWhatIsShown(t *testing.T) {
	type state struct {
		spot2
		Color  color.RGBA
		Since  time.Time
		Hidden loop `share:"-"`
	}
	p := planOf[state](t)
	s, c := NewShadow(p, nil), Client{}
	compare(t, s, &state{spot2: spot2{place{1, 2}}, Color: color.RGBA{R: 9}})
	take(t, &c, s.Whole())
	want := map[string]any{"x": 1.0, "y": 2.0, "since": 0.0, "color": map[string]any{"r": 9.0, "g": 0.0, "b": 0.0, "a": 0.0}}
	if got := c.Tree(); !reflect.DeepEqual(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

// tenfold is a room of which each member has sent so many times its id, and those with an odd one are connected.
type tenfold uint64

func (n tenfold) Applied(m uint64) uint64 { return uint64(n) * m }
func (tenfold) Connected(m uint64) bool   { return m%2 == 1 }

// TestWhatTheRoomSaysOfMembers: it is that of the member whose row it lies in, whatever the game wrote there.
func TestWhatTheRoomSaysOfMembers(t *testing.T) {
	type step struct {
		Step Applied
		Here Connected
	}
	type seat struct {
		ID   MemberID `share:"key"`
		Bag  map[int]step
		Near map[MemberID]*Applied
		Step Applied
		Here Connected
	}
	state := &struct {
		Seats []seat
		Me    Own[step]
		Us    Own[*step]
	}{
		Seats: []seat{{ID: 3, Bag: map[int]step{1: {Step: 99, Here: false}}, Near: map[MemberID]*Applied{4: new(Applied)}}},
		Me:    Own[step]{1: {}, 2: {}}, Us: Own[*step]{2: {}},
	}
	s, c, m := NewShadow(planOfValue(t, state), tenfold(10)), Client{}, Member{ID: 2}
	compare(t, s, state)
	take(t, &c, append(s.AppendAlone(nil, &m, Eye{}), s.Whole()...))
	own := map[string]any{"step": 20.0, "here": false}
	want := map[string]any{"me": own, "us": own, "seats": []any{map[string]any{
		"id": 3.0, "bag": map[string]any{"1": map[string]any{"step": 30.0, "here": true}}, "near": map[string]any{"4": 40.0}, "step": 30.0, "here": true,
	}}}
	if got := c.Tree(); !reflect.DeepEqual(got, want) {
		t.Errorf("got  %v\nwant %v", got, want)
	}
}

func TestRenamedFieldsKeepTheirNames(t *testing.T) {
	type before struct{ Gold, PlayerID, MaxHP, Level int }
	//nolint:staticcheck // renamed is Limpet's option
	type after struct {
		Coins int `json:"Gold,renamed"`
		Owner int `json:"playerId,omitempty,renamed"`
		Life  int `json:"hp,renamed=MaxHP"`
		Level int `json:"lvl"`
	}
	if got, want := planOf[after](t).all.describe(nil), planOf[before](t).all.describe(nil); string(got) != string(want) {
		t.Errorf("got  %q\nwant %q", got, want)
	}
}

func TestOnlyBytesAreBytes(t *testing.T) {
	type card uint8
	type state struct {
		Hand  []card
		Tiles [][2]card `share:"bytes"`
		Blob  []uint8
	}
	sent := &state{[]card{1, 200}, [][2]card{{3, 4}}, []byte{5}}
	s, c := NewShadow(planOf[state](t), nil), Client{}
	compare(t, s, sent)
	take(t, &c, s.Whole())
	want := map[string]any{"hand": []any{1.0, 200.0}, "tiles": []any{[]byte{3, 4}}, "blob": []byte{5}}
	if got := c.Tree(); !reflect.DeepEqual(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
	var untagged struct{ Tiles [][2]card }
	if err := c.Into(&untagged, 1); err != nil || !reflect.DeepEqual(untagged.Tiles, sent.Tiles) {
		t.Errorf("got %v, %v", untagged, err)
	}
}
