package statesync

import (
	"fmt"
	"math"
	"reflect"
	"slices"
	"strings"
	"testing"
	"unsafe"

	"pgregory.net/rapid"

	"github.com/limpet-games/limpet/test/support/statetypes"
)

// viewer is a member with its client.
type viewer struct {
	Client
	Member
}

func (v *viewer) update(t interface{ Fatalf(string, ...any) }, s *Shadow, e Eye) {
	common := s.Changes()
	if v.number == 0 {
		common = s.Whole()
	}
	take(t, &v.Client, append(s.AppendAlone(nil, &v.Member, e), common...))
}

// TestTrackingChangesNothing tracks every table of any type, and compares with reading all rows.
func TestTrackingChangesNothing(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		draw := statetypes.Pick(func(n int) int { return pick(t, n) })
		state := reflect.New(draw.State())
		p, err := NewPlan(state.Type(), true)
		if err != nil {
			t.Fatal(err)
		}
		tracked, full := NewShadow(p, nil), NewShadow(p, nil)
		tracked.reader.thresholds, full.reader.thresholds = thresholds{}, thresholds{math.MaxInt, math.MaxInt, math.MaxInt, math.MaxInt}
		got, want := &viewer{Member: Member{ID: statetypes.Member}}, &viewer{Member: Member{ID: statetypes.Member}}
		for range 24 {
			for range pick(t, 3) {
				draw.Change(state.Elem())
			}
			if pick(t, 12) == 11 {
				got.Forget()
			}
			for range 1 + pick(t, 3) { // trackers start at rest
				for s, v := range map[*Shadow]*viewer{tracked: got, full: want} {
					if err := s.Compare(state.Interface()); err != nil {
						t.Fatal(err)
					}
					v.update(t, s, Eye{Reach: 1})
				}
			}
			if a, b := fmt.Sprintf("%#v", got.Tree()), fmt.Sprintf("%#v", want.Tree()); a != b {
				t.Fatalf("%v: the client has\n%s, want\n%s", state.Type(), a, b)
			}
			if a, b := faultsOf(tracked), faultsOf(full); a != b {
				t.Fatalf("%v: faults %s, want %s", state.Type(), a, b)
			}
		}
	})
}

func faultsOf(s *Shadow) string {
	var all []string
	for _, f := range s.Faults() {
		all = append(all, f.Error())
	}
	slices.Sort(all)
	return strings.Join(all, "; ")
}

type plot struct {
	ID    int `share:"key"`
	Crop  string
	Seeds []int
	Tools map[string]int
}

func TestOneChangeReadsOneRow(t *testing.T) {
	var v struct {
		List   []int
		Keyed  []*plot
		Values map[int]plot
		Names  map[string]*plot
	}
	const n = 2000
	v.Values, v.Names = map[int]plot{}, map[string]*plot{}
	for i := range n {
		v.List, v.Keyed = append(v.List, i), append(v.Keyed, &plot{ID: i, Seeds: []int{i}})
		v.Values[i], v.Names[fmt.Sprint(i)] = plot{Seeds: []int{i}, Tools: map[string]int{"hoe": 1}}, &plot{Seeds: []int{i}}
	}
	s := NewShadow(planOfValue(t, &v), nil)
	wantRead := func(want int) {
		t.Helper()
		for _, table := range s.all.kids {
			if read := rowsRead(table); read != want {
				t.Errorf("%s: read %d rows, want %d", table.form.path, read, want)
			}
		}
	}
	for i := range 5 {
		v.List[i]++
		v.Keyed[i].Seeds[0]++
		v.Values[i].Tools["hoe"]++
		v.Names[fmt.Sprint(i)].Crop = "rye"
		compare(t, s, &v)
	}
	wantRead(1)
	if n := testing.AllocsPerRun(5, func() { compare(t, s, &v) }); n > 0 {
		t.Errorf("%v allocations at rest", n)
	}
	wantRead(0)

	v.List[0], v.List = -1, append(v.List, 7)
	if compare(t, s, &v); len(s.Changes()) > 20 {
		t.Errorf("%d bytes for a change at each end of a list", len(s.Changes()))
	}

	for range 3 { // if all rows change, a mirror is only a burden
		for i := range n {
			v.List[i]++
			v.Keyed[i].Seeds[0]++
			v.Values[i].Seeds[0]++
			v.Names[fmt.Sprint(i)].ID++
		}
		compare(t, s, &v)
	}
	wantRead(-1)
}

// rowsRead returns the number of rows that the last comparison read, or -1 for all.
func rowsRead(t *table) int {
	if t.tracker == nil || t.tracker.mirror == nil {
		return -1
	}
	return len(slices.DeleteFunc(slices.Clone(t.tracker.visits), func(v visit) bool { return v.change < 0 }))
}

// A tracked table is omitted and restored like any other.
func TestTrackedTablesKeepTheirFaults(t *testing.T) {
	v := &struct {
		Rows []string `share:"marked"`
	}{make([]string, longRows)}
	s, c := NewShadow(planOfValue(t, v), nil), &viewer{}
	set := func(text string) {
		v.Rows[5] = text
		s.Mark(unsafe.Pointer(&v.Rows[0]), 5, "")
		compare(t, s, v)
		c.update(t, s, Eye{})
	}
	for _, text := range []string{"a", "b"} {
		if set(text); text == "b" && rowsRead(s.all.kids[0]) != 1 {
			t.Fatalf("read %d rows", rowsRead(s.all.kids[0]))
		}
	}
	for range 3 {
		if set(strings.Repeat("x", MaxAll)); !slices.ContainsFunc(s.Faults(), Fault.Omits) {
			t.Fatalf("faults: %v", s.Faults())
		}
	}
	set("c")
	if got := c.Tree()["rows"].([]any)[5]; got != "c" || len(s.Faults()) != 0 {
		t.Errorf("row 5 is %.20q; faults: %v", got, s.Faults())
	}
}
