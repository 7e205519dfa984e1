package codec

import (
	"reflect"
	"time"
)

// An Alteration replaces a value with another, without changing any memory that it refers to. If a function's result is the
// same after each of the Alterations of a field, the function is taken not to read that field.
type Alteration func(reflect.Value)

// Alterations has one that empties a value, and one that enlarges it.
var Alterations = []Alteration{reflect.Value.SetZero, enlarge}

// Alter changes p's values in the state that v points to. undo restores them, unless p is InRows.
func (p Part) Alter(v any, alter Alteration) (undo func()) {
	undo = func() {}
	p.each(v, true, func(v reflect.Value) bool {
		if v.CanSet() {
			was := copyOf(v)
			undo = func() { v.Set(was) }
			alter(v)
		}
		return true
	})
	return undo
}

// enlargement outlasts a change of units, and changes integers of all sizes.
const enlargement = 100_033

func enlarge(v reflect.Value) {
	switch t := v.Type(); {
	case t == timeType:
		v.Set(reflect.ValueOf(timeOf(v).Add(enlargement * time.Hour)))
	case t == durationType:
		v.SetInt(v.Int() + int64(enlargement*time.Second))
	case v.CanInt():
		v.SetInt(v.Int() + enlargement)
	case v.CanUint():
		v.SetUint(v.Uint() + enlargement)
	case v.CanFloat():
		v.SetFloat(v.Float() + enlargement)
	case t.Kind() == reflect.Bool:
		v.SetBool(!v.Bool())
	case t.Kind() == reflect.String:
		v.SetString(v.String() + "x")
	case t.Kind() == reflect.Array && t.Len() > 0:
		enlarge(v.Index(0))
	case t.Kind() == reflect.Slice:
		v.Set(reflect.Append(v.Slice3(0, v.Len(), v.Len()), sampleRow(t.Elem())))
	case t.Kind() == reflect.Map:
		m := reflect.MakeMapWithSize(t, v.Len()+1)
		for key, row := range v.Seq2() {
			m.SetMapIndex(key, row)
		}
		m.SetMapIndex(sampleRow(t.Key()), sampleRow(t.Elem()))
		v.Set(m)
	}
}

// sampleRow returns a value for a further row. Its plain fields are not zero, since conversions tend to skip those.
func sampleRow(t reflect.Type) reflect.Value {
	row := reflect.New(t).Elem()
	v := row
	if t.Kind() == reflect.Pointer {
		row.Set(reflect.New(t.Elem()))
		v = row.Elem()
	}
	plain := []reflect.Value{v}
	if v.Kind() == reflect.Struct {
		for _, f := range v.Fields() {
			plain = append(plain, f)
		}
	}
	for _, f := range plain {
		if k := f.Kind(); f.CanSet() && k != reflect.Slice && k != reflect.Map && k != reflect.Array { // those may contain t
			enlarge(f)
		}
	}
	return row
}
