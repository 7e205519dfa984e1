package codec

import (
	"bytes"
	"encoding/binary"
	"errors"
	"math"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/fxamacker/cbor/v2"
)

type node2 struct {
	Next *node2
	Any  any
	Kids map[string]*node2
	List []node2
}

// halfSaved is what an embedded time makes of a struct: its method saves the time alone.
type halfSaved struct {
	time.Time
	Note string
}

// oneWay encodes itself to what it does not decode.
type oneWay struct{ N int }

func (o oneWay) MarshalCBOR() ([]byte, error) { return []byte{1}, nil }
func (o *oneWay) UnmarshalCBOR([]byte) error  { return errors.New("no") }

type key struct {
	A int
	b int
}

func TestWhatCantComeBackIsNamed(t *testing.T) {
	ring := &node2{}
	ring.Next = &node2{Next: ring}
	inMap := &node2{Kids: map[string]*node2{}}
	inMap.Kids["x"] = inMap
	inList := []any{nil}
	inList[0] = inList
	deep := any(nil)
	for range maxNested + 1 {
		deep = []any{deep}
	}
	type local struct{ N int }
	for name, tc := range map[string]struct {
		state any
		want  string
	}{
		"ring":                {&struct{ A *node2 }{ring}, "Next: refers to a value that contains it"},
		"map within itself":   {&struct{ A *node2 }{inMap}, `Kids["x"]: refers to a value that contains it`},
		"slice within itself": {&struct{ A any }{inList}, "[0]: refers to a value that contains it"},
		"depth":               {&struct{ A any }{deep}, "nested more than 60000 deep"},
		"year":                {&struct{ At []time.Time }{[]time.Time{{}, time.Unix(1<<40, 0)}}, "State.At[1]: a time in year 36812 cannot be saved"},
		"unknown type":        {&struct{ A map[string]any }{map[string]any{"x": local{1}}}, `State.A["x"]: unsupported type codec.local in an interface`},
		"function":            {&struct{ A any }{func() {}}, "State.A: unsupported type func() in an interface"},
		"keys":                {&struct{ A map[key]int }{map[key]int{{1, 2}: 1, {1, 3}: 2}}, "State.A: two map keys have the same encoding"},
		"embedded method":     {&struct{ A halfSaved }{halfSaved{time.Unix(1, 0), "x"}}, "State.A: field Note is lost"},
		"own method":          {&struct{ A oneWay }{oneWay{1}}, "State.A: a codec.oneWay cannot unmarshal the output of its own marshaler: no"},
	} {
		form := FormOf(reflect.New(reflect.TypeOf(tc.state).Elem()).Interface())
		if b, _, err := form.Append(nil, tc.state); err == nil || !strings.Contains(err.Error(), tc.want) {
			t.Errorf("%s: %.80x, %.200v, want %q", name, b, err, tc.want)
		}
	}
}

func TestLongListsComeBack(t *testing.T) {
	type list struct {
		Next *list
		N    int
	}
	type state struct{ First *list }
	s, again := &state{}, &state{}
	for i := range 5000 {
		s.First = &list{s.First, i}
	}
	form := FormOf(s)
	b, marks, err := form.Append(nil, s)
	if err == nil {
		err = form.Read(b, &marks, again)
	}
	if err != nil {
		t.Fatal(err)
	}
	n := 0
	for l := again.First; l != nil; l = l.Next {
		n++
	}
	if n != 5000 {
		t.Errorf("%d of 5000 came back", n)
	}
}

// aPlayer decodes itself as many do, with the library's defaults.
type aPlayer struct{ Name string }

func (p aPlayer) MarshalCBOR() ([]byte, error) {
	return cbor.Marshal(map[string]string{"name": p.Name})
}

func (p *aPlayer) UnmarshalCBOR(b []byte) error {
	var m map[string]string
	err := cbor.Unmarshal(b, &m)
	p.Name = m["name"]
	return err
}

func TestCutTextInTypesThatEncodeThemselves(t *testing.T) {
	type state struct{ Players []aPlayer }
	s := &state{[]aPlayer{{"Zo\xc3"}, {"Zo\u00eb"}}}
	form := FormOf(s)
	ours, marks, err := form.Append(nil, s)
	if err != nil {
		t.Fatal(err)
	}
	older, err := Encoding.Marshal(s)
	if err != nil {
		t.Fatal(err)
	}
	for from, b := range map[string][]byte{"this build": ours, "an older build": older} {
		var again state
		if err := form.Read(b, &marks, &again); err != nil || again.Players[0].Name != "Zo\uFFFD" || again.Players[1] != s.Players[1] {
			t.Errorf("from %s: %+v, %v", from, again, err)
		}
	}
}

