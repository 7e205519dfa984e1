package codec

import (
	"encoding/binary"
	"reflect"
	"slices"
	"strings"
	"unsafe"
)

// Plan encodes values of type T as [Encoding] does, but reads them directly from memory. It is for the runtime's own
// records, which have dozens of fields that are mostly empty, and are encoded with every write to a journal. It leaves
// maps, floats and other rare types to Encoding. It is safe for concurrent use.
type Plan[T any] struct{ root *plan }

// NewPlan returns the Plan for T.
func NewPlan[T any]() Plan[T] {
	return Plan[T]{planOf(nodeOf(reflect.TypeFor[T]()), map[*node]*plan{})}
}

// Append appends the encoding of *v.
func (p Plan[T]) Append(b []byte, v *T) ([]byte, error) { return p.root.append(b, unsafe.Pointer(v)) }

// plan describes one type.
type plan struct {
	class  class // custom if it is left to Encoding
	array  bool  // an array of bytes, or a struct that is encoded as an array
	size   uintptr
	elem   *plan
	fields []plannedField
	t      reflect.Type
}

type plannedField struct {
	key    string
	offset uint32
	omit   omission
	*plan
}

// omission is the condition on which a field is omitted.
type omission uint8

const (
	notOmitted omission = iota
	ifNil
	ifNoLength // of a string or slice
	ifNoEntries
	ifZeroNumber
	ifZero
	byOtherRule // which is left to Encoding
)

// sequence is the beginning of a string or a slice.
type sequence struct {
	data unsafe.Pointer
	len  int
}

func planOf(n *node, made map[*node]*plan) *plan {
	if p := made[n]; p != nil {
		return p
	}
	p := &plan{class: n.class, array: n.array, size: n.t.Size(), t: n.t}
	made[n] = p
	switch {
	case n.class == octets:
		p.array = n.t.Kind() == reflect.Array
	case n.t.Kind() == reflect.Array, n.fault != nil, len(n.embedded)+len(n.lost) > 0:
		p.class = custom
	case n.class == pointer, n.class == list:
		p.elem = planOf(n.elem, made)
	}
	for _, f := range n.fields {
		planned := plannedField{key: string(f.key), plan: planOf(f.node, made), omit: omissionOf(n.t.FieldByIndex(f.index), f.node)}
		for depth := range f.index {
			planned.offset += uint32(n.t.FieldByIndex(f.index[:depth+1]).Offset)
		}
		if n.array {
			planned.key, planned.omit = "", notOmitted
		}
		if planned.omit == byOtherRule {
			p.class = custom
		}
		p.fields = append(p.fields, planned)
	}
	return p
}

func omissionOf(f reflect.StructField, n *node) omission {
	options := strings.Split(tagOf(f), ",")[1:]
	empty, zero := slices.Contains(options, "omitempty"), slices.Contains(options, "omitzero")
	zeroer := reflect.TypeFor[interface{ IsZero() bool }]()
	definesZero := f.Type.Implements(zeroer) || reflect.PointerTo(f.Type).Implements(zeroer)
	switch {
	case !empty && !zero:
		return notOmitted
	case zero && !empty && !definesZero:
		return ifZero
	case zero, f.Type.Kind() == reflect.Array:
		return byOtherRule
	}
	switch n.class {
	case pointer:
		return ifNil
	case text, octets, list:
		return ifNoLength
	case table:
		return ifNoEntries
	case boolean, signed, unsigned:
		return ifZeroNumber
	}
	return byOtherRule
}

func (f *plannedField) omitted(at unsafe.Pointer) bool {
	switch f.omit {
	case ifNil:
		return *(*unsafe.Pointer)(at) == nil
	case ifNoLength:
		return (*sequence)(at).len == 0
	case ifNoEntries:
		return *(*unsafe.Pointer)(at) == nil || reflect.NewAt(f.t, at).Elem().Len() == 0
	case ifZeroNumber:
		return f.bits(at) == 0
	case ifZero:
		return isBlank(unsafe.Slice((*byte)(at), f.size)) || reflect.NewAt(f.t, at).Elem().IsZero()
	}
	return false
}

func isBlank(memory []byte) bool {
	return !slices.ContainsFunc(memory, func(b byte) bool { return b != 0 })
}

// bits returns an integer or a boolean, without extending its sign.
func (p *plan) bits(at unsafe.Pointer) uint64 {
	switch memory := unsafe.Slice((*byte)(at), p.size); p.size {
	case 1:
		return uint64(memory[0])
	case 2:
		return uint64(binary.NativeEndian.Uint16(memory))
	case 4:
		return uint64(binary.NativeEndian.Uint32(memory))
	default:
		return binary.NativeEndian.Uint64(memory)
	}
}

func (p *plan) append(b []byte, at unsafe.Pointer) ([]byte, error) {
	switch p.class {
	case boolean:
		return append(b, isSimple|20|byte(p.bits(at))), nil
	case unsigned:
		return AppendUint(b, p.bits(at)), nil
	case signed:
		unused := 64 - 8*p.size
		return appendInt(b, int64(p.bits(at)<<unused)>>unused), nil
	case text:
		return AppendText(b, *(*string)(at)), nil
	case record:
		return p.appendFields(b, at)
	case pointer, octets, list:
		if p.array {
			return AppendBytes(b, unsafe.Slice((*byte)(at), p.size)), nil
		}
		return p.appendTarget(b, at)
	}
	encoded, err := Encoding.Marshal(reflect.NewAt(p.t, at).Interface())
	return append(b, encoded...), err
}

// appendTarget appends what a pointer or a slice refers to.
func (p *plan) appendTarget(b []byte, at unsafe.Pointer) (_ []byte, err error) {
	target := *(*unsafe.Pointer)(at)
	switch {
	case target == nil:
		return append(b, null), nil
	case p.class == pointer:
		return p.elem.append(b, target)
	case p.class == octets:
		return AppendBytes(b, *(*[]byte)(at)), nil
	}
	n := (*sequence)(at).len
	b = AppendArray(b, n)
	for i := 0; i < n && err == nil; i++ {
		b, err = p.elem.append(b, unsafe.Add(target, uintptr(i)*p.elem.size))
	}
	return b, err
}

func (p *plan) appendFields(b []byte, at unsafe.Pointer) (_ []byte, err error) {
	start, count := len(b), uint64(0)
	b = append(b, 0) // for the header
	for i := 0; i < len(p.fields) && err == nil; i++ {
		f := &p.fields[i]
		if value := unsafe.Add(at, f.offset); !f.omitted(value) {
			b, err = f.append(append(b, f.key...), value)
			count++
		}
	}
	kind := byte(isMap)
	if p.array {
		kind = isArray
	}
	head := appendHead(make([]byte, 0, 9), kind, count)
	b[start] = head[0]
	return slices.Insert(b, start+1, head[1:]...), err
}
