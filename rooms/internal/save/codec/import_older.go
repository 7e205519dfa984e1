package codec

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"strings"
)

// RestoreDocument is like Restore, for a state that any build has exported. Unlike Import, it reports the data that has
// no place to lost, and continues.
func (f Form) RestoreDocument(doc, v any, lost func(path string)) error {
	return f.importWith(doc, v, &decoder{lost: lost})
}

// DocumentHasData is like HasData, for an exported state. A text that may be the base64 of zeros counts as those.
func DocumentHasData(doc any) bool {
	switch doc := doc.(type) {
	case bool:
		return doc
	case json.Number:
		f, _ := doc.Float64()
		return f != 0
	case string:
		b, err := base64.StdEncoding.DecodeString(doc)
		return doc != zeroTime && (err != nil || nonZeroFrom(b, 0))
	case []any:
		return slices.ContainsFunc(doc, DocumentHasData)
	case map[string]any:
		isSet := len(doc) > 0
		for _, v := range doc {
			if DocumentHasData(v) {
				return true
			}
			_, isObject := v.(map[string]any)
			isSet = isSet && isObject
		}
		return isSet
	}
	return false
}

// olderRecord reads a struct's fields by the rules of a checkpoint.
func (m *importer) olderRecord(at *step, object map[string]any, v, model reflect.Value, n *node) error {
	stored := make([]bool, len(n.fields))
	for _, name := range slices.Sorted(maps.Keys(object)) {
		i, exact := n.fieldNamed(name)
		if i >= 0 && !exact {
			if _, hasExact := object[n.fields[i].name]; hasExact {
				i = -1
			}
		}
		if i < 0 {
			if DocumentHasData(object[name]) {
				m.older.lose(strings.ToValidUTF8(fmt.Sprintf(".%.*s", maxLostName, name), "?"))
			}
			continue
		}
		f := &n.fields[i]
		stored[i], m.model = true, fieldModel(model, f)
		m.older.path = append(m.older.path, f)
		if err := m.value(&step{parent: at, name: name}, object[name], target(v, f.index), f.node); err != nil {
			return err
		}
		m.older.path = m.older.path[:len(m.older.path)-1]
	}
	if model.IsValid() {
		inherit(v, model, n, func(i int) bool { return stored[i] })
	}
	return nil
}

// takeModel returns the model of v. What New has made is the model of a value that is about to be replaced.
func (m *importer) takeModel(v reflect.Value) (model reflect.Value) {
	model, m.model = m.model, reflect.Value{}
	if m.older == nil || model.IsValid() {
		return model
	}
	switch v.Kind() {
	case reflect.Pointer, reflect.Slice, reflect.Map, reflect.Array:
		if !v.IsZero() {
			return v.Convert(v.Type()) // a copy
		}
	}
	return model
}

// rowModels is like decoder.rowModels, which it lets read each row's key.
func (m *importer) rowModels(models reflect.Value, row *node) func(i int, doc any) reflect.Value {
	if !models.IsValid() {
		return func(int, any) reflect.Value { return reflect.Value{} }
	}
	var d decoder
	modelOf := d.rowModels(models, row)
	return func(i int, doc any) reflect.Value {
		trial, v := *m, reflect.New(row.t)
		trial.older, trial.shared = &decoder{}, nil
		err := trial.value(nil, doc, v.Elem(), row)
		if err == nil {
			d.b, _, err = FormOf(v.Interface()).Append(nil, v.Interface())
		}
		if err != nil { // the row's own import reports it
			return reflect.Value{}
		}
		return modelOf(i)
	}
}

// fieldNamed is like decoder.fieldOf, for a key in a document.
func (n *node) fieldNamed(name string) (index int, exact bool) {
	if number, err := strconv.ParseInt(name, 10, 64); err == nil {
		if i, ok := n.byNumber[number]; ok {
			return i, true
		}
	}
	var key encoder
	key.text(name)
	return (&decoder{b: key.b}).fieldOf(n)
}

// olderList fills an array that may have had another length.
func (m *importer) olderList(list []any, v reflect.Value) []any {
	v.SetZero()
	if len(list) > v.Len() && DocumentHasData(list[v.Len():]) {
		m.older.lose(fmt.Sprintf("[%d:]", v.Len()))
	}
	return list[:min(len(list), v.Len())]
}

// olderScalar reads the scalars that a checkpoint treats differently from an edit, and leaves others to importScalar.
func (m *importer) olderScalar(doc any, v reflect.Value, n *node) (ok bool) {
	s, isString := doc.(string)
	switch {
	case doc == nil: // a nil pointer
		return true
	case n.class == octets && v.Kind() == reflect.Array && isString:
		b, err := base64.StdEncoding.DecodeString(s)
		v.SetZero()
		if copy(v.Bytes(), b); nonZeroFrom(b, v.Len()) {
			m.older.lose(fmt.Sprintf("[%d:]", v.Len()))
		}
		return err == nil
	case isString && (n.class == signed || n.class == unsigned || n.class == floating):
		// An export has a number in a string only if JSON cannot hold it. Any other string was one in the state.
		f, err := strconv.ParseFloat(s, 64)
		if err != nil || isOrdinary(f) && f >= -maxExact && f <= maxExact {
			return false
		}
	}
	return importScalar(doc, v, n)
}
