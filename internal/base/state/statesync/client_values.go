package statesync

import (
	"cmp"
	"encoding/binary"
	"maps"
	"slices"
)

// value is a decoded value. Its form determines which fields are used.
type value struct {
	number uint64 // a bool, a quantized number, or the bits of a float
	text   string // a string or bytes
	of     *value // an optional's value, or nil; the key of a map row
	list   []*value
	slots  map[int]*value // keyed rows
	order  []int          // order of the slots in a keyed list
	keys   map[key]bool   // of many keyed rows, while rows are only added; otherwise nil
}

// whole reads a complete value.
func (d *decoder) whole(f *form) *value { return d.wholeInto(new(value), f) }

// wholeInto is like whole, and uses x, which must be zero.
func (d *decoder) wholeInto(x *value, f *form) *value {
	switch f.kind {
	case kindBool:
		if x.number = uint64(d.byte()); x.number > 1 {
			d.fail("invalid bool")
		}
	case kindNumber:
		x.number = d.number(0)
	case kindFloat:
		if b := d.bytes(8); b != nil {
			x.number = binary.BigEndian.Uint64(b)
		}
	case kindSingle:
		if b := d.bytes(4); b != nil {
			x.number = uint64(binary.BigEndian.Uint32(b))
		}
	case kindText:
		x.text = d.text()
	case kindBytes:
		x.text = string(d.bytes(d.uint()))
	case kindOptional:
		d.optional(f, x)
	case kindStruct:
		fields := make([]value, len(f.fields))
		x.list = make([]*value, len(fields))
		for i, g := range f.fields {
			x.list[i] = d.wholeInto(&fields[i], g)
		}
	case kindList:
		x.list = d.places(f, d.count(maxRows))
	case kindKeyed, kindMap:
		x.slots = map[int]*value{}
		d.slots(f, x)
	}
	return x
}

func (d *decoder) places(f *form, n int) []*value {
	var list []*value
	for range n {
		if d.rows--; d.rows < 0 {
			d.fail("too many rows")
		}
		if d.err != nil {
			return nil
		}
		list = append(list, d.whole(f.of))
	}
	return list
}

func (d *decoder) optional(f *form, x *value) {
	switch d.byte() {
	case optionalGone:
		x.of = nil
	case optionalNew:
		x.of = d.whole(f.of)
	case optionalChanged:
		if x.of == nil {
			d.fail("delta for an absent value")
			return
		}
		d.changes(f.of, x.of)
	default:
		d.fail("unknown operation on an optional value")
	}
}

// changes reads a delta and applies it to x.
func (d *decoder) changes(f *form, x *value) {
	switch f.kind {
	case kindNumber:
		x.number = d.number(x.number)
	case kindBytes:
		d.runs(x)
	case kindOptional:
		d.optional(f, x)
	case kindStruct:
		d.fields(f, x, d.set(f))
	case kindList:
		d.list(f, x)
	case kindKeyed, kindMap:
		d.slots(f, x)
	default:
		*x = *d.whole(f)
	}
}

// set reads the bit set of a struct's changed fields.
func (d *decoder) set(f *form) []byte {
	set := d.bytes(uint64(f.mask()))
	if n := len(f.fields) % 8; n > 0 && len(set) > 0 && set[len(set)-1]>>n != 0 {
		d.fail("delta for an unknown field")
	}
	return set
}

func (d *decoder) fields(f *form, x *value, set []byte) {
	for i, g := range f.fields {
		if i/8 < len(set) && set[i/8]>>(i%8)&1 != 0 && d.err == nil {
			d.changes(g, x.list[i])
		}
	}
}

func (d *decoder) runs(x *value) {
	n := d.uint()
	if n > uint64(len(x.text)+len(d.rest)) {
		d.bytes(n)
		return
	}
	b := make([]byte, n)
	copy(b, x.text)
	for at := uint64(0); d.err == nil; {
		skip, run := d.uint(), d.bytes(d.uint())
		if len(run) == 0 {
			break
		}
		if at += skip; skip > n || at+uint64(len(run)) > n {
			d.fail("byte run exceeds the value's length")
			break
		}
		at += uint64(copy(b[at:], run))
	}
	x.text = string(b)
}

func (d *decoder) list(f *form, x *value) {
	if from := d.count(len(x.list) + 1); from > 0 {
		x.list = replace(d, x.list, from-1, func(n int) []*value { return d.places(f, n) })
	}
	if len(x.list) > maxRows {
		d.fail("too many rows")
	}
	d.heads(f, func() { d.move(x.list) }, func(i, what int) *value {
		if i >= len(x.list) || what == rowGone || what == rowNew {
			return nil
		}
		return x.list[i]
	})
}

// move reads and applies a move in a list without keys.
func (d *decoder) move(list []*value) {
	n := d.count(len(list))
	from, to := d.count(len(list)-n), d.count(len(list)-n)
	for k := 0; k < n && d.err == nil; k++ {
		i := k
		if to > from {
			i = n - 1 - k
		}
		list[to+i].assign(list[from+i])
	}
}

// assign makes x a copy of a value that has no list or map.
func (x *value) assign(from *value) {
	if x.number, x.text = from.number, from.text; from.of == nil {
		x.of = nil
	} else {
		x.of = cmp.Or(x.of, new(value))
		x.of.assign(from.of)
	}
	for i, field := range from.list {
		if i == len(x.list) {
			x.list = append(x.list, new(value))
		}
		x.list[i].assign(field)
	}
}

