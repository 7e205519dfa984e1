package statesync

import (
	"runtime"
	"testing"
	"weak"
)

func TestPrefetchHoldsOnlyCurrentRows(t *testing.T) {
	type unit struct{ X, Y, Z int }
	state := &struct{ Units, Others map[int]*unit }{map[int]*unit{}, map[int]*unit{}}
	for i := range maxRecentRows/2 + 10 {
		state.Units[i], state.Others[i] = &unit{X: i}, &unit{}
	}
	s := NewShadow(planOfValue(t, state), nil)
	compare := func() {
		s.Prefetch()
		if err := s.Compare(state); err != nil {
			t.Fatal(err)
		}
	}
	compare()
	if allocs := testing.AllocsPerRun(5, compare); allocs > 0 || len(s.reader.recent.at) != maxRecentRows {
		t.Errorf("%d rows are prefetched, with %g allocations", len(s.reader.recent.at), allocs)
	}
	removed := weak.Make(state.Units[7])
	state.Units, state.Others = nil, nil
	compare()
	if runtime.GC(); removed.Value() != nil {
		t.Error("a removed row stays in memory")
	}
	runtime.KeepAlive(s)
}
