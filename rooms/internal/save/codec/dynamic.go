package codec

import (
	"fmt"
	"reflect"
)

// dynamic encodes an interface value, and marks its type unless that is the
// default for its CBOR.
func (e *encoder) dynamic(v reflect.Value) error {
	if v.IsNil() {
		e.b = append(e.b, null)
		return nil
	}
	x := v.Elem()
	if v.NumMethod() > 0 || !plain(x) {
		name := e.names.nameOf(x.Type())
		if name == "" {
			return fmt.Errorf("unsupported type %s in an interface: a restored room could not determine its type; "+
				"store it in a field of that type, or add any exported field of that type to the state", x.Type())
		}
		e.marks = append(e.marks, mark{at: len(e.b), what: name})
	}
	return e.value(x, nodeOf(x.Type()))
}

// plain reports whether x has the type that its CBOR decodes to by default.
func plain(x reflect.Value) bool {
	switch x := x.Interface().(type) {
	case bool, string, float64, uint64:
		return true
	case int64:
		return x < 0
	case []byte:
		return x != nil
	case []any:
		return x != nil
	case map[any]any:
		return x != nil
	}
	return false
}

// dynamic decodes an interface value, using the type in its mark.
func (d *decoder) dynamic(v reflect.Value) error {
	name := d.mark()
	t := d.names.find(name)
	switch {
	case t != nil && t.AssignableTo(v.Type()):
		if t.Kind() == reflect.Pointer && !v.IsNil() && v.Elem().Type() == t && !v.Elem().IsNil() && d.b[d.off] != null {
			return d.value(v.Elem().Elem(), nodeOf(t.Elem())) // decode in place, to keep unsaved fields
		}
		x := reflect.New(t).Elem()
		err := d.value(x, nodeOf(t))
		v.Set(x)
		return err
	case d.isNull() || v.NumMethod() == 0:
		if isType(name) && !d.isNull() { // the game's type assertions would fail
			d.lose(".(" + name + ")")
		}
		x, err := d.any()
		if v.SetZero(); x != nil {
			v.Set(reflect.ValueOf(x))
		}
		return err
	case !v.IsNil() && v.Elem().Kind() == reflect.Pointer && !v.Elem().IsNil():
		return d.value(v.Elem().Elem(), nodeOf(v.Elem().Type().Elem()))
	}
	return fmt.Errorf("unknown dynamic type for a %s", v.Type())
}

// any decodes a value of unknown type.
func (d *decoder) any() (any, error) {
	end := d.end()
	if len(d.marks) == 0 || d.marks[0].at >= end || d.b[d.off]>>5 != isArray>>5 && d.b[d.off]>>5 != isMap>>5 {
		var x any
		err := Decoding.Unmarshal(d.b[d.off:end], &x)
		d.off = end
		return x, err
	}
	if kind, n := d.head(); kind == isArray {
		list := make([]any, n)
		for i := range list {
			if err := d.dynamic(reflect.ValueOf(&list[i]).Elem()); err != nil {
				return nil, within(fmt.Sprintf("[%d]", i), err)
			}
		}
		return list, nil
	} else {
		m := make(map[any]any, n)
		return m, d.entries(reflect.ValueOf(m), reflect.Value{}, nodeOf(reflect.TypeFor[map[any]any]()), n)
	}
}
