package checkpoint

import (
	"reflect"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"unsafe"
)

// A room uses about a sixth of a Body's fields, and encodes it for each write of its journal. The encoder would spend most of
// that time on finding the other fields empty. So it gets a view of the Body whose type does not list them.

// Sparse returns a pointer that shares the memory of s, and has the same encoding.
func (s *Body) Sparse() any {
	var empty fieldSet
	for i := range bodyFields {
		if f := &bodyFields[i]; f.isOmitted(s) {
			empty[i/64] |= 1 << (i % 64)
		}
	}
	view, ok := views.Load(empty)
	if !ok {
		if viewCount.Add(1) > maxViews {
			return s
		}
		view, _ = views.LoadOrStore(empty, viewWithout(empty))
	}
	return reflect.NewAt(view.(reflect.Type), unsafe.Pointer(s)).Interface()
}

// fieldSet has a bit for each of bodyFields.
type fieldSet [2]uint64

// maxViews bounds the types, which Go never frees. A game needs a few dozen.
const maxViews = 1024

var (
	views     sync.Map // from the fieldSet that a view leaves out to its reflect.Type
	viewCount atomic.Int64
)

// viewWithout returns a struct type with the layout of Body, of which the given fields are not encoded.
func viewWithout(empty fieldSet) reflect.Type {
	all := make([]reflect.StructField, len(bodyFields))
	for i, f := range bodyFields {
		if all[i] = f.StructField; empty[i/64]&(1<<(i%64)) != 0 {
			all[i].Tag = `cbor:"-"`
		}
	}
	return reflect.StructOf(all)
}

// bodyField is a field of Body, or of a struct that it embeds. Its Offset is within Body.
type bodyField struct {
	reflect.StructField
	// The encoder omits the field if these bytes of the Body are zero. The size is 0 if that is not certain.
	probe, probeSize uintptr
}

var bodyFields = fieldsOf(reflect.TypeFor[Body](), 0)

func fieldsOf(t reflect.Type, offset uintptr) (all []bodyField) {
	for f := range t.Fields() {
		if f.Offset += offset; f.Anonymous {
			all = append(all, fieldsOf(f.Type, f.Offset)...)
			continue
		}
		field, options := bodyField{StructField: f, probe: f.Offset}, strings.Split(f.Tag.Get("cbor"), ",")
		omitsEmpty := slices.Contains(options, "omitempty")
		switch kind := f.Type.Kind(); {
		case omitsEmpty && (kind == reflect.Slice || kind == reflect.String):
			field.probe, field.probeSize = f.Offset+wordSize, wordSize // its length
		case omitsEmpty && kind != reflect.Struct && kind != reflect.Array, slices.Contains(options, "omitzero"):
			field.probeSize = f.Type.Size()
		}
		all = append(all, field)
	}
	return all
}

const wordSize = unsafe.Sizeof(uintptr(0))

func (f *bodyField) isOmitted(s *Body) bool {
	at := unsafe.Add(unsafe.Pointer(s), f.probe)
	if f.probeSize == wordSize { // nearly all
		return *(*[wordSize]byte)(at) == [wordSize]byte{}
	}
	return f.probeSize > 0 && !slices.ContainsFunc(unsafe.Slice((*byte)(at), f.probeSize), func(b byte) bool { return b != 0 })
}
