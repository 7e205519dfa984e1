package statesync

import (
	"encoding/binary"
	"math/bits"
)

// The operation on a row, in the two lowest bits of its header.
const (
	rowGone    = iota
	rowChanged // for a struct, the set of changed fields follows
	rowAgain   // the same fields changed as in the previous changed row
	rowNew
)

// heads encodes the header of each changed row. Rows must be in ascending
// order.
type heads struct {
	last int    // the previous row, or -1
	at   int    // offset of the last set of changed fields, or -1
	set  uint64 // that set, or 0 if unknown
}

func (h *heads) append(b []byte, i, what int) []byte {
	b = binary.AppendUvarint(b, uint64(i-h.last)<<2|uint64(what))
	h.last = i
	return b
}

// changes encodes a row if it has changed.
func (h *heads) changes(b []byte, t *table, i, from, to int) []byte {
	set := t.changedIn(i)
	if set == 0 {
		return b
	}
	if set == h.set {
		return t.appendNumbers(h.append(b, i, rowAgain), i, from, to)
	}
	begin, last := len(b), h.last
	b = h.append(b, i, rowChanged)
	at, n := len(b), t.form.of.mask()
	b = t.rowChanges(b, i, from, to)
	switch {
	case len(b) == at:
		h.last = last
		return b[:begin]
	case n == 0:
	case set < unclear:
		h.at, h.set = at, set
	case h.at >= 0 && sameSet(b[h.at:h.at+n], b[at:at+n]):
		b[begin] ^= rowChanged ^ rowAgain
		b = append(b[:at], b[at+n:]...)
	default:
		h.at, h.set = at, 0
	}
	return b
}

// run is changes for the rows below end that directly follow the last one, as
// long as the same numbers have changed. That is the case where everything moves.
func (h *heads) run(b []byte, t *table, end, from, to int) []byte {
	set, i := h.set, h.last+1
	if set == 0 || set != t.set {
		return b
	}
	was, is := &t.sides[from], &t.sides[to]
	before, after, cells, width, keyed := was.nums, is.nums, t.cells, t.rows.nums, t.form.keyed()
	for ; i < end && t.changed[i] == set && (!keyed || was.live[i] != 0 && is.live[i] != 0); i++ {
		b = append(b, 1<<2|rowAgain)
		for _, c := range cells {
			b = appendDifference(b, int64(after[i*width+c]-before[i*width+c]))
		}
	}
	h.last = i - 1
	return b
}

// rowChanges encodes the delta of a row, which is empty if it is unchanged.
func (t *table) rowChanges(b []byte, i, from, to int) []byte {
	switch set := t.changedIn(i); {
	case set == 0:
		return b
	case set < unclear:
		return t.appendNumbers(t.form.of.appendSet(b, set), i, from, to)
	}
	was, is := t.row(from, i), t.row(to, i)
	if was.same(&is) {
		return b
	}
	return t.form.of.changes(b, &was, &is)
}

// appendNumbers encodes the differences of the numbers in a row's set of
// changed fields.
func (t *table) appendNumbers(b []byte, i, from, to int) []byte {
	if set := t.changed[i]; set != t.set { // most rows have the same set
		t.set, t.cells = set, t.cells[:0]
		for ; set != 0; set &= set - 1 {
			t.cells = append(t.cells, t.form.of.fields[bits.TrailingZeros64(set)].cells.num)
		}
	}
	first := i * t.rows.nums
	was, is := t.sides[from].nums[first:][:t.rows.nums], t.sides[to].nums[first:][:t.rows.nums]
	for _, c := range t.cells {
		b = appendDifference(b, int64(is[c]-was[c]))
	}
	return b
}

// appendSet writes a set of fields.
func (f *form) appendSet(b []byte, set uint64) []byte {
	for range f.mask() {
		b = append(b, byte(set))
		set >>= 8
	}
	return b
}

// appendDifference encodes a varint. It chooses between one and two bytes
// without a branch, which the CPU would often mispredict.
func appendDifference(b []byte, d int64) []byte {
	n := uint64(d)<<1 ^ uint64(d>>63)
	if n >= 1<<14 {
		return binary.AppendUvarint(b, n)
	}
	second := (0x7f - n) >> 63
	b = append(b, byte(n&0x7f|second<<7), byte(n>>7))
	return b[:len(b)-1+int(second)]
}

// sameSet compares two sets of changed fields, with a fast path for a single
// byte.
func sameSet(a, b []byte) bool {
	return len(a) == len(b) && a[0] == b[0] && (len(a) == 1 || string(a) == string(b))
}
