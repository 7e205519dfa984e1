package statesync

import (
	"math"
	"reflect"
	"unsafe"
)

// leaf describes how to read one value of a row from the game's memory.
type leaf struct {
	how    how
	cell   int
	offset uintptr
	per    float64
	set    uint64 // the field's bit, or unclear
	form   *form
}

// how selects a fast path for the most common types.
type how uint8

const (
	byForm how = iota
	asFloat
	asInt
	asUint
	asApplied
	asText
)

// unclear, in a set of changed fields, means that fields other than plain
// numbers may have changed.
const unclear = 1 << 63

// planRows computes the leaves of all rows that are structs, or the numbers of a list, and the shapes of tables.
func (f *form) planRows() {
	if f == nil {
		return
	}
	for _, x := range f.fields {
		x.planRows()
	}
	f.of.planRows()
	f.planTracking()
	if row := f.of; f.kind >= kindList && row.kind == kindStruct && len(row.fields) < 64 {
		row.leaves = []leaf{}
		for i, x := range row.fields {
			set := uint64(unclear)
			if x.kind == kindNumber {
				set = 1 << i
			}
			row.addLeaves(x, x.offset, set)
		}
	} else if f.kind == kindList && row.kind == kindNumber {
		row.addLeaves(row, 0, unclear)
	}
}

func (f *form) addLeaves(x *form, offset uintptr, set uint64) {
	if x.kind == kindStruct {
		for _, y := range x.fields {
			f.addLeaves(y, offset+y.offset, unclear)
		}
		return
	}
	l := leaf{cell: x.cells.num, offset: offset, per: x.per, set: set, form: x}
	switch {
	case x.kind == kindText && !x.digits:
		l.how, l.cell = asText, x.cells.text
	case x.kind != kindNumber:
	case x.source == fromFloat64:
		l.how = asFloat
	case x.source == source(reflect.Int64) || x.source == source(reflect.Int) && unsafe.Sizeof(0) == 8:
		l.how = asInt
	case x.source == source(reflect.Uint64):
		l.how = asUint
	case x.source == fromApplied:
		l.how = asApplied
	}
	f.leaves = append(f.leaves, l)
}

// batch collects rows to read them field by field, because dispatching on a
// field's type costs more than reading it.
type batch struct {
	r    *reader
	t    *table
	n    int
	rows [64]int32
	at   [64]unsafe.Pointer // in the game's memory
	of   [64]uint64         // the member of each row
}

// add adds a row. Its values are available after flush.
func (b *batch) add(i int32, p unsafe.Pointer) {
	if b.t.changed == nil {
		to := b.t.row(b.r.side, int(i))
		b.enter(i)
		b.r.read(b.t.form.of, p, &to)
		return
	}
	if b.n == len(b.rows) {
		b.flush()
	}
	b.rows[b.n], b.at[b.n], b.of[b.n] = i, p, b.r.member
	b.n++
	b.t.changed[i] = 0
}

// enter records which row is read next, if it is an entry of an Own.
func (b *batch) enter(i int32) {
	if own := b.r.own; own != nil && own.t == b.t {
		b.r.entry = i
	}
}

func (b *batch) flush() {
	if b.n == 0 {
		return
	}
	for i := range b.t.form.of.leaves {
		switch l := &b.t.form.of.leaves[i]; l.how {
		case asFloat:
			b.floats(l)
		case asInt:
			b.integers(l, -maxNumber)
		case asUint:
			b.integers(l, 0)
		case asApplied:
			b.applied(l)
		case asText:
			b.texts(l)
		default:
			b.others(l)
		}
	}
	b.n = 0
}

func (b *batch) floats(l *leaf) {
	was, is, width := b.t.numbers(b.r.side, l.cell)
	offset, per := l.offset, l.per
	for j, i := range b.rows[:b.n] {
		p := (*float64)(unsafe.Add(b.at[j], offset))
		n := math.Float64bits(float64(*p*per)+shift) - shiftBits
		if n+1<<51 >= 1<<52 {
			n = uint64(b.r.round(l.form, *p))
		}
		c := int(i) * width
		if is[c] = n; n != was[c] {
			b.t.changed[i] |= l.set
		}
	}
}

// integers reads 64-bit integers. lowest is their minimum: 0 or -maxNumber.
func (b *batch) integers(l *leaf, lowest int64) {
	was, is, width := b.t.numbers(b.r.side, l.cell)
	offset, most := l.offset, uint64(maxNumber-lowest)
	for j, i := range b.rows[:b.n] {
		p := unsafe.Add(b.at[j], offset)
		n := *(*uint64)(p)
		if n-uint64(lowest) > most {
			n = uint64(b.r.steps(l.form, p))
		}
		c := int(i) * width
		if is[c] = n; n != was[c] {
			b.t.changed[i] |= l.set
		}
	}
}

// applied reads the value from the room, ignoring the game's memory.
func (b *batch) applied(l *leaf) {
	was, is, width := b.t.numbers(b.r.side, l.cell)
	for j, i := range b.rows[:b.n] {
		c := int(i) * width
		if is[c] = uint64(b.r.lastInput(b.of[j])); is[c] != was[c] {
			b.t.changed[i] |= l.set
		}
	}
}

func (b *batch) texts(l *leaf) {
	was, is := b.t.sides[1-b.r.side].texts, b.t.sides[b.r.side].texts
	for j, i := range b.rows[:b.n] {
		s := *(*string)(unsafe.Add(b.at[j], l.offset))
		c := int(i)*b.t.rows.texts + l.cell
		if !sameMemory(s, is[c]) || !sameMemory(s, was[c]) {
			readText(&is[c], s)
			b.t.changed[i] |= unclear
		}
	}
}

func (b *batch) others(l *leaf) {
	var is, was row
	outer := b.r.member
	for j, i := range b.rows[:b.n] {
		is.move(b.t, b.r.side, int(i))
		was.move(b.t, 1-b.r.side, int(i))
		b.r.member = b.of[j]
		b.enter(i)
		b.r.read(l.form, unsafe.Add(b.at[j], l.offset), &is)
		if l.form.kind >= kindList || l.form.differs(&was, &is) {
			b.t.changed[i] |= l.set
		}
	}
	b.r.member = outer
}

// Adding shift to a number below 2^51 rounds it half to even, and leaves the
// integer in the low bits of the sum.
const (
	shift     = 3 << 51
	shiftBits = 0x4338 << 48 // the bit pattern of shift
)

// sameMemory reports whether two strings share their memory. If it returns
// false, they may still be equal.
func sameMemory(a, b string) bool {
	return len(a) == len(b) && unsafe.StringData(a) == unsafe.StringData(b)
}
