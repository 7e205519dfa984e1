package mirror

import (
	"reflect"
	"unsafe"
)

// visitAll visits the rows of the map at p.
//
// Reflection is several times slower than a range loop. Maps whose keys and
// values have the same sizes have the same layout, regardless of their types,
// so the most common ones are read as maps of words.
func (m *Mirror) visitAll(p unsafe.Pointer) {
	key, size := m.table.key.Type(), m.shape.of.Elem().Size()
	isText := key.Kind() == reflect.String
	commonKey := isText || key.Size() == 8
	wholeWords := size > 0 && size%8 == 0 && size <= 8*maxWords
	switch {
	case !knownMapLayout || !commonKey || !wholeWords:
		m.iterate(reflect.NewAt(m.shape.of, p).Elem())
	case !m.shape.indirect:
		byWords[size/8-1](m, p, isText)
	case isText:
		for k, row := range *(*map[string]unsafe.Pointer)(p) {
			m.visitPointer(Key{Text: k}, row)
		}
	default:
		for k, row := range *(*map[uint64]unsafe.Pointer)(p) {
			m.visitPointer(Key{Number: k}, row)
		}
	}
}

// maxWords is maxInline in words.
const maxWords = maxInline / 8

var byWords = [maxWords]func(*Mirror, unsafe.Pointer, bool){
	visitWords[[1]uint64], visitWords[[2]uint64], visitWords[[3]uint64], visitWords[[4]uint64],
	visitWords[[5]uint64], visitWords[[6]uint64], visitWords[[7]uint64], visitWords[[8]uint64],
	visitWords[[9]uint64], visitWords[[10]uint64], visitWords[[11]uint64], visitWords[[12]uint64],
	visitWords[[13]uint64], visitWords[[14]uint64], visitWords[[15]uint64], visitWords[[16]uint64],
}

// visitWords visits the rows of a map whose values have the size of V. The
// garbage collector does not see the pointers in a V, but finds them in the map.
func visitWords[V any](m *Mirror, p unsafe.Pointer, isText bool) {
	value := unsafe.Pointer(&m.table.words)
	if isText {
		var k string
		for k, *(*V)(value) = range *(*map[string]V)(p) {
			m.visitValue(Key{Text: k}, value)
		}
		return
	}
	var k uint64
	for k, *(*V)(value) = range *(*map[uint64]V)(p) {
		m.visitValue(Key{Number: k}, value)
	}
}

// iterate visits the rows of any map, by reflection.
func (m *Mirror) iterate(rows reflect.Value) {
	t := m.table
	value := t.value.Addr().UnsafePointer()
	for t.it.Reset(rows); t.it.Next(); {
		t.key.SetIterKey(&t.it)
		t.value.SetIterValue(&t.it)
		if k := KeyOf(t.key); m.shape.indirect {
			m.visitPointer(k, *(*unsafe.Pointer)(value))
		} else {
			m.visitValue(k, value)
		}
	}
	t.it.Reset(reflect.Value{})
	t.value.SetZero()
}

// visitPointer leaves the comparison of the row to a later, faster loop.
func (m *Mirror) visitPointer(k Key, p unsafe.Pointer) {
	if i, known := m.visit(k); !known || m.pointers[i] != p {
		m.pointers[i], m.table.states[i] = p, replaced
	}
}

func (m *Mirror) visitValue(k Key, p unsafe.Pointer) {
	i, known := m.visit(k)
	m.prefetch(i) // the following slots are probably next
	if !known || !m.same(i, p) {
		m.update(i, k, p)
	}
}
