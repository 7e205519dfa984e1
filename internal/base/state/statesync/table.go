package statesync

import "cmp"

// table double-buffers the rows of a list or a map: one side as clients have
// them, the other as last read. The sides swap after each comparison.
type table struct {
	form  *form
	rows  *layout
	mover *mover
	sides [2]side
	kids  []*table // the lists and maps inside the rows, len(rows.kids) per row

	changed []uint64 // set of changed fields per row; nil if not tracked
	set     uint64   // the set of the last row whose numbers were encoded
	cells   []int    // the cells of the fields in that set

	// A keyed row keeps its slot for as long as it exists.
	byNumber map[uint64]int32
	byText   map[string]int32
	keys     []key  // by slot
	taken    []bool // slots assigned to a key
	free     []int32

	seen map[key]struct{} // scratch for a positional list with keys

	tracker *tracker // nil unless the table is large or marked
}

// side is one of the two buffers of a table.
type side struct {
	nums  []uint64
	texts []string
	live  []byte // keyed rows: 0 if the slot is empty
	count int    // of rows
	order []int32
}

// row is a view of one row's cells on one side.
type row struct {
	nums  []uint64
	texts []string
	kids  []*table
	side  int
}

func newTable(f *form, rows *layout, m *mover) *table {
	t := &table{form: f, rows: rows, mover: m}
	if f != nil && f.keyed() {
		if f.key.kind == kindText && !f.key.digits {
			t.byText = map[string]int32{}
		} else {
			t.byNumber = map[uint64]int32{}
		}
	}
	if f != nil && f.of.leaves != nil {
		t.changed = []uint64{}
	}
	return t
}

func (f *form) keyed() bool { return f.kind == kindMap || f.kind == kindKeyed }

// grow allocates space for n rows.
func (t *table) grow(n int) {
	for i := range t.sides {
		s := &t.sides[i]
		if more := n*t.rows.nums - len(s.nums); more > 0 {
			s.nums = append(s.nums, make([]uint64, more)...)
		}
		if more := n*t.rows.texts - len(s.texts); more > 0 {
			s.texts = append(s.texts, make([]string, more)...)
		}
	}
	if more := n - len(t.changed); more > 0 && t.changed != nil {
		t.changed = append(t.changed, make([]uint64, more)...)
	}
	for len(t.kids) < n*len(t.rows.kids) {
		f := t.rows.kids[len(t.kids)%len(t.rows.kids)]
		t.kids = append(t.kids, newTable(f, &f.rows, t.mover))
	}
}

// numbers returns one numeric column on both sides: as clients have it, and as
// it is being read. Consecutive rows are width elements apart.
func (t *table) numbers(side, cell int) (was, is []uint64, width int) {
	was, is = t.sides[1-side].nums[cell:], t.sides[side].nums[cell:]
	return was[:len(is)], is, t.rows.nums
}

// changedIn returns the set of changed fields of a row.
func (t *table) changedIn(i int) uint64 {
	if t.changed == nil {
		return unclear
	}
	return t.changed[i]
}

func (t *table) row(side, i int) (r row) {
	r.move(t, side, i)
	return r
}

// move points r at another row of the same table. In loops, that is cheaper
// than creating a row.
func (r *row) move(t *table, side, i int) {
	s := &t.sides[side]
	r.side = side
	r.nums = s.nums[i*t.rows.nums:][:t.rows.nums]
	if n := t.rows.texts; n > 0 {
		r.texts = s.texts[i*n:][:n]
	}
	if n := len(t.rows.kids); n > 0 {
		r.kids = t.kids[i*n:][:n]
	}
}

// key identifies a row by a number or a string.
type key struct {
	number uint64
	text   string
}

func (k key) compare(other key) int {
	return cmp.Or(cmp.Compare(int64(k.number), int64(other.number)), cmp.Compare(k.text, other.text))
}

func (t *table) find(k key) (slot int32, ok bool) {
	if t.byText != nil {
		slot, ok = t.byText[k.text]
	} else {
		slot, ok = t.byNumber[k.number]
	}
	return slot, ok
}

// add assigns a slot to a key.
func (t *table) add(k key) int32 {
	slot := int32(len(t.taken))
	if n := len(t.free); n > 0 {
		slot, t.free = t.free[n-1], t.free[:n-1]
		t.taken[slot], t.keys[slot] = true, k
	} else {
		t.taken, t.keys = append(t.taken, true), append(t.keys, k)
		for i := range t.sides {
			t.sides[i].live = append(t.sides[i].live, 0)
		}
		t.grow(len(t.taken))
	}
	if t.byText != nil {
		t.byText[k.text] = slot
	} else {
		t.byNumber[k.number] = slot
	}
	return slot
}

// begin clears a side before it is read.
func (t *table) begin(side int) {
	t.recycle(side)
	t.clear(side)
}

// recycle frees the slots of rows that clients do not have, because they were
// deleted or omitted. side is the one to be read.
func (t *table) recycle(side int) {
	if had := &t.sides[1-side]; had.count != len(t.taken)-len(t.free) {
		for i, taken := range t.taken {
			if taken && had.live[i] == 0 {
				t.release(int32(i))
			}
		}
	}
	if len(t.free) == len(t.taken) { // no rows are left, so restart the numbering
		t.taken, t.keys, t.free = t.taken[:0], t.keys[:0], t.free[:0]
		for i := range t.sides {
			t.sides[i].live = t.sides[i].live[:0]
		}
	}
}

func (t *table) release(slot int32) {
	if t.byText != nil {
		delete(t.byText, t.keys[slot].text)
	} else {
		delete(t.byNumber, t.keys[slot].number)
	}
	t.taken[slot], t.keys[slot] = false, key{}
	t.free = append(t.free, slot)
}

// drop omits a keyed row from a side.
func (t *table) drop(side, slot int) {
	t.untrack()
	if s := &t.sides[side]; s.live[slot] != 0 {
		s.live[slot] = 0
		s.count--
	}
}

// touch records that a row was modified after it was read.
func (t *table) touch(i int) {
	t.untrack()
	if t.changed != nil {
		t.changed[i] |= unclear
	}
}

// clear empties one side.
func (t *table) clear(side int) {
	t.untrack()
	s := &t.sides[side]
	s.count, s.order = 0, s.order[:0]
	clear(s.live)
}
