package codec

import (
	"cmp"
	"math"
	"reflect"
	"runtime"
	"slices"
	"strings"
)

// Shared returns the paths of the saved fields whose memory two states have in common. a and b point to states of f's type.
// The path "State" means that they are one.
func (f Form) Shared(a, b any) (paths []string) { return f.SharedWithOther(a, f, b) }

// SharedWithOther is like Shared, where b has the type of another form. The paths are those in a.
func (f Form) SharedWithOther(a any, other Form, b any) (paths []string) {
	defer runtime.KeepAlive([]any{a, b}) // the regions are only addresses
	others := other.writable(b)
	var end uintptr // of the regions in others that have been passed
	for _, r := range f.writable(a) {
		for len(others) > 0 && others[0].from <= r.from {
			end, others = max(end, others[0].to), others[1:]
		}
		if r.from < end || len(others) > 0 && others[0].from < r.to {
			paths = append(paths, r.route.String())
		}
	}
	slices.Sort(paths)
	paths = slices.Compact(paths)
	return slices.DeleteFunc(slices.Clone(paths), func(inner string) bool {
		return slices.ContainsFunc(paths, func(outer string) bool { return strings.HasPrefix(inner, outer+".") })
	})
}

// writable returns the memory that a change of a state can write, sorted by address.
func (f Form) writable(state any) []region {
	s := search{rows: math.MaxInt, left: math.MaxInt, writable: true}
	s.collect(reflect.ValueOf(state), f.node)
	slices.SortFunc(s.regions, func(a, b region) int { return cmp.Compare(a.from, b.from) })
	return s.regions
}

// collectionsIn returns the indexes of the slices and maps within a struct that has its own marshaler, such as a big.Int.
// They are its data, whereas a pointer may lead to something constant, such as a time zone.
func collectionsIn(t reflect.Type) (indexes [][]int) {
	for f := range t.Fields() {
		switch k := f.Type.Kind(); {
		case MayBeLost(t, f):
		case k == reflect.Slice, k == reflect.Map:
			indexes = append(indexes, f.Index)
		case k == reflect.Struct:
			for _, inner := range collectionsIn(f.Type) {
				indexes = append(indexes, slices.Concat(f.Index, inner))
			}
		}
	}
	return indexes
}
