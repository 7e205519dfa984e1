package statesync

import (
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"
	"unsafe"
)

// farm has marked fields of every kind.
type farm struct {
	Tiles   map[int16]tile       `share:"marked"`
	Names   map[string]*tile     `share:"marked"`
	List    []tile               `share:"marked"`
	Plots   []*plot              `share:"marked"`
	Animals Near[uint64, *beast] `share:"marked"`
	Barns   map[int]*barn
	Mine    Own[barn]
}

type tile struct {
	Wet   float64 `share:"1/4"`
	Sign  string
	Seeds []int
	Props map[string]int
}

type beast struct {
	Age int
	pos *[2]float64 // which clients do not see
}

func (b *beast) At() (x, y float64) { return b.pos[0], b.pos[1] }

type barn struct {
	Stock []int `share:"marked"`
}

// farmer changes a farm at random, and marks what it changes unless it is careless.
type farmer struct {
	farm
	*rand.Rand
	shadow   *Shadow
	careless bool
	ids      int
}

func (f *farmer) mark(rows any, key any) {
	switch at := reflect.ValueOf(rows).UnsafePointer(); {
	case f.careless && f.IntN(30) == 0:
	case key == nil:
		f.shadow.MarkAll(at)
	case reflect.TypeOf(key).Kind() == reflect.String:
		f.shadow.Mark(at, 0, key.(string))
	default:
		f.shadow.Mark(at, reflect.ValueOf(key).Convert(reflect.TypeFor[uint64]()).Uint(), "")
	}
}

func (f *farmer) tend(t *tile) {
	switch f.IntN(6) {
	case 0:
		t.Sign = fmt.Sprint(f.IntN(3))
	case 1:
		t.Seeds = append(t.Seeds[:f.IntN(len(t.Seeds)+1)], f.IntN(9))
	case 2:
		if t.Props == nil {
			t.Props = map[string]int{}
		}
		t.Props[fmt.Sprint(f.IntN(2))]++
	default:
		t.Wet += f.Float64() - 0.5
	}
}

// changeSlice changes, adds, removes or moves elements.
func changeSlice[T any](f *farmer, rows *[]T, fresh func() T, change func(*T)) {
	s := *rows
	switch op, i := f.IntN(12), f.IntN(max(1, len(s))); {
	case op < 4 || len(s) == 0:
		*rows = append(s, fresh())
		f.mark(*rows, len(s))
	case op == 4:
		s[i], *rows = s[len(s)-1], s[:len(s)-1]
		f.mark(*rows, i)
	case op == 5:
		*rows = slices.Delete(s, i, i+1)
		f.mark(*rows, nil)
	case op == 6:
		s[0], s[i] = s[i], s[0]
		f.mark(s, 0)
		f.mark(s, i)
	case op == 7:
		*rows = slices.Clone(s)
	default:
		change(&s[i])
		f.mark(s, i)
	}
}

func (f *farmer) stock(b *barn) {
	changeSlice(f, &b.Stock, func() int { return f.IntN(9) }, func(n *int) { *n++ })
}

func (f *farmer) change() {
	gone := f.IntN(5) == 0
	switch f.IntN(8) {
	case 0:
		k := int16(f.IntN(20) - 10)
		t := f.Tiles[k]
		f.tend(&t)
		if f.Tiles[k] = t; gone {
			delete(f.Tiles, k)
		}
		f.mark(f.Tiles, k)
	case 1:
		k := fmt.Sprint(f.IntN(20))
		if f.Names[k] == nil {
			f.Names[k] = new(tile)
		}
		if f.tend(f.Names[k]); gone && f.IntN(2) == 0 {
			f.Names[k] = nil
		} else if gone {
			delete(f.Names, k)
		}
		f.mark(f.Names, k)
	case 2:
		changeSlice(f, &f.List, func() tile { return tile{} }, f.tend)
	case 3:
		changeSlice(f, &f.Plots, func() *plot { f.ids++; return &plot{ID: f.ids} }, func(p **plot) { (*p).Seeds = append((*p).Seeds, 1) })
	case 4:
		k := f.IntN(3)
		if f.Barns[k] == nil {
			f.Barns[k] = new(barn)
		}
		if f.stock(f.Barns[k]); gone && f.IntN(4) == 0 {
			f.Barns[k], f.Barns[2-k] = f.Barns[2-k], f.Barns[k]
		}
	case 5:
		k := MemberID(1 + f.IntN(2))
		b := f.Mine[k]
		f.stock(&b)
		f.Mine[k] = b
	default:
		k := uint64(f.IntN(60))
		if f.Animals[k] == nil {
			f.Animals[k] = &beast{pos: new([2]float64)}
		}
		if b := f.Animals[k]; gone {
			delete(f.Animals, k)
		} else if b.Age += f.IntN(2); f.IntN(3) > 0 {
			*b.pos = [2]float64{f.Float64() * 100, []float64{0, 20, 50, 90, math.NaN()}[f.IntN(5)]}
		}
		f.mark(f.Animals, k)
	}
}

