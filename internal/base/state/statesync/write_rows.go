package statesync

import "encoding/binary"

// whole writes all rows of a side.
func (t *table) whole(b []byte, side int) []byte {
	s := &t.sides[side]
	if !t.form.keyed() {
		b = binary.AppendUvarint(b, uint64(s.count))
		return t.places(b, side, 0, s.count)
	}
	h := heads{last: -1}
	for i, live := range s.live {
		if live != 0 {
			b = t.newRow(h.append(b, i, rowNew), side, i)
		}
	}
	b = append(b, 0)
	if t.form.kind == kindKeyed {
		b = appendOrder(b, nil, s.order)
	}
	return b
}

func (t *table) places(b []byte, side, from, to int) []byte {
	for i := from; i < to; i++ {
		r := t.row(side, i)
		b = t.form.of.whole(b, &r)
	}
	return b
}

// newRow writes a row with a slot: a map's key, and the value.
func (t *table) newRow(b []byte, side, i int) []byte {
	if t.form.kind == kindMap {
		b = t.form.key.appendKey(b, t.keys[i])
	}
	r := t.row(side, i)
	return t.form.of.whole(b, &r)
}

func (f *form) appendKey(b []byte, k key) []byte {
	if f.digits {
		return f.appendDigits(b, k.number)
	}
	if f.kind == kindText {
		return appendText(b, k.text)
	}
	return binary.AppendVarint(b, int64(k.number))
}

// changes encodes the delta of the keyed rows between two sides.
func (t *table) changes(b []byte, from, to int) []byte {
	was, is := &t.sides[from], &t.sides[to]
	h := heads{last: -1, at: -1}
	dirty, n, known := t.dirty(len(is.live))
	for k := 0; k < n; k++ {
		i := k
		if known {
			i = int(dirty[i])
		}
		switch {
		case is.live[i] == 0 && was.live[i] == 0:
		case is.live[i] == 0:
			b = h.append(b, i, rowGone)
		case was.live[i] == 0:
			b = t.newRow(h.append(b, i, rowNew), to, i)
		default:
			if b = h.changes(b, t, i, from, to); !known && h.last == i {
				b = h.run(b, t, n, from, to)
				k = h.last
			}
		}
	}
	switch {
	case t.form.kind != kindKeyed:
		return append(b, 0)
	case known && !t.tracker.reordered:
		return appendSplice(append(b, 0), is.count, 0, nil)
	}
	return t.mover.appendEnd(b, was.order, is.order)
}

// appendOrder encodes the order of keyed rows as one splice.
func appendOrder(b []byte, was, is []int32) []byte {
	from, end := cut(0, len(was), len(is), func(i, j int) bool { return was[i] == is[j] })
	return appendSplice(b, from, len(was)-end-from, is[from:len(is)-end])
}

// appendSplice encodes a splice of an order: its position, the number of slots to delete, and the slots to insert.
func appendSplice(b []byte, at, gone int, slots []int32) []byte {
	b = appendUvarints(b, at, gone, len(slots))
	for _, slot := range slots {
		b = binary.AppendUvarint(b, uint64(slot))
	}
	return b
}

// cut returns the lengths of the common prefix and the non-overlapping common
// suffix of two lists, whose first skip rows are known to be the same.
func cut(skip, was, is int, same func(i, j int) bool) (from, end int) {
	short := min(was, is)
	from = min(skip, short)
	for from < short && same(from, from) {
		from++
	}
	for end < short-from && same(was-1-end, is-1-end) {
		end++
	}
	return from, end
}

// listChanges encodes the delta of a list: one splice if the length has
// changed, followed by the changed positions. Rows that contain lists or maps
// keep their positions, so that their slots stay valid.
func (t *table) listChanges(b []byte, from, to int) []byte {
	if t.form.key != nil {
		return t.placedChanges(b, from, to)
	}
	start, was, is := len(b), t.sides[from].count, t.sides[to].count
	n := is // positions to compare individually
	if was == is {
		b = append(b, 0)
	} else {
		begin, end, ok := t.splice(from, to)
		if n = 0; !ok {
			begin, end, n = min(was, is), 0, min(was, is)
		}
		b = t.appendCut(b, to, begin, was-end, is-end)
	}
	h := heads{last: -1, at: -1}
	dirty, count, known := t.dirty(n)
	for k := 0; k < count; k++ {
		i := k
		if known {
			i = int(dirty[i])
		}
		if i >= n {
			continue
		}
		if b = h.changes(b, t, i, from, to); !known && h.last == i {
			b = h.run(b, t, n, from, to)
			k = h.last
		}
	}
	return t.withMoves(append(b, 0), start, from, to)
}

// longSplice is the number of rows from which a splice is compared with sending the changed positions.
const longSplice = 64

// splice returns the common prefix and suffix of a list's sides, or false if
// its rows should keep their positions.
func (t *table) splice(from, to int) (begin, end int, ok bool) {
	if len(t.rows.kids) > 0 {
		return 0, 0, false
	}
	was, is := t.sides[from].count, t.sides[to].count
	if dirty, n, known := t.dirty(0); n > 0 {
		begin = int(dirty[0])
	} else if known {
		begin = is
	}
	begin, end = cut(begin, was, is, func(i, j int) bool {
		x, y := t.row(from, i), t.row(to, j)
		return x.same(&y)
	})
	rows := is - end - begin
	return begin, end, rows < longSplice || t.differsInMore(to, rows/2)
}

// placedChanges is like listChanges, for rows with keys. Positions whose keys
// have changed are replaced in full, so that clients can match rows by key.
func (t *table) placedChanges(b []byte, from, to int) []byte {
	was, is := t.sides[from].count, t.sides[to].count
	begin, end := cut(0, was, is, func(i, j int) bool {
		x, y := t.row(from, i), t.row(to, j)
		there := t.form.of.cells.num
		return i == j && !t.form.key.differs(&x, &y) && (t.form.of.kind != kindOptional || x.nums[there] == y.nums[there])
	})
	if was == is && begin == is {
		b = append(b, 0)
	} else {
		b = t.appendCut(b, to, begin, was-end, is-end)
	}
	h := heads{last: -1, at: -1}
	for i := range is {
		if i < begin || i >= is-end {
			b = h.changes(b, t, i, from, to)
		}
	}
	return append(b, 0)
}

// appendCut encodes a splice that replaces the old rows [begin, wasEnd) with
// the new rows [begin, isEnd).
func (t *table) appendCut(b []byte, side, begin, wasEnd, isEnd int) []byte {
	b = binary.AppendUvarint(b, uint64(begin)+1)
	b = binary.AppendUvarint(b, uint64(wasEnd-begin))
	b = binary.AppendUvarint(b, uint64(isEnd-begin))
	return t.places(b, side, begin, isEnd)
}
