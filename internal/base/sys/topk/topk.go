// Package topk selects the first values of an order, without keeping or sorting all of them.
package topk

import "slices"

// Selection holds the first of the values that were added.
type Selection[T any] struct {
	most    int
	compare func(a, b T) int
	kept    []T  // at most 2*most+1
	more    bool // others were dropped. Then kept begins with most sorted values, which precede those
}

// New returns an empty selection of up to most values.
func New[T any](most int, compare func(a, b T) int) Selection[T] {
	return Selection[T]{most: most, compare: compare}
}

// Add offers a value.
func (s *Selection[T]) Add(v T) {
	if s.more && (s.most == 0 || s.compare(v, s.kept[s.most-1]) > 0) {
		return
	}
	s.kept = append(s.kept, v)
	if len(s.kept) > 2*s.most {
		s.trim()
	}
}

func (s *Selection[T]) trim() {
	slices.SortFunc(s.kept, s.compare)
	if len(s.kept) > s.most {
		s.kept, s.more = s.kept[:s.most], true
	}
}

// Sorted returns the selection, and whether more values were added.
func (s *Selection[T]) Sorted() (_ []T, more bool) {
	s.trim()
	return slices.Clip(s.kept), s.more
}
