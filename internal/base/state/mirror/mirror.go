// Package mirror finds the rows of a large slice, array or map that have
// changed, by comparing their memory with a copy. That is much faster than
// encoding them, and needs no help from the code that changes them.
//
// A mirror may report a row whose value is the same, but never misses a change.
// Strings are compared by address and length: the copy keeps them alive, so
// that no other string can take their address. A row that refers to memory
// which the mirror cannot compare, such as that of an interface, is volatile:
// every scan reports it.
package mirror

import (
	"cmp"
	"reflect"
	"unsafe"

	"github.com/limpet-games/limpet/internal/base/sys/prefetch"
)

// Key identifies a row: by its index, or by the integer or string that is its
// key in a map. Signed integers are sign-extended.
type Key struct {
	Number uint64
	Text   string
}

// Compare orders keys, with numbers as signed integers.
func (k Key) Compare(other Key) int {
	return cmp.Or(cmp.Compare(int64(k.Number), int64(other.Number)), cmp.Compare(k.Text, other.Text))
}

// Change is a row that is new, has been deleted from a map, or may have changed.
type Change struct {
	Key Key
	// Row points to the row, or is the element itself if that is a pointer. For a
	// map of other values it points to a copy, which is valid until the row is
	// reported again.
	Row      unsafe.Pointer
	Gone     bool // Row is nil
	Volatile bool
}

// Mirror holds a copy of a collection's rows. It is not safe for concurrent use.
type Mirror struct {
	shape *Shape
	at    unsafe.Pointer // identity of the collection
	n     int            // its length
	slots
	table *table // nil unless it is a map

	updates  uint64 // counts scans and checks
	volatile int    // rows
	changes  []Change
	capture  capture // scratch
}

// slots holds the copies. The slot of a list's row is its index.
type slots struct {
	count    int
	copies   unsafe.Pointer
	pointers []unsafe.Pointer // the elements, if they are pointers
	targets  []targets        // nil if rows are simple
}

// New returns a mirror of an empty collection.
func New(s *Shape) *Mirror {
	m := &Mirror{shape: s}
	if s.kind == reflect.Map {
		m.table = newTable(s.of)
	}
	return m
}

// Last returns what Shape.Locate returned at the last Scan or Check.
func (m *Mirror) Last() (at unsafe.Pointer, n int) { return m.at, m.n }

// Type returns the type of the collection.
func (m *Mirror) Type() reflect.Type { return m.shape.of }

// Volatile returns the number of volatile rows.
func (m *Mirror) Volatile() int { return m.volatile }

// Scan compares all rows of the collection at p, which need not be the same
// collection as before, and updates the copy. A list's changes are in ascending
// order, and do not include truncated rows. The result may be modified, and is
// valid until the next call.
func (m *Mirror) Scan(p unsafe.Pointer) []Change {
	if had := m.begin(p); m.table != nil {
		m.scanMap(p)
	} else {
		m.scanList(min(had, m.n))
		m.resize(had)
	}
	return m.changes
}

// Check is like Scan, but assumes that only the rows with the given keys have
// changed, and reports those without comparing them. It also reports rows that
// were appended to a list, and scans a map whose length disproves the
// assumption. Changes are in no particular order, and may repeat.
func (m *Mirror) Check(p unsafe.Pointer, keys []Key) []Change {
	had := m.begin(p)
	if m.table != nil {
		m.checkMap(p, keys)
		return m.changes
	}
	for _, k := range keys {
		if k.Number < uint64(min(had, m.n)) {
			m.update(int(k.Number), k, m.element(int(k.Number)))
		}
	}
	m.resize(had)
	return m.changes
}

// maxKept is the number of changes for which a mirror keeps memory.
const maxKept = 4096

// begin starts a scan or a check, and returns the previous length.
func (m *Mirror) begin(p unsafe.Pointer) (had int) {
	had = m.n
	m.updates++
	m.at, m.n = m.shape.Locate(p)
	clear(m.changes)
	if m.changes = m.changes[:0]; cap(m.changes) > max(maxKept, 4*m.volatile) {
		m.changes = nil
	}
	if m.n-had > maxKept {
		m.changes = make([]Change, 0, m.n-had)
	}
	return had
}

