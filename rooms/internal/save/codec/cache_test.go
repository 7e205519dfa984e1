package codec

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"
)

// saveAlike checks that c encodes a state exactly as its Form does.
func saveAlike(t interface{ Fatalf(string, ...any) }, c *Cache, state any, from int) {
	want, wantMarks, wantErr := c.Append([]byte{1}, state)
	got, marks, err := c.save([]byte{1}, state, from)
	// Entries with the same encoding, such as the keys int(0) and int8(0), are in the order of the map's iteration.
	for tries := 0; tries < 10_000 && len(want) < 4<<10 && wantErr == nil && !marks.Equal(wantMarks); tries++ {
		_, wantMarks, wantErr = c.Append(nil, state)
	}
	if (err == nil) != (wantErr == nil) || !bytes.Equal(got, want) || !marks.Equal(wantMarks) {
		t.Fatalf("%T: got %.200x, %v, %v; want %.200x, %v, %v", state, got, marks, err, want, wantMarks, wantErr)
	}
}

// changeOne draws a new value for some part of v, in place.
func changeOne(t *rapid.T, v reflect.Value) {
	pick := func(n int) int { return rapid.IntRange(0, n-1).Draw(t, "pick") }
	switch k := v.Kind(); {
	case pick(12) == 11:
	case k == reflect.Struct && nodeOf(v.Type()).class == record && v.NumField() > 0:
		if i := pick(v.NumField()); v.Type().Field(i).IsExported() {
			changeOne(t, v.Field(i))
			return
		}
	case (k == reflect.Slice || k == reflect.Array) && v.Len() > 0:
		changeOne(t, v.Index(pick(v.Len())))
		return
	case k == reflect.Pointer && !v.IsNil():
		changeOne(t, v.Elem())
		return
	case k == reflect.Map && v.Len() > 0 && nodeOf(v.Type()).shape() != nil:
		keys := v.MapKeys()
		slices.SortFunc(keys, func(a, b reflect.Value) int { return strings.Compare(fmt.Sprint(a), fmt.Sprint(b)) })
		key, x := keys[pick(len(keys))], reflect.New(v.Type().Elem()).Elem()
		x.Set(v.MapIndex(key))
		changeOne(t, x)
		v.SetMapIndex(key, x)
		return
	}
	fill(t, v, 4)
}

func TestCachingAnyTypeChangesNothing(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		state := reflect.New(drawState(t))
		c := &Cache{Form: FormOf(state.Interface())}
		fill(t, state.Elem(), 6)
		for range 8 {
			saveAlike(t, c, state.Interface(), 0)
			changeOne(t, state.Elem().Field(1))
		}
	})
}

type crate struct {
	N     int `json:",omitempty"`
	Label string
	When  time.Time
	Items []int
	Props map[string]int
	Next  *crate
	Parts map[string]*crate
}

type depot struct {
	ByID    map[int]*crate
	ByName  map[string]crate
	Row     []crate
	Queue   []*crate
	Floors  map[uint8][]*crate
	Current *crate
}

func (d *depot) change(r *rand.Rand, keys int) {
	id, gone := r.IntN(keys)-keys/2, r.IntN(4) == 0
	touch := func(c *crate) *crate {
		switch n := r.IntN(40); {
		case c == nil:
			return &crate{N: n}
		case n == 0:
			c.Props = map[string]int{"a": n}
		case n == 1:
			c.Next = d.ByID[id] // may be a cycle
		case n < 6:
			c.Props, c.Next, c.Parts = nil, nil, nil
		case n < 9 && c.Props != nil:
			c.Props[fmt.Sprint(r.IntN(20))]++
		case n == 20:
			part := &crate{When: time.Unix(int64(id), 0).In(time.FixedZone("ship", 3600))}
			c.Parts = map[string]*crate{"a": part, "b": {}, "c": part}
		case n < 26 && c.Parts != nil:
			c.Parts["b"].N++
			d.Current = c.Parts["b"]
		case n < 12 && len(c.Items) > 0:
			c.Items[0]++
		case n < 20:
			c.Items = append(c.Items, n)
		default:
			c.N, c.Label = r.IntN(3)*r.IntN(1e6), strings.Repeat("x", r.IntN(5))
		}
		return c
	}
	name, floor := fmt.Sprint(id), uint8(r.IntN(3))
	switch op := r.IntN(8); {
	case op < 2 && gone:
		delete(d.ByID, id)
		delete(d.ByName, name)
	case op < 2:
		c := d.ByName[name]
		d.ByID[id], d.ByName[name] = touch(d.ByID[id]), *touch(&c)
	case op == 2 && gone:
		d.Row = d.Row[:max(0, len(d.Row)-r.IntN(3))]
	case op == 2:
		d.Row = append(d.Row, crate{})
		touch(&d.Row[r.IntN(len(d.Row))])
	case op == 3 && gone:
		d.Queue = append(d.Queue, d.ByID[id]) // nil, or another pointer to it
	case op == 3:
		d.Queue = append(d.Queue, touch(nil))
	case op == 4:
		d.Floors[floor] = append(d.Floors[floor], touch(nil))
		if gone {
			d.Floors[floor][0] = d.ByID[id]
		}
	case op == 5 && gone && len(d.Row) > 0:
		d.Current = &d.Row[0]
	case op == 5:
		d.Current = d.ByID[id]
	}
}

