package mirror

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"
	"unsafe"
)

type row struct {
	N      int
	Name   string
	At     time.Time
	Items  []item
	Next   *row
	Props  map[string]int
	Any    any
	Hidden *int
}

type item struct{ Tags []string }

var skipHidden = Rules{Field: func(f reflect.StructField) Rule {
	if f.Name == "Hidden" {
		return Skip
	}
	return Follow
}}

func mirrorOf[T any](v *T) *Mirror {
	m := New(NewShape(reflect.TypeFor[T](), skipHidden))
	m.Scan(unsafe.Pointer(v))
	return m
}

func TestWhatARowRefersToIsCompared(t *testing.T) {
	for name, c := range map[string]struct {
		change        func(*row)
		first, second int // rows reported by the next two scans
	}{
		"nothing":          {func(*row) {}, 0, 0},
		"number":           {func(r *row) { r.N++ }, 1, 0},
		"time":             {func(r *row) { r.At = time.Now() }, 1, 0},
		"nested slice":     {func(r *row) { r.Items[1].Tags[0] = "b" }, 1, 0},
		"pointer's target": {func(r *row) { r.Next.N++ }, 1, 0},
		"skipped target":   {func(r *row) { *r.Hidden++ }, 0, 0},
		"map":              {func(r *row) { r.Props["a"]++ }, 1, 0},
		"large map":        {func(r *row) { r.Props = make(map[string]int, 10_000) }, 1, 1},
		"interface":        {func(r *row) { r.Any = 1 }, 1, 1},
		"cycle":            {func(r *row) { r.Next = r }, 1, 1},
		"large target":     {func(r *row) { r.Items = make([]item, 10_000) }, 1, 1},
	} {
		rows := make([]row, 100)
		rows[70] = row{Items: []item{{}, {[]string{"a"}}}, Next: &row{}, Props: map[string]int{"a": 1}, Hidden: new(int)}
		m := mirrorOf(&rows)
		c.change(&rows[70])
		first, second := len(m.Scan(unsafe.Pointer(&rows))), len(m.Scan(unsafe.Pointer(&rows)))
		if first != c.first || second != c.second || m.Volatile() != c.second {
			t.Errorf("%s: %d changes, then %d, and %d volatile rows; want %d, then %d", name, first, second, m.Volatile(), c.first, c.second)
		}
	}
}

// If the copy did not keep a string alive, another could get its address and look unchanged.
func TestStringsDoNotTakeTheAddressOfOlderOnes(t *testing.T) {
	rows := []row{{Items: []item{{[]string{""}}}}, {}}
	m := mirrorOf(&rows)
	for i := range 5 {
		rows[0].Items[0].Tags[0], rows[1].Name = "", ""
		runtime.GC()
		rows[0].Items[0].Tags[0], rows[1].Name = strings.Repeat(fmt.Sprint(i), 40<<10), strings.Repeat(fmt.Sprint(i), 40<<10)
		if n := len(m.Scan(unsafe.Pointer(&rows))); n != 2 {
			t.Fatalf("%d changes, want 2", n)
		}
	}
}

func TestMapsGrowAndShrink(t *testing.T) {
	value, pointer := func(n int) row { return row{N: n} }, func(n int) *row { return &row{N: n} }
	followMap(t, func(i int) int { return i - 100 }, pointer)
	followMap(t, func(i int) int16 { return int16(i - 100) }, pointer)
	followMap(t, func(i int) uint32 { return uint32(i) }, value)
	followMap(t, func(i int) string { return fmt.Sprint(i) }, pointer)
	followMap(t, func(i int) string { return fmt.Sprint(i) }, value)
}