// isFlat reports whether a value has no list or map.
func (f *form) isFlat() bool {
	return f == nil || f.kind < kindList && f.of.isFlat() && !slices.ContainsFunc(f.fields, func(x *form) bool { return !x.isFlat() })
}

// replace reads and applies a splice at from: the number of rows to delete,
// then the rows to insert.
func replace[T any](d *decoder, was []T, from int, come func(n int) []T) []T {
	gone := d.count(len(was) - from)
	is := come(d.count(maxRows))
	return slices.Replace(was, from, from+gone, is...)
}

// heads reads and applies row changes. row returns the row to change, or nil if
// the change is invalid. move reads a move.
func (d *decoder) heads(f *form, move func(), row func(i, what int) *value) {
	var set []byte
	for i := -1; d.err == nil; {
		head := d.uint()
		if head == 0 {
			return
		}
		if head == headMove && (f.kind == kindKeyed || f.kind == kindList && f.of.isFlat()) {
			move()
			continue
		}
		if head>>2 == 0 || head>>2 > 2*maxRows {
			d.fail("no such row")
			return
		}
		i += int(head >> 2)
		what := int(head & 3)
		x := row(i, what)
		switch {
		case d.err != nil || what == rowGone || what == rowNew && x != nil:
		case x == nil, what == rowAgain && set == nil:
			d.fail("delta for an absent row")
		case f.of.kind != kindStruct:
			d.changes(f.of, x)
		default:
			if what == rowChanged {
				set = d.set(f.of)
			}
			d.fields(f.of, x, set)
		}
	}
}

func (d *decoder) slots(f *form, x *value) {
	var added []int // in ascending order
	removed, moved := false, false
	move := func() {
		moved = true
		d.splice(x)
	}
	d.heads(f, move, func(i, what int) *value {
		switch what {
		case rowGone:
			if x.slots[i] == nil {
				d.fail("deletion of an absent row")
			}
			delete(x.slots, i)
			removed = true
			return nil
		case rowNew:
			added, removed = append(added, i), removed || x.slots[i] != nil
			if d.rows--; d.rows < 0 {
				d.fail("too many rows")
				return nil
			}
			var k *value
			if f.kind == kindMap {
				k = d.whole(f.key)
			}
			row := d.whole(f.of)
			if k != nil {
				row = &value{of: k, list: []*value{row}}
			}
			x.slots[i] = row
			return row
		}
		if row := x.slots[i]; row != nil && f.kind == kindMap {
			return row.list[0]
		} else {
			return row
		}
	})
	if f.kind == kindKeyed && d.err == nil {
		d.order(x, added, removed || moved)
	}
	if removed {
		x.keys = nil
	}
	if len(added) > 0 && d.err == nil && !x.hasUniqueKeys(f, added) {
		d.fail("duplicate row key")
	}
}

// manyRows is the number of rows from which a value keeps their keys, so that adding one takes constant time.
const manyRows = 256

// hasUniqueKeys reports whether the rows have different keys, after those in the given slots were added.
func (x *value) hasUniqueKeys(f *form, added []int) bool {
	if x.keys != nil {
		for _, slot := range added {
			x.keys[f.keyOf(x.slots[slot])] = true
		}
		return len(x.keys) == len(x.slots)
	}
	keys := map[key]bool{}
	for _, row := range x.slots {
		keys[f.keyOf(row)] = true
	}
	if len(keys) >= manyRows {
		x.keys = keys
	}
	return len(keys) == len(x.slots)
}

func (f *form) keyOf(row *value) key {
	k := row.of
	if f.kind == kindKeyed {
		k = row.list[slices.Index(f.of.fields, f.key)]
	}
	return key{k.number, k.text}
}

// splice reads and applies a splice of a keyed list's order, and returns its position.
func (d *decoder) splice(x *value) int {
	from := d.count(len(x.order))
	x.order = replace(d, x.order, from, func(n int) []int {
		var come []int
		for range n {
			if d.err != nil {
				return nil
			}
			come = append(come, d.count(2*maxRows))
		}
		return come
	})
	return from
}

// order reads the new order of a keyed list, which has got the given slots. disturbed is set if others have gone or moved.
func (d *decoder) order(x *value, added []int, disturbed bool) {
	had := len(x.order)
	if from := d.splice(x); !disturbed && from == had && slices.Equal(x.order[had:], added) { // they were appended
		return
	}
	here := slices.Sorted(slices.Values(x.order))
	if d.err == nil && !slices.Equal(here, slices.Sorted(maps.Keys(x.slots))) {
		d.fail("row order does not match the rows")
	}
}

// sorted returns the rows of a map sorted by key, or the rows of a list in
// order.
func (x *value) sorted(f *form) []*value {
	rows := x.rows(f)
	if f.kind == kindMap {
		slices.SortFunc(rows, func(a, b *value) int { return f.keyOf(a).compare(f.keyOf(b)) })
	}
	return rows
}

// rows returns the rows of a map in any order, or the rows of a list in order.
func (x *value) rows(f *form) []*value {
	if f.kind == kindList {
		return x.list
	}
	rows := make([]*value, 0, len(x.slots))
	if f.kind == kindKeyed {
		for _, slot := range x.order {
			rows = append(rows, x.slots[slot])
		}
		return rows
	}
	return slices.AppendSeq(rows, maps.Values(x.slots))
}
