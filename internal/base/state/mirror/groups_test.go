package mirror

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"runtime"
	"testing"
	"unsafe"
)

// TestMapsWithinRows guards the assumptions about the layout of maps. They grow from none to several tables, and shrink again.
func TestMapsWithinRows(t *testing.T) {
	number, text := func(n int) int { return n }, func(n int) string { return fmt.Sprint(n) }
	large := func(n int) (a [maxWords + 1]int) { a[maxWords] = n; return a }
	editMaps(t, 1500, func(n int) int16 { return int16(n) }, func(n int) uint8 { return uint8(n) })
	editMaps(t, 1500, func(n int) uint32 { return uint32(n) }, func(int) struct{} { return struct{}{} })
	editMaps(t, 200, text, number)
	editMaps(t, 200, func(n int) uint8 { return uint8(n) }, text)
	editMaps(t, 100, func(n int) [2]float32 { return [2]float32{1, float32(n)} }, func(n int) (a [maxWords]int) { a[maxWords-1] = n; return a })
	editMaps(t, 60, number, large)
	editMaps(t, 60, large, number)
	editMaps(t, 60, text, func(n int) []int { return []int{n} })
	editMaps(t, 30, number, func(n int) map[string]int { return map[string]int{"a": n} })
}

// checkGroup compares the layout of a map type's groups with the runtime's own description of it.
func checkGroup(t *testing.T, of reflect.Type) {
	const groupSizeAt = 80 // in the runtime's abi.MapType
	want := (*struct {
		size  uintptr
		parts [2]struct{ offset, stride uintptr }
	})(unsafe.Add(reflect.ValueOf(of).UnsafePointer(), groupSizeAt))
	group := groupType(of)
	if group.Size() != want.size {
		t.Fatalf("%v: a group has %d bytes, want %d", of, group.Size(), want.size)
	}
	for slot := range uintptr(groupSlots) {
		for part, at := range want.parts {
			if got, want := offsetInGroup(group, slot, part), at.offset+slot*at.stride; got != want {
				t.Fatalf("%v: part %d of slot %d is at %d, want %d", of, part, slot, got, want)
			}
		}
	}
}

// editMaps checks that a row is reported if its map prints differently, and is not reported if nothing has touched it.
func editMaps[K comparable, V any](t *testing.T, keys int, key func(int) K, value func(int) V) {
	checkGroup(t, reflect.TypeFor[map[K]V]())
	seed := rand.Uint64()
	rng := rand.New(rand.NewPCG(seed, 0))
	rows := []map[K]V{{}, {}}
	m := mirrorOf(&rows)
	for step := range 4 * keys {
		row, k := rows[step%2], key(rng.IntN(keys))
		had, present := row[k]
		was, length := fmt.Sprint(had), len(row)
		switch v := reflect.ValueOf(had); {
		case step == 3*keys:
			clear(row)
		case step > 2*keys && rng.IntN(2) == 0:
			delete(row, k)
		case present && v.Kind() == reflect.Slice:
			v.Index(0).SetInt(int64(step))
		case present && v.Kind() == reflect.Map:
			v.SetMapIndex(reflect.ValueOf("a"), reflect.ValueOf(step))
		default:
			row[k] = value(step)
		}
		if step%500 == 0 {
			runtime.GC()
		}
		changes := m.Scan(unsafe.Pointer(&rows))
		missed := len(changes) == 0 && (len(row) != length || fmt.Sprint(row[k]) != was)
		if missed || len(changes) > 1 || len(changes) == 1 && changes[0].Key.Number != uint64(step%2) {
			t.Fatalf("%T, seed %d, step %d: got %v for a map of %d", rows, seed, step, changes, len(row))
		}
	}
}

// A map of a few thousand entries has several tables, some of which the directory lists twice.
func TestEveryEntryOfALargeMapIsCompared(t *testing.T) {
	rows := []map[uint16]bool{{}}
	m := mirrorOf(&rows)
	for step := range 8000 {
		rows[0][uint16(step%4000)] = step >= 4000
		if n := len(m.Scan(unsafe.Pointer(&rows))); n != 1 || m.Volatile() > 0 {
			t.Fatalf("step %d: %d changes, %d volatile rows", step, n, m.Volatile())
		}
	}
}
