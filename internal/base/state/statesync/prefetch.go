package statesync

import (
	"unsafe"

	"github.com/limpet-games/limpet/internal/base/sys/prefetch"
)

// maxRecentRows keeps a prefetch within the CPU's cache. Further rows are not prefetched.
const maxRecentRows = 1024

// recentRows are the addresses of the rows that the last comparison read from maps of pointers.
type recentRows struct{ at []unsafe.Pointer }

func (r *recentRows) add(p unsafe.Pointer) {
	if len(r.at) < maxRecentRows {
		r.at = append(r.at, p)
	}
}

func (r *recentRows) reset() {
	clear(r.at)
	r.at = r.at[:0]
}

// rowBytes is how much of a row is prefetched.
const rowBytes = 128

// Prefetch loads the game's rows of the last comparison into the CPU's cache, ahead of a tick that probably ranges over them.
// It also loads the start of the tables that they are compared with next.
func (s *Shadow) Prefetch() {
	prefetch.Value(s.all)
	for _, p := range s.reader.recent.at {
		prefetch.Bytes(p, rowBytes)
	}
	for _, t := range s.all.kids {
		prefetch.Value(t)
	}
	s.all.prefetch()
	for _, t := range s.all.kids {
		t.prefetch()
	}
	prefetch.Slice(s.changes[:min(1, cap(s.changes))])
}

func (t *table) prefetch() {
	for i := range t.sides {
		prefetch.Slice(t.sides[i].nums)
		prefetch.Slice(t.sides[i].texts)
		prefetch.Slice(t.sides[i].live)
	}
	prefetch.Slice(t.keys)
	prefetch.Slice(t.taken)
	prefetch.Slice(t.changed)
}
