package schema

import (
	"bytes"
	"encoding"
	"encoding/json"
	"fmt"
	"reflect"
	"time"
)

// Constants returns a kind's constants as a page sees them: as JSON, with durations in milliseconds.
func Constants(constants map[string]any) (map[string]any, error) {
	all := map[string]any{}
	for name, v := range constants {
		var decoded any
		raw, err := json.Marshal(v)
		if err == nil {
			d := json.NewDecoder(bytes.NewReader(raw))
			d.UseNumber()
			err = d.Decode(&decoded)
		}
		if err != nil {
			return nil, fmt.Errorf("constant %q: %w", name, err)
		}
		all[name] = inMilliseconds(reflect.ValueOf(v), decoded)
	}
	return all, nil
}

// inMilliseconds converts the durations in decoded, which is the JSON of v.
func inMilliseconds(v reflect.Value, decoded any) any {
	for v.Kind() == reflect.Pointer || v.Kind() == reflect.Interface {
		v = v.Elem()
	}
	if !v.IsValid() || marshals(v.Type()) {
		return decoded
	}
	if v.Type() == durationType {
		return float64(v.Int()) / float64(time.Millisecond)
	}
	switch d := decoded.(type) {
	case []any:
		for i := range d {
			d[i] = inMilliseconds(v.Index(i), d[i])
		}
	case map[string]any:
		convert := func(name string, v reflect.Value) {
			if x, ok := d[name]; ok {
				d[name] = inMilliseconds(v, x)
			}
		}
		if v.Kind() == reflect.Map {
			for key, x := range v.Seq2() {
				convert(keyName(key), x)
			}
			break
		}
		for _, f := range jsonFields(v.Type()) {
			if x, err := v.FieldByIndexErr(f.index); err == nil { // otherwise it is behind a nil pointer, and omitted
				convert(f.name, x)
			}
		}
	}
	return decoded
}

// keyName returns the JSON name of a map's key.
func keyName(key reflect.Value) string {
	if key.Kind() == reflect.String {
		return key.String()
	}
	if m, ok := key.Interface().(encoding.TextMarshaler); ok {
		text, _ := m.MarshalText() // json.Marshal has checked it
		return string(text)
	}
	if key.CanInt() {
		return fmt.Sprint(key.Int())
	}
	return fmt.Sprint(key.Uint())
}