// TestCachingLargeTablesChangesNothing has enough rows to split and empty blocks, with pointers that share targets.
func TestCachingLargeTablesChangesNothing(t *testing.T) {
	seed := rand.Uint64()
	t.Log("seed", seed)
	r := rand.New(rand.NewPCG(seed, 0))
	d := &depot{ByID: map[int]*crate{}, ByName: map[string]crate{}, Floors: map[uint8][]*crate{}}
	c := &Cache{Form: FormOf(d)}
	for step := range 70 {
		for range min(10+10*step, 150) {
			d.change(r, 1500)
		}
		for id, x := range d.ByID {
			if step > 50 && id >= 0 && id < (step-50)*40 {
				delete(d.ByID, id)
			}
			if x.Next == x && step%8 != 0 {
				x.Next = nil
			}
		}
		if step == 60 {
			d.Floors[9] = d.Queue
		}
		saveAlike(t, c, d, 16)
	}
}

func TestOneChangeEncodesOneRow(t *testing.T) {
	d := &depot{ByID: map[int]*crate{}, ByName: map[string]crate{}, Row: make([]crate, manyRows)}
	for i := range manyRows {
		d.ByID[i], d.ByName[fmt.Sprint(i)] = &crate{Items: []int{i}, Parts: map[string]*crate{"a": {}}}, crate{Props: map[string]int{"a": i}}
	}
	c := &Cache{Form: FormOf(d)}
	encoded := func() int {
		t.Helper()
		if _, _, err := c.Save(nil, d); err != nil {
			t.Fatal(err)
		}
		n := c.large.encoded
		c.large.encoded = 0
		return n
	}
	encoded()
	d.ByID[7].Parts["a"].N++
	d.ByName["new"], d.Row[9].Label, d.Current = crate{}, "x", d.ByID[8]
	if n := encoded(); n != 3 || len(c.large.tables) != 3 {
		t.Errorf("encoded %d rows of %d tables, want one of each of 3", n, len(c.large.tables))
	}

	d.ByName = nil
	for i := range d.Row {
		d.Row[i].N++
	}
	if encoded(); len(c.large.tables) != 1 {
		t.Errorf("%d tables, want none for a map that is gone or a list in which all rows change", len(c.large.tables))
	}

	d.ByID[3].When = time.Date(10_000, 1, 1, 0, 0, 0, 0, time.UTC)
	for range 2 {
		if _, _, err := c.Save(nil, d); err == nil || !strings.HasPrefix(err.Error(), "State.ByID[3].When: ") {
			t.Errorf("got %v, want the path of the time", err)
		}
	}
}

// countdown saves something that is not in its memory.
type countdown struct{ Unused int }

var countdownNow byte

func (countdown) MarshalBinary() ([]byte, error) { return []byte{countdownNow}, nil }
func (*countdown) UnmarshalBinary([]byte) error  { return nil }

func TestMarshalersAreCalledEachTime(t *testing.T) {
	state := &struct{ Rows []countdown }{make([]countdown, 3)}
	c := &Cache{Form: FormOf(state)}
	for range 3 {
		countdownNow++
		saveAlike(t, c, state, 0)
	}
}
