package mirror

import (
	"reflect"
	"unsafe"
)

// table assigns slots to the keys of a map.
//
// Go starts each iteration over a map at a random place, but otherwise keeps
// nearly the same order. Slots are in that order, so a scan rarely looks up a
// key, and reads memory sequentially. Any other order is only slower.
type table struct {
	keys     []Key // by slot
	states   []state
	free     []int32
	byNumber map[uint64]int32
	byText   map[string]int32

	memory targets // of a map of pointers itself, as of the last scan; empty after a check

	order  []int32 // slots in the order of the last scan
	next   int     // the slot that the scan expects
	misses int     // how often it found another

	it         reflect.MapIter
	key, value reflect.Value    // scratch
	words      [maxWords]uint64 // scratch for visitWords
}

// state is the state of a slot. Outside a scan, it is vacant or taken.
type state uint8

const (
	vacant state = iota
	taken
	visited
	replaced // visited, and the key is new or has another pointer
)

func newTable(of reflect.Type) *table {
	return &table{key: reflect.New(of.Key()).Elem(), value: reflect.New(of.Elem()).Elem()}
}

// reserve allocates space for n keys in a table that has never had any.
func (t *table) reserve(n int) {
	if t.byNumber != nil || t.byText != nil {
		return
	}
	t.keys, t.states, t.order = make([]Key, 0, n), make([]state, 0, n), make([]int32, 0, n)
	if t.key.Kind() == reflect.String {
		t.byText = make(map[string]int32, n)
	} else {
		t.byNumber = make(map[uint64]int32, n)
	}
}

func (t *table) find(k Key) (int, bool) {
	if t.byText != nil {
		i, ok := t.byText[k.Text]
		return int(i), ok
	}
	i, ok := t.byNumber[k.Number]
	return int(i), ok
}

func (t *table) index(k Key, i int) {
	if t.byText != nil {
		t.byText[k.Text] = int32(i)
	} else {
		t.byNumber[k.Number] = int32(i)
	}
}

// add assigns a slot to a new key.
func (m *Mirror) add(k Key) int {
	t := m.table
	i := len(t.keys)
	if n := len(t.free); n > 0 {
		i, t.free = int(t.free[n-1]), t.free[:n-1]
		t.keys[i], t.states[i] = k, taken
	} else {
		t.keys, t.states = append(t.keys, k), append(t.states, taken)
		m.reserve(i + 1)
	}
	t.index(k, i)
	return i
}

// remove frees a slot, and reports its row as gone.
func (m *Mirror) remove(i int) {
	t := m.table
	k := t.keys[i]
	m.changes = append(m.changes, Change{Key: k, Gone: true})
	m.release(i)
	delete(t.byText, k.Text)
	delete(t.byNumber, k.Number)
	t.keys[i], t.states[i], t.free = Key{}, vacant, append(t.free, int32(i))
}

// visit returns the slot of the next key of a scan.
func (m *Mirror) visit(k Key) (i int, known bool) {
	t := m.table
	if i, known = t.next, true; i >= len(t.keys) || t.keys[i] != k || t.states[i] == vacant {
		if i, known = t.find(k); !known {
			i = m.add(k)
		}
		if i != t.next {
			t.misses++
		}
	}
	t.next, t.order, t.states[i] = i+1, append(t.order, int32(i)), visited
	return i, known
}

func (m *Mirror) scanMap(p unsafe.Pointer) {
	t := m.table
	if len(t.memory.list) > 0 && t.memory.list[0].at == m.at && t.memory.same() {
		m.scanRows()
		return
	}
	if m.shape.groups != nil {
		m.capture.copyMap(&t.memory, m.shape.groups, m.at)
	}
	t.reserve(m.n)
	m.reserve(m.n)
	t.order, t.next, t.misses = t.order[:0], 0, 0
	m.visitAll(p)
	for i, s := range t.states {
		if m.shape.indirect { // other rows have been compared
			m.prefetch(i)
		}
		switch {
		case s == vacant:
			continue
		case s == taken:
			m.remove(i)
			continue
		case m.shape.indirect && (s == replaced || !m.same(i, m.pointers[i])):
			m.update(i, t.keys[i], m.pointers[i])
		}
		t.states[i] = taken
	}
	if slack := m.n/8 + 16; t.misses > slack || len(t.free) > m.n+slack {
		m.reorder()
	}
}

// scanRows is scanMap for a map that has the same keys and pointers as before.
func (m *Mirror) scanRows() {
	t := m.table
	for i, s := range t.states {
		m.prefetch(i)
		if s == taken && !m.same(i, m.pointers[i]) {
			m.update(i, t.keys[i], m.pointers[i])
		}
	}
}

// KeyOf returns the Key for a string or an integer.
func KeyOf(v reflect.Value) Key {
	switch {
	case v.CanInt():
		return Key{Number: uint64(v.Int())}
	case v.CanUint():
		return Key{Number: v.Uint()}
	}
	return Key{Text: v.String()}
}

// reorder moves the rows to new slots, in the order of the last scan.
func (m *Mirror) reorder() {
	t, old, row := m.table, m.slots, m.shape.row
	keys := make([]Key, m.n)
	m.slots = m.shape.newSlots(m.n)
	for i, from := range t.order {
		keys[i], t.states[i] = t.keys[from], taken
		t.index(keys[i], i)
		row.copy(row.index(m.copies, i), row.index(old.copies, int(from)), 1)
		if m.pointers != nil {
			m.pointers[i] = old.pointers[from]
		}
		if m.targets != nil {
			m.targets[i] = old.targets[from]
		}
	}
	t.keys, t.states, t.free = keys, t.states[:m.n], nil
}

func (m *Mirror) checkMap(p unsafe.Pointer, keys []Key) {
	t := m.table
	t.reserve(m.n)
	if len(keys) > 0 {
		t.memory = targets{}
	}
	for _, k := range keys {
		row, present := m.lookup(p, k)
		i, known := t.find(k)
		switch {
		case present && known:
			m.update(i, k, row)
		case present:
			m.update(m.add(k), k, row)
		case known:
			m.remove(i)
		}
	}
	if len(t.keys)-len(t.free) != m.n {
		m.scanMap(p)
	}
}

// lookup returns a row of the map at p.
func (m *Mirror) lookup(p unsafe.Pointer, k Key) (row unsafe.Pointer, present bool) {
	t := m.table
	switch {
	case t.key.CanInt():
		t.key.SetInt(int64(k.Number))
	case t.key.CanUint():
		t.key.SetUint(k.Number)
	default:
		t.key.SetString(k.Text)
	}
	v := reflect.NewAt(m.shape.of, p).Elem().MapIndex(t.key)
	switch {
	case !v.IsValid() || KeyOf(t.key) != k:
		return nil, false
	case m.shape.indirect:
		return v.UnsafePointer(), true
	}
	t.value.Set(v)
	return t.value.Addr().UnsafePointer(), true
}
