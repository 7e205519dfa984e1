package statesync

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"
)

type logLine struct {
	Text string
	N    int
	At   *struct{ X, Y int }
	Data []byte
}

type keyedLine struct {
	ID   int `share:"key"`
	Text string
}

// edit scrolls a list, or inserts, removes, replaces or moves rows at a few places.
func edit[T any](rng *rand.Rand, list []T, fresh func() T) []T {
	some := func() (rows []T) {
		for range 1 + rng.IntN(4) {
			rows = append(rows, fresh())
		}
		return rows
	}
	for range rng.IntN(5) {
		rows, at := some(), rng.IntN(len(list)+1)
		gone := min(len(rows), len(list)-at)
		switch rng.IntN(7) {
		case 0:
			list = append(list, rows...)[len(rows):]
		case 1:
			list = slices.Insert(list, 0, rows...)[:len(list)]
		case 2:
			list = slices.Delete(list, at, at+gone)
		case 3:
			list = slices.Replace(list, at, at+gone, rows[:gone]...)
		case 4:
			moved := slices.Clone(list[at : at+gone])
			list = slices.Delete(list, at, at+gone)
			list = slices.Insert(list, rng.IntN(len(list)+1), moved...)
		default:
			list = slices.Insert(list, at, rows...)
		}
	}
	return list
}

// TestMovesChangeNothing compares a client that follows deltas with moves to one that gets each state in full.
func TestMovesChangeNothing(t *testing.T) {
	for seed := range uint64(30) {
		rng, ids := rand.New(rand.NewPCG(seed, 0)), 0
		variety := []int{2, 5, 1000}[seed%3] // few values make many rows equal
		number := func() int { return 1000 * rng.IntN(variety) }
		line := func() logLine {
			l := logLine{Text: strings.Repeat("x", number()%70), N: number(), Data: fmt.Append(nil, number())}
			if rng.IntN(2) == 0 {
				l.At = &struct{ X, Y int }{number(), 1}
			}
			return l
		}
		keyed := func() keyedLine { ids++; return keyedLine{ids, "a"} }
		v := &struct {
			Numbers []int
			Lines   []logLine
			Keyed   []keyedLine
			Rooms   map[int][]logLine
			Mine    Own[[]logLine]
		}{Rooms: map[int][]logLine{}, Mine: Own[[]logLine]{}}
		for range rng.IntN(200) {
			v.Numbers, v.Lines, v.Keyed = append(v.Numbers, number()), append(v.Lines, line()), append(v.Keyed, keyed())
		}
		v.Rooms[1], v.Mine[1] = slices.Clone(v.Lines), slices.Clone(v.Lines)
		p := planOfValue(t, v)
		s, plain, got := NewShadow(p, nil), NewShadow(p, nil), &viewer{Member: Member{ID: 1}}
		plain.mover.off = true
		for step := range 40 {
			v.Numbers, v.Lines, v.Keyed = edit(rng, v.Numbers, number), edit(rng, v.Lines, line), edit(rng, v.Keyed, keyed)
			v.Rooms[1], v.Mine[1] = edit(rng, v.Rooms[1], line), edit(rng, v.Mine[1], line)
			compare(t, s, v)
			compare(t, plain, v)
			got.update(t, s, Eye{})
			want := &viewer{Member: Member{ID: 1}}
			if want.update(t, plain, Eye{}); !reflect.DeepEqual(got.Tree(), want.Tree()) {
				t.Fatalf("seed %d, step %d: the client has\n%v, want\n%v", seed, step, got.Tree(), want.Tree())
			}
			if len(s.Changes()) > len(plain.Changes()) {
				t.Fatalf("seed %d, step %d: %d bytes with moves, %d without", seed, step, len(s.Changes()), len(plain.Changes()))
			}
			if d := NewWeights(p).read(s.Changes(), 1); step > 0 && s.Changes() != nil && (d.err != nil || len(d.rest) > 0) {
				t.Fatalf("seed %d, step %d: weighing leaves %d bytes: %v", seed, step, len(d.rest), d.err)
			}
		}
	}
}

func TestLongListsSendWhatHasChanged(t *testing.T) {
	const n = 5000
	for name, change := range map[string]func(list, fresh []int) []int{
		"scroll":        func(list, fresh []int) []int { return append(list[10:], fresh...) },
		"scroll back":   func(list, fresh []int) []int { return append(fresh, list[:n-10]...) },
		"scroll, edit":  func(list, fresh []int) []int { list[n/2+10] = fresh[0]; return append(list[9:], fresh[1:]...) },
		"first to last": func(list, _ []int) []int { return append(list[1:], list[0]) },
		"insertions": func(list, fresh []int) []int {
			for i, x := range fresh {
				list = slices.Insert(list, 1+450*i, x)
			}
			return list
		},
		"removals": func(list, _ []int) []int { return slices.DeleteFunc(list, func(x int) bool { return x%500 == 7 }) },
	} {
		var v struct {
			Plain []logLine
			Keyed []keyedLine
		}
		s, c := NewShadow(planOfValue(t, &v), nil), &viewer{}
		ids := make([]int, n+10)
		for i := range ids {
			ids[i] = i
		}
		for _, list := range [][]int{slices.Clone(ids[:n]), change(ids[:n:n], ids[n:])} {
			v.Plain, v.Keyed = nil, nil
			for _, id := range list {
				v.Plain, v.Keyed = append(v.Plain, logLine{Text: fmt.Sprint("line ", id), N: id}), append(v.Keyed, keyedLine{id, "line"})
			}
			compare(t, s, &v)
			c.update(t, s, Eye{})
		}
		if size := len(s.Changes()); size > 1000 {
			t.Errorf("%s: %d bytes for both lists", name, size)
		}
	}
}

// A move can copy a long row without sending it, while that also stays where it was.
func TestMovesKeepToTheSizeLimit(t *testing.T) {
	v := &struct{ Rows []logLine }{}
	for i := range 100 {
		v.Rows = append(v.Rows, logLine{Text: fmt.Sprint("row ", i)})
	}
	long := strings.Repeat("x", MaxAll*2/3)
	v.Rows[99].Text = long
	s := NewShadow(planOfValue(t, v), nil)
	compare(t, s, v)
	v.Rows = append(v.Rows[2:], logLine{}, logLine{Text: long, N: 1})
	if compare(t, s, v); len(s.Whole()) > MaxAll {
		t.Errorf("the state has %d bytes", len(s.Whole()))
	}
}