func TestFieldsThatDifferInCase(t *testing.T) {
	type state struct {
		Name int `json:"name"`
		NAME int `json:",omitempty"`
		Left int
	}
	again := state{NAME: 7}
	b := must(Encoding.Marshal(map[string]int{"name": 1, "LEFT": 3}))
	if err := FormOf(&again).Read(b, nil, &again); err != nil || again != (state{1, 7, 3}) {
		t.Errorf("%+v, %v", again, err)
	}
	b = must(Encoding.Marshal(map[string]int{"name": 1, "NAME": 2, "Name": 3}))
	if err := FormOf(&again).Read(b, nil, &again); err != nil || again != (state{1, 2, 3}) {
		t.Errorf("%+v, %v", again, err)
	}
}

func TestFloatsAreTheLibrarys(t *testing.T) {
	var e encoder
	for i := range 1 << 16 {
		f := single(uint16(i))
		for _, f := range []float64{f, f * (1 + 1e-3), f * 1e5, float64(math.Float32frombits(uint32(i) << 13))} {
			e.b = e.b[:0]
			e.float(f)
			if want := must(Encoding.Marshal(f)); !bytes.Equal(e.b, want) {
				t.Fatalf("%v is %x, want %x", f, e.b, want)
			}
		}
		var read float64
		if err := Decoding.Unmarshal(binary.BigEndian.AppendUint16([]byte{isSimple | 25}, uint16(i)), &read); err != nil || read != f && f == f {
			t.Fatalf("%#x is %v, want %v: %v", i, f, read, err)
		}
	}
}

func TestTypesAreFoundByName(t *testing.T) {
	ns := nodeOf(reflect.TypeFor[struct {
		A map[string]pairOf[[]int]
		B *tree
	}]()).allNames()
	for _, v := range []any{
		0, "", []string{}, map[string]any{}, map[[2]int8][]*tree{}, [3][]time.Time{}, pairOf[[]int]{}, map[pairOf[[]int]]bool{}, new(*int),
	} {
		typ := reflect.TypeOf(v)
		if name := ns.nameOf(typ); ns.find(name) != typ {
			t.Errorf("%s has the name %q, which is of %v", typ, name, ns.find(name))
		}
	}
	for _, name := range []string{"", "nothing", "[", "[x]int", "[-1]int", "[9999999]int", "map[", "map[]", "map[int", "map[[]int]int", "*", "main.gone"} {
		if typ := ns.find(name); typ != nil {
			t.Errorf("%q is the name of %v", name, typ)
		}
	}
}

type pairOf[T any] struct{ A, B *T }

// TestPointersToTheSame come back as such, and others as others.
func TestPointersToTheSame(t *testing.T) {
	type player struct{ Score int }
	type state struct {
		Players map[string]*player
		Turn    *player
		Teams   [][]*player
		Any     any
		Best    **player
		A, B    *player
	}
	ann, bob := &player{1}, &player{1}
	s := &state{Players: map[string]*player{"ann": ann, "bob": bob, "cyd": {3}}, Turn: bob, Teams: [][]*player{{ann, bob}, {ann}}, Any: ann, Best: &ann, A: ann, B: bob}
	one := &player{9}
	made := &state{A: one, B: one, Turn: one}
	form := FormOf(made)
	var first []byte
	for range 20 { // maps have another order each time
		b, marks, err := form.Append(nil, s)
		if err != nil {
			t.Fatal(err)
		}
		b = append(b, must(Encoding.Marshal(marks))...)
		if first == nil {
			first = b
		}
		if !bytes.Equal(b, first) {
			t.Fatalf("the same state is %x and %x", first, b)
		}
	}
	b, marks, _ := form.Append(nil, s)
	if err := form.Read(b, &marks, made); err != nil {
		t.Fatal(err)
	}
	a, o := made.Players["ann"], made.Players["bob"]
	if a == o || made.Turn != o || made.Teams[0][0] != a || made.Teams[0][1] != o || made.Teams[1][0] != a ||
		made.Any != any(a) || *made.Best != a || made.A != a || made.B != o || made.Players["cyd"].Score != 3 {
		t.Errorf("%+v", made)
	}
	s = &state{A: &player{1}, B: &player{2}}
	made = &state{A: one, B: one}
	b, marks, _ = form.Append(nil, s)
	if err := form.Read(b, &marks, made); err != nil || made.A == made.B || made.A.Score != 1 || made.B.Score != 2 || len(marks.Where) != 0 {
		t.Errorf("%+v %+v, %v, %v", made.A, made.B, marks, err)
	}
}

func TestNegativeZeroIsNotOmitted(t *testing.T) {
	type row struct {
		F float64    `json:",omitempty"`
		C complex128 `json:",omitempty"`
	}
	zero := math.Copysign(0, -1)
	in, out := []row{{zero, complex(0, zero)}}, []row{}
	b, marks, err := FormOf(&in).Append(nil, &in)
	if err == nil {
		err = FormOf(&out).Read(b, &marks, &out)
	}
	if err != nil || !math.Signbit(out[0].F) || !math.Signbit(imag(out[0].C)) {
		t.Errorf("got %v, %v, want %v", out, err, in)
	}
}