// followMap checks that exactly the changed rows are reported, and that scans keep predicting the order of the keys.
func followMap[K comparable, V any](t *testing.T, key func(int) K, value func(int) V) {
	rng := rand.New(rand.NewPCG(1, 2))
	var rows map[K]V
	m := mirrorOf(&rows)
	rows = map[K]V{}
	had := map[Key]int{}
	for step := 1; step <= 60; step++ {
		want := map[Key]int{} // 0 for a deleted row
		for range 100 {
			k := key(rng.IntN(1500))
			if step > 30 && rng.IntN(8) > 0 {
				delete(rows, k)
				want[KeyOf(reflect.ValueOf(k))] = 0
			} else {
				rows[k], want[KeyOf(reflect.ValueOf(k))] = value(step), step
			}
		}
		var marks []Key
		for k, n := range want {
			if marks = append(marks, k); n == 0 && had[k] == 0 {
				delete(want, k)
			}
			had[k] = n
		}
		var changes []Change
		if step%3 == 0 {
			changes = m.Check(unsafe.Pointer(&rows), marks)
		} else {
			changes = m.Scan(unsafe.Pointer(&rows))
		}
		got := map[Key]int{}
		for _, c := range changes {
			if got[c.Key] = 0; !c.Gone {
				got[c.Key] = (*row)(c.Row).N
			}
		}
		if !reflect.DeepEqual(got, want) {
			t.Fatalf("%T, step %d: got %v, want %v", rows, step, got, want)
		}
	}
	m.Scan(unsafe.Pointer(&rows))
	if n := len(m.Scan(unsafe.Pointer(&rows))); n > 0 || m.table.misses > len(rows)/4+32 {
		t.Errorf("%T at rest: %d changes, and %d of %d keys were looked up", rows, n, m.table.misses, len(rows))
	}
}

// TestValuesOfEverySize guards the assumption that the layout of a map depends only on sizes.
func TestValuesOfEverySize(t *testing.T) {
	for size := 0; size <= 8*maxWords+8; size += 4 {
		for _, key := range []reflect.Type{reflect.TypeFor[string](), reflect.TypeFor[int64]()} {
			value := reflect.ArrayOf(size, reflect.TypeFor[byte]())
			rows := reflect.New(reflect.MapOf(key, value))
			rows.Elem().Set(reflect.MakeMap(rows.Elem().Type()))
			want := map[Key]string{}
			for i := range 40 {
				k, v := reflect.ValueOf(int64('A'+i)).Convert(key), reflect.New(value).Elem()
				want[KeyOf(k)] = strings.Repeat(string(rune('A'+i)), size)
				copy(v.Bytes(), want[KeyOf(k)])
				rows.Elem().SetMapIndex(k, v)
			}
			got := map[Key]string{}
			for _, c := range New(NewShape(rows.Elem().Type(), Rules{})).Scan(rows.UnsafePointer()) {
				got[c.Key] = string(memory(c.Row, uintptr(size)))
			}
			if !reflect.DeepEqual(got, want) {
				t.Fatalf("%v: got %v", rows.Type(), got)
			}
		}
	}
}

// A scan skips the keys of a map whose memory is as it was, which a check may have outdated.
func TestScanAfterACheckThatIsUndone(t *testing.T) {
	first := &row{}
	rows := map[int]*row{1: first}
	m := mirrorOf(&rows)
	rows[1] = &row{}
	m.Check(unsafe.Pointer(&rows), []Key{{Number: 1}})
	rows[1] = first
	if changes := m.Scan(unsafe.Pointer(&rows)); len(changes) != 1 || changes[0].Row != unsafe.Pointer(first) {
		t.Errorf("got %v, want the first row again", changes)
	}
}

func TestCheckNoticesAnotherLength(t *testing.T) {
	table, list := map[int]int{1: 1}, []int{1, 2}
	ofTable, ofList := mirrorOf(&table), mirrorOf(&list)
	table[2], list = 2, append(list, 3)
	for _, changes := range [][]Change{ofTable.Check(unsafe.Pointer(&table), nil), ofList.Check(unsafe.Pointer(&list), []Key{{Number: 9}})} {
		if !slices.EqualFunc(changes, []uint64{2}, func(c Change, n uint64) bool { return c.Key.Number == n }) {
			t.Errorf("got %v, want row 2", changes)
		}
	}
}