func (s *Shape) newSlots(n int) slots {
	all := slots{count: n, copies: s.row.alloc(n)}
	if s.indirect {
		all.pointers = make([]unsafe.Pointer, n)
	}
	if !s.row.simple() {
		all.targets = make([]targets, n)
	}
	return all
}

// reserve ensures that there are n slots.
func (m *Mirror) reserve(n int) {
	if n <= m.count {
		return
	}
	old := m.slots
	m.slots = m.shape.newSlots(max(n, old.count+old.count/4))
	m.shape.row.copy(m.copies, old.copies, old.count)
	copy(m.pointers, old.pointers)
	copy(m.targets, old.targets)
}

// same reports whether slot i holds the row at p.
func (m *Mirror) same(i int, p unsafe.Pointer) bool {
	if m.shape.indirect && (p != m.pointers[i] || p == nil) {
		return p == m.pointers[i]
	}
	row := m.shape.row
	return equal(p, row.index(m.copies, i), row.size) && (m.targets == nil || m.targets[i].same())
}

// update copies the row at p into slot i, and reports it.
func (m *Mirror) update(i int, k Key, p unsafe.Pointer) {
	c := Change{Key: k, Row: p}
	if p == nil {
		m.release(i)
		m.changes = append(m.changes, c)
		return
	}
	row := m.shape.row
	to := row.index(m.copies, i)
	row.copy(to, p, 1)
	if m.shape.indirect {
		m.pointers[i] = p
	} else if m.table != nil {
		c.Row = to
	}
	if m.targets != nil {
		t := &m.targets[i]
		if t.volatile {
			m.volatile--
		}
		if m.capture.copyTargets(t, row, p); t.volatile {
			m.volatile++
		}
		c.Volatile = t.volatile
	}
	m.changes = append(m.changes, c)
}

// release empties slot i, so that it keeps nothing alive.
func (m *Mirror) release(i int) {
	if row := m.shape.row; !row.plain {
		reflect.NewAt(row.t, row.index(m.copies, i)).Elem().SetZero()
	}
	if m.shape.indirect {
		m.pointers[i] = nil
	}
	if m.targets != nil {
		if m.targets[i].volatile {
			m.volatile--
		}
		m.targets[i] = targets{}
	}
}

// group is the number of plain rows that are compared together.
const group = 64

// ahead is the number of slots by which a prefetch precedes a comparison. A processor drops prefetches that come all at once.
const ahead = 6

// prefetch loads what the comparisons after that of slot i will read, as far as it is scattered in memory.
func (m *Mirror) prefetch(i int) {
	if i += ahead; i < len(m.pointers) {
		prefetch.Bytes(m.pointers[i], m.shape.row.size)
	}
	if i+ahead < len(m.targets) {
		prefetch.Slice(m.targets[i+ahead].list)
		for _, x := range m.targets[i].list {
			prefetch.Bytes(x.at, x.size)
			prefetch.Bytes(x.copy, x.size)
		}
	}
}

// element returns row i of a list.
func (m *Mirror) element(i int) unsafe.Pointer {
	if m.shape.indirect {
		return unsafe.Slice((*unsafe.Pointer)(m.at), m.n)[i]
	}
	return m.shape.row.index(m.at, i)
}

// scanList compares the first n rows of a list.
func (m *Mirror) scanList(n int) {
	row := m.shape.row
	for from := 0; from < n; from += group {
		to := min(from+group, n)
		if !m.shape.indirect && row.simple() && equal(m.element(from), row.index(m.copies, from), uintptr(to-from)*row.size) {
			continue
		}
		for i := from; i < to; i++ {
			m.prefetch(i)
			if p := m.element(i); !m.same(i, p) {
				m.update(i, Key{Number: uint64(i)}, p)
			}
		}
	}
}

// resize handles the rows that were appended to a list or cut off.
func (m *Mirror) resize(had int) {
	m.reserve(m.n)
	for i := had; i < m.n; i++ {
		m.update(i, Key{Number: uint64(i)}, m.element(i))
	}
	for i := m.n; i < had; i++ {
		m.release(i)
	}
}
