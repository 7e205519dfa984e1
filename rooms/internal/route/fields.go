package route

import (
	"encoding"
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
)

// checkFields returns an error if JSON would silently drop a field of t, at any
// depth. If mayHide is set, that is allowed in a struct that also has exported
// fields.
func checkFields(t reflect.Type, mayHide bool, seen map[reflect.Type]bool) error {
	if seen[t] || encodesItself(t) {
		return nil
	}
	seen[t] = true
	switch t.Kind() {
	case reflect.Pointer, reflect.Slice, reflect.Array, reflect.Map:
		return checkFields(t.Elem(), mayHide, seen)
	case reflect.Struct:
	default:
		return nil
	}
	dropped, exports := "", false
	for f := range t.Fields() {
		switch {
		case f.Tag.Get("json") == "-", f.Name == "_", f.Type.Size() == 0:
		case f.IsExported(), embedsStruct(f):
			exports = true
			if err := checkFields(f.Type, mayHide, seen); err != nil {
				return err
			}
		case dropped == "":
			dropped = f.Name
		}
	}
	if dropped == "" || mayHide && exports {
		return nil
	}
	return fmt.Errorf("field %v.%s is unexported, so its data would be lost: export it, or tag it `json:\"-\"`", t, dropped)
}

func embedsStruct(f reflect.StructField) bool {
	t := f.Type
	if t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	return f.Anonymous && t.Kind() == reflect.Struct
}

func encodesItself(t reflect.Type) bool {
	return slices.ContainsFunc([]reflect.Type{
		reflect.TypeFor[json.Marshaler](), reflect.TypeFor[json.Unmarshaler](),
		reflect.TypeFor[encoding.TextMarshaler](), reflect.TypeFor[encoding.TextUnmarshaler](),
	}, reflect.PointerTo(t).Implements)
}
