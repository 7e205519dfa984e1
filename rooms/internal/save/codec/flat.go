package codec

import (
	"reflect"
	"unsafe"
)

// A struct is flat if all its saved fields are in its own memory, are never
// omitted, and are booleans, numbers, strings or flat structs. Most rows of a
// state are. Fields of the most common types are then read from memory, which is
// faster than reflection.

// planFlat decides whether a struct is flat, and locates its fields if so.
func (l *layout) planFlat(t reflect.Type) {
	if l.partial || l.array || l.fault != nil || len(l.embedded) > 0 {
		return
	}
	for i := range l.fields {
		f := &l.fields[i]
		switch f.node.class {
		case boolean, signed, unsigned, floating, text:
		case record:
			if !f.node.flat {
				return
			}
		default:
			return
		}
		f.kind = f.node.t.Kind()
		for depth := range f.index {
			f.offset += t.FieldByIndex(f.index[:depth+1]).Offset
		}
	}
	l.flat = true
}

// flat encodes a flat struct, which must be addressable.
func (e *encoder) flat(v reflect.Value, n *node) error {
	p := unsafe.Pointer(v.UnsafeAddr())
	if err := e.begin(isMap, len(n.fields)); err != nil {
		return err
	}
	for i := range n.fields {
		f := &n.fields[i]
		e.b = append(e.b, f.key...)
		switch at := unsafe.Add(p, f.offset); f.kind {
		case reflect.Float64:
			e.float(*(*float64)(at))
		case reflect.Float32:
			e.float(float64(*(*float32)(at)))
		case reflect.Int:
			e.signed(int64(*(*int)(at)))
		case reflect.Int64:
			e.signed(*(*int64)(at))
		case reflect.String:
			e.text(*(*string)(at))
		default:
			if err := e.value(v.FieldByIndex(f.index), f.node); err != nil {
				return err
			}
		}
	}
	e.nested--
	return nil
}

// ints encodes the elements of a list from memory if they are ints, as those of most boards are. It reports whether it has.
func (e *encoder) ints(v reflect.Value, n *node) bool {
	areInts := n.elem.class == signed && n.elem.t.Kind() == reflect.Int
	if !areInts || v.Len() == 0 || !v.Index(0).CanAddr() {
		return false
	}
	for _, x := range unsafe.Slice((*int)(v.Index(0).Addr().UnsafePointer()), v.Len()) {
		e.signed(int64(x))
	}
	return true
}
