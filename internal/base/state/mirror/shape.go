package mirror

import (
	"reflect"
	"time"
	"unsafe"
)

// Rule says how a mirror treats what a value refers to. The value's own memory
// is always compared.
type Rule uint8

// Values of Rule.
const (
	// Follow compares the targets of pointers, slices and maps too. An
	// interface that is not nil makes its row volatile.
	Follow Rule = iota
	// Skip ignores the value's references.
	Skip
	// Opaque makes the row volatile if any reference in the value is not nil.
	Opaque
	// Volatile makes every row with such a value volatile.
	Volatile
)

// Rules select the Rule for parts of a row. A nil function selects Follow.
type Rules struct {
	Field func(reflect.StructField) Rule
	Type  func(reflect.Type) Rule
}

// Shape describes a type of slice, array or map. It is immutable.
type Shape struct {
	of       reflect.Type
	kind     reflect.Kind
	row      *layout
	indirect bool    // the elements are pointers to rows
	groups   *layout // of a map of pointers, without what they refer to; may be nil
}

// layout lists the references in a type.
type layout struct {
	t        reflect.Type
	size     uintptr
	refs     []ref
	volatile bool
	plain    bool // the garbage collector finds no pointers in it
}

// ref is a word that refers to other memory.
type ref struct {
	offset uintptr
	kind   reflect.Kind
	to     *layout // of the target, or of a map's groups; nil if it cannot be compared
}

// maxRefs is the number of references in a type above which it is volatile.
const maxRefs = 256

// NewShape returns the shape of a slice, array or map type. It returns nil for
// a map whose keys are neither strings nor integers.
func NewShape(t reflect.Type, rules Rules) *Shape {
	if t.Kind() == reflect.Map {
		if k := t.Key().Kind(); k != reflect.String && (k < reflect.Int || k > reflect.Uintptr) {
			return nil
		}
	}
	s, row := &Shape{of: t, kind: t.Kind()}, t.Elem()
	if row.Kind() == reflect.Pointer {
		s.indirect, row = true, row.Elem()
	}
	c := compiler{rules, map[reflect.Type]*layout{}, map[reflect.Type]*layout{}}
	s.row = c.layout(row)
	if s.indirect && s.kind == reflect.Map && knownMapLayout {
		g := groupType(t)
		s.groups = &layout{t: g, size: g.Size()}
	}
	return s
}

// RowSize returns the size of a row in bytes, without what it refers to.
func (s *Shape) RowSize() uintptr { return s.row.size }

// Locate returns the identity and the length of the collection at p. The
// identity is what reflect.Value.UnsafePointer returns for a slice or a map.
func (s *Shape) Locate(p unsafe.Pointer) (at unsafe.Pointer, n int) {
	switch s.kind {
	case reflect.Array:
		return p, s.of.Len()
	case reflect.Slice:
		return (*sliceHeader)(p).data, (*sliceHeader)(p).len
	}
	return *(*unsafe.Pointer)(p), reflect.NewAt(s.of, p).Elem().Len()
}

type sliceHeader struct {
	data     unsafe.Pointer
	len, cap int
}

type compiler struct {
	Rules
	made   map[reflect.Type]*layout
	groups map[reflect.Type]*layout // by type of map
}

func (c *compiler) layout(t reflect.Type) *layout {
	l := c.made[t]
	if l == nil {
		l = &layout{t: t, size: t.Size(), plain: isPlain(t)}
		c.made[t] = l // before its contents, which may refer to it
		c.add(l, t, 0, Follow)
	}
	return l
}

// add lists the references of a value of type t within l.
func (c *compiler) add(l *layout, t reflect.Type, offset uintptr, rule Rule) {
	if rule == Follow && c.Type != nil {
		rule = c.Type(t)
	}
	l.volatile = l.volatile || rule == Volatile || len(l.refs) > maxRefs
	if l.volatile || rule == Skip || t == reflect.TypeFor[time.Time]() { // a time's location is immutable
		return
	}
	switch t.Kind() {
	case reflect.Struct:
		for f := range t.Fields() {
			inner := rule
			if rule == Follow && c.Field != nil {
				inner = c.Field(f)
			}
			c.add(l, f.Type, offset+f.Offset, inner)
		}
	case reflect.Array:
		before := len(l.refs)
		for i := 0; i < t.Len() && !l.volatile && (i == 0 || len(l.refs) > before); i++ {
			c.add(l, t.Elem(), offset+uintptr(i)*t.Elem().Size(), rule)
		}
	case reflect.Pointer, reflect.Slice:
		r := ref{offset: offset, kind: t.Kind()}
		if rule == Follow {
			r.to = c.layout(t.Elem())
		}
		l.refs = append(l.refs, r)
	case reflect.Map:
		r := ref{offset: offset, kind: reflect.Map}
		if rule == Follow && knownMapLayout {
			r.to = c.group(t)
		}
		l.refs = append(l.refs, r)
	case reflect.Interface, reflect.Func, reflect.Chan, reflect.UnsafePointer:
		l.refs = append(l.refs, ref{offset: offset})
	}
}

func isPlain(t reflect.Type) bool {
	switch t.Kind() {
	case reflect.Struct:
		for f := range t.Fields() {
			if !isPlain(f.Type) {
				return false
			}
		}
		return true
	case reflect.Array:
		return isPlain(t.Elem())
	}
	return t.Kind() <= reflect.Complex128
}

// simple reports whether a value's own memory is all there is to compare.
func (l *layout) simple() bool { return len(l.refs) == 0 && !l.volatile }

// alloc returns zeroed memory for n values.
func (l *layout) alloc(n int) unsafe.Pointer {
	return reflect.MakeSlice(reflect.SliceOf(l.t), n, n).UnsafePointer()
}

// copy copies n values.
func (l *layout) copy(to, from unsafe.Pointer, n int) {
	switch {
	case l.plain:
		copy(memory(to, uintptr(n)*l.size), memory(from, uintptr(n)*l.size))
	case n == 1:
		reflect.NewAt(l.t, to).Elem().Set(reflect.NewAt(l.t, from).Elem())
	case n > 1:
		reflect.Copy(reflect.SliceAt(l.t, to, n), reflect.SliceAt(l.t, from, n))
	}
}

func (l *layout) index(first unsafe.Pointer, i int) unsafe.Pointer {
	return unsafe.Add(first, uintptr(i)*l.size)
}

func memory(p unsafe.Pointer, size uintptr) []byte { return unsafe.Slice((*byte)(p), size) }

func equal(a, b unsafe.Pointer, size uintptr) bool {
	return string(memory(a, size)) == string(memory(b, size))
}
