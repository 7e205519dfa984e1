package statesync

import (
	"encoding/binary"
	"slices"
)

// When a list scrolls, or gains or loses rows in several places, most of its rows are at other positions than before, and one
// splice cannot say so. This file finds those rows, and encodes the list's delta with moves, if that is shorter.

// mover holds what the tables of a shadow share for encoding moves.
type mover struct {
	off bool // in tests, for comparison
	// unsent is by how many bytes the deltas since the last call of growth may grow a full state, beyond their own length.
	unsent int

	blocks []block // scratch
	buf    []byte  // scratch
}

// growth returns how much a delta that has just been encoded may grow a full state.
func (m *mover) growth(delta int) int {
	delta, m.unsent = delta+m.unsent, 0
	return delta
}

// headMove is the header of a move in a block of rows. No row has it, as it would not advance the row number.
const headMove = 1

// block is a sequence of n rows that both sides of a list have, from the indexes was and is on.
type block struct{ was, is, n int }

const (
	// minMoved is the size in bytes of the smallest delta of a list for which moves are tried.
	minMoved = 64
	// anchorRows is the number of consecutive rows by which a block is recognized.
	anchorRows = 4
	// minRadius is how far at least a block is searched for, in rows.
	minRadius = 256
)

// worthTrying reports whether a delta of the given size is long enough to search a list of n rows for moves.
func (m *mover) worthTrying(size, n int) bool { return !m.off && size >= max(minMoved, n/8) }

// aligner finds the blocks of a list.
type aligner struct {
	same   func(was, is int) bool // compares two rows
	radius int
	blocks []block // ascending on both sides
}

// align returns blocks of the first was and is rows of the two sides. grown is by how many rows the lengths of the sides differ.
func (m *mover) align(was, is, grown int, same func(was, is int) bool) []block {
	a := aligner{same: same, radius: max(minRadius, is/8) + max(grown, -grown), blocks: m.blocks[:0]}
	a.match(0, was, 0, is)
	m.blocks = a.blocks
	return a.blocks
}

// match finds the blocks between the rows [i, wasEnd) and [j, isEnd): at both ends, and on both sides of an anchor between them.
func (a *aligner) match(i, wasEnd, j, isEnd int) {
	prefix, suffix := cut(0, wasEnd-i, isEnd-j, func(x, y int) bool { return a.same(i+x, j+y) })
	a.add(block{i, j, prefix})
	i, j, wasEnd, isEnd = i+prefix, j+prefix, wasEnd-suffix, isEnd-suffix
	if x, y, ok := a.anchor(i, wasEnd, j, isEnd); ok {
		a.match(i, x, j, y)
		a.match(x, wasEnd, y, isEnd)
	}
	a.add(block{wasEnd, isEnd, suffix})
}

// anchor returns where both ranges have the same anchorRows rows. It tries three places of the new range, as some may have changed.
func (a *aligner) anchor(i, wasEnd, j, isEnd int) (was, is int, ok bool) {
	lastWas, lastIs := wasEnd-anchorRows, isEnd-anchorRows
	if lastWas < i || lastIs < j {
		return 0, 0, false
	}
	for _, percent := range [...]int{43, 17, 79} { // evenly spaced changes would hit halves and quarters alike
		is = j + (lastIs-j)*percent/100
		near := i + (lastWas-i)*percent/100
		for by := range min(a.radius, max(near-i, lastWas-near)) + 1 {
			if was = near + by; was <= lastWas && a.sameRows(was, is) {
				return was, is, true
			}
			if was = near - by; was >= i && a.sameRows(was, is) {
				return was, is, true
			}
		}
	}
	return 0, 0, false
}

func (a *aligner) sameRows(was, is int) bool {
	for k := range anchorRows {
		if !a.same(was+k, is+k) {
			return false
		}
	}
	return true
}

// add appends a block, or extends the last one by it.
func (a *aligner) add(b block) {
	if n := len(a.blocks); n > 0 {
		if last := &a.blocks[n-1]; last.was+last.n == b.was && last.is+last.n == b.is {
			last.n += b.n
			return
		}
	}
	if b.n > 0 {
		a.blocks = append(a.blocks, b)
	}
}

// withMoves replaces the delta of a list without keys, which starts at b[start], by one with moves, if that is shorter.
// Rows that contain lists or maps do not move, so that their slots stay valid.
func (t *table) withMoves(b []byte, start, from, to int) []byte {
	m, was, is := t.mover, &t.sides[from], &t.sides[to]
	n := min(was.count, is.count)
	if len(t.rows.kids) > 0 || !m.worthTrying(len(b)-start, n) {
		return b
	}
	nums, texts := t.rows.nums, t.rows.texts
	blocks := m.align(n, n, is.count-was.count, func(i, j int) bool {
		return slices.Equal(was.nums[i*nums:][:nums], is.nums[j*nums:][:nums]) &&
			slices.Equal(was.texts[i*texts:][:texts], is.texts[j*texts:][:texts])
	})
	if !slices.ContainsFunc(blocks, func(x block) bool { return x.was != x.is }) {
		return b
	}
	delta := append(m.buf[:0], 0)
	if was.count != is.count {
		delta = t.appendCut(delta[:0], to, n, was.count, is.count)
	}
	// In this order, no move overwrites the source of a later one.
	for _, x := range blocks {
		if x.is < x.was {
			delta = x.appendMove(delta)
		}
	}
	for _, x := range slices.Backward(blocks) {
		if x.is > x.was {
			delta = x.appendMove(delta)
		}
	}
	h, i, unsent := heads{last: -1, at: -1}, 0, 0
	for _, x := range append(blocks, block{is: n}) {
		unsent += len(t.places(delta, to, i, x.is)) - len(delta) // they may keep values that have also moved
		for ; i < x.is; i++ {
			delta = h.changes(delta, t, i, from, to)
		}
		i += x.n
	}
	if m.buf = append(delta, 0); len(m.buf) >= len(b)-start {
		return b
	}
	m.unsent += unsent
	return append(b[:start], m.buf...)
}

func (x block) appendMove(b []byte) []byte { return appendUvarints(b, headMove, x.n, x.was, x.is) }

func appendUvarints(b []byte, numbers ...int) []byte {
	for _, n := range numbers {
		b = binary.AppendUvarint(b, uint64(n))
	}
	return b
}

// appendEnd ends the block of rows of a keyed list, and encodes the change of its order. Each splice but the last is a move.
func (m *mover) appendEnd(b []byte, was, is []int32) []byte {
	start := len(b)
	if b = appendOrder(append(b, 0), was, is); !m.worthTrying(len(b)-start, len(is)) {
		return b
	}
	blocks := m.align(len(was), len(is), len(is)-len(was), func(i, j int) bool { return was[i] == is[j] })
	delta, i, j := m.buf[:0], 0, 0
	for _, x := range blocks {
		if x.was > i || x.is > j {
			delta = appendSplice(append(delta, headMove), j, x.was-i, is[j:x.is])
		}
		i, j = x.was+x.n, x.is+x.n
	}
	if m.buf = appendSplice(append(delta, 0), j, len(was)-i, is[j:]); len(m.buf) >= len(b)-start {
		return b
	}
	return append(b[:start], m.buf...)
}
