package statesync

import (
	"syscall"
	"testing"
	"unsafe"
)

func TestPrefetchSurvivesARowThatWasFreed(t *testing.T) {
	type unit struct{ X int }
	page, err := syscall.Mmap(-1, 0, 4096, syscall.PROT_READ, syscall.MAP_ANON|syscall.MAP_PRIVATE)
	if err != nil {
		t.Fatal(err)
	}
	state := &struct{ Units map[int]*unit }{map[int]*unit{1: (*unit)(unsafe.Pointer(&page[0]))}}
	s := NewShadow(planOfValue(t, state), nil)
	for range 2 {
		if err := s.Compare(state); err != nil {
			t.Fatal(err)
		}
	}
	clear(state.Units)
	if err := syscall.Munmap(page); err != nil || len(s.reader.recent.at) != 1 {
		t.Fatalf("%d rows to prefetch, %v", len(s.reader.recent.at), err)
	}
	s.Prefetch()
}
