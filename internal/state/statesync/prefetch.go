package statesync

import (
	"runtime/debug"
	"unsafe"
)

// maxRecentRows keeps a prefetch within the CPU's cache. Further rows are not prefetched.
const maxRecentRows = 1024

// recentRows are the addresses of the rows that the last comparison read from maps of pointers.
type recentRows struct {
	at  []unsafe.Pointer
	sum byte // keeps the compiler from dropping the loads
}

func (r *recentRows) add(p unsafe.Pointer) {
	if len(r.at) < maxRecentRows {
		r.at = append(r.at, p)
	}
}

func (r *recentRows) reset() {
	clear(r.at)
	r.at = r.at[:0]
}

// Prefetch loads the rows of the last comparison into the CPU's cache, which other rooms have filled since. A tick that
// ranges over a map waits for memory once per row, whereas these loads overlap. Their values are unused, so it does not
// matter if another goroutine owns a row by now.
//
//go:norace
func (s *Shadow) Prefetch() {
	if len(s.reader.recent.at) == 0 {
		return
	}
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() { _ = recover() }() // a deleted row may have been in memory of a C library
	var sum byte
	for _, p := range s.reader.recent.at {
		sum += *(*byte)(p)
	}
	s.reader.recent.sum = sum
}
