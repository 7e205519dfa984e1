package codec

import (
	"reflect"
	"slices"

	"github.com/limpet-games/limpet/internal/base/state/gotype"
)

// Stored slices and maps replace those that the game's New has made. A field that a stored row lacks still gets its value
// from New, if that has made the same row: the row's model. Models are only read, because they may be global variables.

// modelsOf returns the slice or map that holds the models for the rows of v.
func modelsOf(v, model reflect.Value) reflect.Value {
	if model.IsValid() {
		return model
	}
	if v.Kind() == reflect.Array || v.Len() == 0 { // an array is decoded in place
		return reflect.Value{}
	}
	return v.Convert(v.Type()) // a copy, since v is about to be replaced
}

// rowModels returns a function that finds the model of the row that d reads next, which has the index i. A row with a
// field tagged share:"key" is known by that, and any other by its index.
func (d *decoder) rowModels(models reflect.Value, row *node) func(i int) reflect.Value {
	if row.class == pointer {
		row = row.elem
	}
	k := -1
	if row.class == record && !row.array {
		k = slices.IndexFunc(row.fields, func(f field) bool {
			return f.node.t.Comparable() && gotype.ShareTagOf(row.t.FieldByIndex(f.index)).Has("key")
		})
	}
	if k < 0 {
		return func(i int) reflect.Value {
			if i >= models.Len() {
				return reflect.Value{}
			}
			return models.Index(i)
		}
	}
	byKey := map[any]reflect.Value{}
	for _, model := range models.Seq2() {
		if key := fieldModel(reflect.Indirect(model), &row.fields[k]); key.IsValid() {
			byKey[key.Interface()] = model
		}
	}
	return func(int) reflect.Value { return byKey[d.peekField(row, k)] }
}

// peekField returns a field of the struct that comes next, without reading past it. It is zero if it cannot be decoded.
func (d *decoder) peekField(n *node, field int) any {
	v, at := reflect.New(n.fields[field].node.t).Elem(), decoder{b: d.b, off: d.off}
	for kind, entries := at.head(); kind == isMap && entries > 0; entries-- {
		if i, _ := at.fieldOf(n); i == field {
			_ = at.theirs(v) // the row's own decoding reports an error
			break
		}
		at.off = at.end()
	}
	return v.Interface()
}

// fieldModel returns a field of a struct's model. Either may be invalid.
func fieldModel(model reflect.Value, f *field) (v reflect.Value) {
	if model.IsValid() {
		v, _ = valueAt(model, f.index)
	}
	return v
}

// inherit gives v its model's values of the fields that were not stored. It leaves out those that a row does not store
// when they are zero, or when their embedded struct is nil.
func inherit(v, model reflect.Value, n *node, stored func(field int) bool) {
	for i := range n.fields {
		f := &n.fields[i]
		if stored(i) || f.omit {
			continue
		}
		to, present := valueAt(v, f.index)
		if from := fieldModel(model, f); present && from.IsValid() && to.CanSet() {
			to.Set(from)
		}
	}
}
