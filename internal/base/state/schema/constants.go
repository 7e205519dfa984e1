package schema

import (
	"bytes"
	"encoding/json"
	"fmt"
	"reflect"
	"strings"
	"time"

	"github.com/limpet-games/limpet/internal/base/state/gotype"
)

// Values holds JSON values by name. Decoded numbers are of type json.Number, so that integers stay exact and distinct
// from floats.
type Values map[string]any

// UnmarshalJSON implements json.Unmarshaler.
func (v *Values) UnmarshalJSON(raw []byte) error { return decodeExactly(raw, (*map[string]any)(v)) }

func decodeExactly(raw []byte, to any) error {
	d := json.NewDecoder(bytes.NewReader(raw))
	d.UseNumber()
	return d.Decode(to)
}

// AsFloat returns a number with a decimal point or an exponent.
func AsFloat(n json.Number) json.Number {
	if strings.ContainsAny(string(n), ".eE") {
		return n
	}
	return n + ".0"
}

// Constants returns a kind's constants as a page sees them: as JSON, with durations in milliseconds. A whole float
// is written as 2.0, for languages that tell it from an integer.
func Constants(constants map[string]any) (map[string]any, error) {
	all := map[string]any{}
	for name, v := range constants {
		var decoded any
		raw, err := json.Marshal(v)
		if err == nil {
			err = decodeExactly(raw, &decoded)
		}
		if err != nil {
			return nil, fmt.Errorf("constant %q: %w", name, err)
		}
		all[name] = forClients(reflect.ValueOf(v), decoded)
	}
	return all, nil
}

// forClients converts the durations and floats in decoded, which is the JSON of v.
func forClients(v reflect.Value, decoded any) any {
	for v.Kind() == reflect.Pointer || v.Kind() == reflect.Interface {
		v = v.Elem()
	}
	if !v.IsValid() || gotype.Custom(v.Type()) {
		return decoded
	}
	if v.Type() == durationType {
		return float64(v.Int()) / float64(time.Millisecond)
	}
	switch d := decoded.(type) {
	case json.Number:
		if v.CanFloat() {
			return AsFloat(d)
		}
	case []any:
		for i := range d {
			d[i] = forClients(v.Index(i), d[i])
		}
	case map[string]any:
		convert := func(name string, v reflect.Value) {
			if x, ok := d[name]; ok {
				d[name] = forClients(v, x)
			}
		}
		if v.Kind() == reflect.Map {
			for key, x := range v.Seq2() {
				convert(keyName(key), x)
			}
			break
		}
		for _, f := range gotype.ObjectOf(v.Type()).Fields {
			if x, err := v.FieldByIndexErr(f.Index); err == nil { // otherwise it is behind a nil pointer, and omitted
				convert(f.Name, x)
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
	if text, ok, _ := gotype.KeyText(key); ok { // json.Marshal has reported any error
		return string(text)
	}
	if key.CanInt() {
		return fmt.Sprint(key.Int())
	}
	return fmt.Sprint(key.Uint())
}
