package statesync

import (
	"bytes"
	"slices"
	"unsafe"
)

// same reports whether two rows hold the same values.
func (a *row) same(b *row) bool {
	if !sameCells(a.nums, a.texts, b.nums, b.texts) {
		return false
	}
	for _, t := range a.kids { // a row with child tables is only compared with its own other side
		if !t.same(a.side, b.side) {
			return false
		}
	}
	return true
}

func sameCells(nums []uint64, texts []string, otherNums []uint64, otherTexts []string) bool {
	return bytes.Equal(memory(nums), memory(otherNums)) &&
		(bytes.Equal(memory(texts), memory(otherTexts)) || slices.Equal(texts, otherTexts))
}

// memory returns the raw bytes of a slice. Strings with equal headers are
// equal.
func memory[T any](s []T) []byte {
	return unsafe.Slice((*byte)(unsafe.Pointer(unsafe.SliceData(s))), len(s)*int(unsafe.Sizeof(*new(T))))
}

// same reports whether two sides hold the same rows.
func (t *table) same(side, other int) bool {
	a, b := &t.sides[side], &t.sides[other]
	if k := t.tracker; k != nil && k.known {
		return a.count == b.count && len(k.dirty) == 0 && !k.reordered
	}
	if a.count != b.count || !bytes.Equal(a.live, b.live) || !slices.Equal(a.order, b.order) {
		return false
	}
	n := a.count
	if t.form.keyed() {
		n = len(a.live)
	}
	x, y := t.rows.nums*n, t.rows.texts*n
	if sameCells(a.nums[:x], a.texts[:y], b.nums[:x], b.texts[:y]) { // the common case
		if len(t.rows.kids) == 0 {
			return true
		}
	} else if a.count == n {
		return false
	}
	for i := range n {
		if t.form.keyed() && a.live[i] == 0 {
			continue
		}
		x, y := t.row(side, i), t.row(other, i)
		if !x.same(&y) {
			return false
		}
	}
	return true
}