// TestMarkingChangesNothing compares with a shadow that reads all rows. With all marks, clients have the same states.
// With some missing, they have the same state after each audit.
func TestMarkingChangesNothing(t *testing.T) {
	p, seed := planOf[farm](t), rand.Uint64()
	for run := range uint64(8) {
		marked, full := NewShadow(p, nil), NewShadow(p, nil)
		full.reader.thresholds = thresholds{math.MaxInt, math.MaxInt, math.MaxInt, math.MaxInt}
		full.marks.distrusted = []string{"farm.Tiles", "farm.Names", "farm.List", "farm.Plots", "farm.Animals", "farm.Barns.Stock", "farm.Mine.Stock"}
		if run%4 < 2 {
			marked.reader.thresholds = thresholds{}
		}
		f := &farmer{Rand: rand.New(rand.NewPCG(seed, run)), shadow: marked, careless: run%2 == 1}
		f.farm = farm{Tiles: map[int16]tile{}, Names: map[string]*tile{}, Animals: Near[uint64, *beast]{}, Barns: map[int]*barn{}, Mine: Own[barn]{}}
		for range 300 {
			f.change()
		}
		got, want := []*viewer{{Member: Member{ID: 1}}, {Member: Member{ID: 2}}}, []*viewer{{Member: Member{ID: 1}}, {Member: Member{ID: 2}}}
		for step := range 100 {
			for range f.IntN(8) {
				f.change()
			}
			audit := f.IntN(10) == 0
			if audit {
				marked.Audit()
			}
			compare(t, marked, &f.farm)
			compare(t, full, &f.farm)
			if err := errors.Join(marked.MissingMarks()...); err != nil && !f.careless || audit && marked.Unaudited() {
				t.Fatalf("seed %d, run %d, step %d: %v; unaudited: %v", seed, run, step, err, marked.Unaudited())
			}
			for i := range got {
				if f.IntN(20) == 0 || audit && f.careless { // what is visible also depends on what was before
					got[i].Forget()
					want[i].Forget()
				}
				eye := Eye{f.Float64() * 100, 30, 40}
				got[i].update(t, marked, eye)
				want[i].update(t, full, eye)
				if f.careless && !audit {
					continue
				}
				if a, b := got[i].Tree(), want[i].Tree(); !reflect.DeepEqual(a, b) {
					t.Fatalf("seed %d, run %d, step %d: the client has\n%v, want\n%v", seed, run, step, a, b)
				}
			}
		}
		if !f.careless && slices.ContainsFunc(append(marked.all.kids[:4:4], marked.sights[0].t), func(t *table) bool { return rowsRead(t) < 0 }) {
			t.Errorf("seed %d, run %d: a marked field is read in full", seed, run)
		}
	}
}

func TestMissingMarksAreNamed(t *testing.T) {
	for want, change := range map[string]func(*farm){
		"farm.Tiles[-3] changed without a mark: call rooms.Changed ":  func(f *farm) { f.Tiles[-3] = tile{Sign: "x"} },
		`farm.Names["a"] changed without a mark: call rooms.Changed `: func(f *farm) { f.Names["a"].Props["x"]++ },
		"farm.List[1] changed without a mark: call rooms.ChangedAt ":  func(f *farm) { f.List[1].Wet = 1 },
		"farm.Plots[0] changed":   func(f *farm) { slices.Reverse(f.Plots) },
		"farm.Animals[7] changed": func(f *farm) { f.Animals[7].pos[0] = 1 },
	} {
		f := &farm{
			Tiles: map[int16]tile{-3: {}}, Names: map[string]*tile{"a": {Props: map[string]int{}}}, List: make([]tile, 2),
			Plots: []*plot{{ID: 1}, {ID: 2}}, Animals: Near[uint64, *beast]{7: {pos: new([2]float64)}},
		}
		s := NewShadow(planOf[farm](t), nil)
		compare(t, s, f)
		change(f)
		if compare(t, s, f); s.Changes() != nil || !s.Unaudited() {
			t.Errorf("%s: rows without a mark were compared", want)
		}
		s.Audit()
		if compare(t, s, f); len(s.MissingMarks()) != 1 || !strings.HasPrefix(s.MissingMarks()[0].Error(), want) {
			t.Errorf("got %v, want %s", s.MissingMarks(), want)
		}
	}
}

func TestTooManyMarksStandForAll(t *testing.T) {
	f := &farm{List: make([]tile, 2)}
	s := NewShadow(planOf[farm](t), nil)
	compare(t, s, f)
	for range maxMarks {
		s.Mark(unsafe.Pointer(&f.List[0]), 0, "")
	}
	f.List[1].Wet = 1
	if s.Mark(unsafe.Pointer(&f.List[0]), 1, ""); len(s.marks.list) > maxMarks {
		t.Errorf("%d marks are kept", len(s.marks.list))
	}
	if compare(t, s, f); s.Changes() == nil || s.MissingMarks() != nil {
		t.Errorf("changes %x, %v", s.Changes(), s.MissingMarks())
	}
}

func TestMarkedIsCheckedAtStart(t *testing.T) {
	for want, view := range map[string]any{
		"which is for maps and for slices": &struct {
			X [3]int `share:"marked"`
		}{},
		"other than []byte": &struct {
			X []byte `share:"marked"`
		}{},
		"not for a rooms.Own": &struct {
			X Own[[]int] `share:"marked"`
		}{},
		"not for slices with nil rows": &struct {
			X []*plot `share:"marked,sparse"`
		}{},
		"the room changes struct.X.Step without a mark": &struct {
			X Near[MemberID, *body] `share:"marked"`
		}{},
	} {
		if _, err := NewPlan(reflect.TypeOf(view), true); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}
