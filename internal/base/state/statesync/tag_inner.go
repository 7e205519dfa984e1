package statesync

import (
	"fmt"
	"reflect"
)

// A tag on a field of a vector type, which may come from another package,
// applies to the numbers inside it.

// spread applies a tag's precision and smooth options to the fields of a
// struct. A field's own precision takes precedence.
func (t tag) spread(path string, fields []*form) error {
	floats, numbers := false, false
	for _, x := range fields {
		floats = t.per > 0 && x.setPrecision(t.per) || floats
		numbers = t.marks&markSmooth != 0 && x.setSmooth() || numbers
	}
	switch {
	case t.per > 0 && !floats:
		return fmt.Errorf("%s has a precision, which applies only to floats: drop 1/%.0f", path, t.per)
	case t.marks&markSmooth != 0 && !numbers:
		return fmt.Errorf("%s cannot be smooth, because only numbers are interpolated: drop smooth", path)
	}
	return nil
}

// setPrecision gives a precision to the floats in f that have none, and reports whether f has any floats.
func (f *form) setPrecision(per float64) (found bool) {
	if f.kind == kindFloat || f.kind == kindSingle {
		f.kind, f.per = kindNumber, per
	}
	for _, x := range f.fields {
		found = x.setPrecision(per) || found
	}
	return f.of != nil && f.of.setPrecision(per) || found || f.source == fromFloat32 || f.source == fromFloat64
}

// maxVector is the maximum length of an array that can be interpolated.
const maxVector = 4

// innermost returns the value within a form's pointers, lists and maps.
func (f *form) innermost() *form {
	for f.of != nil {
		f = f.of
	}
	return f
}

// setSmooth marks a numeric field, or the numbers inside a field, for
// interpolation. It reports whether there are any.
func (f *form) setSmooth() (found bool) {
	if f.isNumber() && f.marks&(markKey|markApplied) == 0 {
		f.marks |= markSmooth
		return true
	}
	if f.kind == kindList && f.length > 0 && f.length <= maxVector && f.of.isNumber() {
		f.marks |= markSmoothArray
		return true
	}
	for _, x := range f.fields {
		found = x.setSmooth() || found
	}
	return found
}

func (f *form) isNumber() bool {
	return f.kind == kindNumber || f.kind == kindFloat || f.kind == kindSingle
}

// holdsIntegers reports whether the innermost values of lists, maps and pointers are integers.
func holdsIntegers(t reflect.Type) bool {
	for range maxDepth { // t may be recursive
		switch t.Kind() {
		case reflect.Map, reflect.Slice, reflect.Array, reflect.Pointer:
			t = t.Elem()
		}
	}
	return source(t.Kind()).integer()
}

// checkRows returns an error if the tag has options for keys or rows, but the
// field has no matching map or list.
func (t tag) checkRows(f *form) error {
	keys, nils := false, false
	for x := f; x != nil; x = x.of {
		keys = keys || x.kind == kindMap && x.key.digits
		nils = nils || x.isList() && x.key != nil && x.goType.Elem().Kind() == reflect.Pointer
	}
	switch {
	case t.textKeys && !keys:
		return fmt.Errorf("%s is tagged textkeys, which is for maps with integer keys: drop textkeys", f.path)
	case t.bytes && f.innermost().kind != kindBytes:
		return fmt.Errorf("%s is tagged bytes, which is for lists of a type that is defined from uint8: drop bytes", f.path)
	case t.sparse && t.compact:
		return fmt.Errorf("%s is tagged both sparse and compact: keep one", f.path)
	case (t.sparse || t.compact) && !nils:
		return fmt.Errorf("%s is tagged sparse or compact, which are for lists of pointers to rows with a key: drop the tag", f.path)
	}
	return nil
}
