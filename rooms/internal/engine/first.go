package engine

import "slices"

// first selects the first values of an order, without keeping or sorting all of them.
type first[T any] struct {
	most    int
	compare func(a, b T) int

	kept []T  // at most 2*most+1
	more bool // others were dropped. Then kept begins with most sorted values, which precede those
}

func (f *first[T]) add(v T) {
	if f.more && (f.most == 0 || f.compare(v, f.kept[f.most-1]) > 0) {
		return
	}
	if f.kept = append(f.kept, v); len(f.kept) > 2*f.most {
		f.trim()
	}
}

func (f *first[T]) trim() {
	slices.SortFunc(f.kept, f.compare)
	if len(f.kept) > f.most {
		f.kept, f.more = f.kept[:f.most], true
	}
}

// sorted returns the selection, and whether more values were added.
func (f *first[T]) sorted() (_ []T, more bool) {
	f.trim()
	return slices.Clip(f.kept), f.more
}
