package route

import (
	"bytes"
	"encoding/json"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/limpet-games/limpet/internal/base/state/gotype"
)

// Most inputs are a few numbers and short strings, as JSON.stringify writes
// them. decodeFlat reads those several times faster than encoding/json, and
// leaves everything else to it, including all errors.

// flatNames caches the result of namesOf by type. Its size is limited by the
// program's routes.
var flatNames sync.Map

// namesOf returns the JSON name of each field of t, or nil unless t is a struct
// whose fields encoding/json treats in the plainest way.
func namesOf(t reflect.Type) (names [][]byte) {
	if t.Kind() != reflect.Struct || gotype.Custom(t) {
		return nil
	}
	fields := gotype.ObjectOf(t).Fields
	if len(fields) != t.NumField() {
		return nil
	}
	for i, f := range fields {
		if !slices.Equal(f.Index, []int{i}) || gotype.Custom(f.Type) || f.Type == reflect.TypeFor[json.Number]() || f.Quoted || f.ExactCase || f.Format ||
			strings.Trim(strings.ToUpper(f.Name), "ABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_") != "" ||
			fieldNamed(names, []byte(f.Name)) >= 0 {
			return nil
		}
		names = append(names, []byte(f.Name))
	}
	return names
}

func fieldNamed(names [][]byte, key []byte) int {
	for i, name := range names {
		if bytes.EqualFold(name, key) {
			return i
		}
	}
	return -1
}

// decodeFlat stores data in v, as json.Unmarshal would. If it returns false, it
// may have set some fields.
func decodeFlat(data []byte, v reflect.Value) bool {
	cached, ok := flatNames.Load(v.Type())
	if !ok {
		cached, _ = flatNames.LoadOrStore(v.Type(), namesOf(v.Type()))
	}
	names := cached.([][]byte)
	if names == nil {
		return false
	}
	for before := byte('{'); len(data) > 0 && data[0] == before; before = ',' {
		n := stringLen(data[1:])
		if n == 0 || len(data) < n+2 || data[1+n] != ':' {
			return false
		}
		key, rest := data[2:n], data[n+2:]
		if n = valueLen(rest); n == 0 {
			return false
		}
		if i := fieldNamed(names, key); i >= 0 && !setFlat(v.Field(i), rest[:n]) {
			return false
		}
		if data = rest[n:]; string(data) == "}" {
			return true
		}
	}
	return false
}

// setFlat stores a value that valueLen has accepted.
func setFlat(f reflect.Value, value []byte) bool {
	switch first := value[0]; {
	case first == '"' && f.Kind() == reflect.String:
		f.SetString(string(value[1 : len(value)-1]))
	case (first == 't' || first == 'f') && f.Kind() == reflect.Bool:
		f.SetBool(first == 't')
	case first == '"' || first == 't' || first == 'f':
		return false
	case f.CanFloat():
		x, err := strconv.ParseFloat(string(value), f.Type().Bits())
		f.SetFloat(x)
		return err == nil
	case f.CanInt():
		x, err := strconv.ParseInt(string(value), 10, f.Type().Bits())
		f.SetInt(x)
		return err == nil
	case f.CanUint():
		x, err := strconv.ParseUint(string(value), 10, f.Type().Bits())
		f.SetUint(x)
		return err == nil
	default:
		return false
	}
	return true
}

// valueLen returns the length of the boolean, number or simple string at the
// start of b, or 0.
func valueLen(b []byte) int {
	switch {
	case bytes.HasPrefix(b, []byte("true")):
		return len("true")
	case bytes.HasPrefix(b, []byte("false")):
		return len("false")
	}
	return max(stringLen(b), numberLen(b))
}

// stringLen is like valueLen, for a string of ASCII characters without escapes.
func stringLen(b []byte) int {
	if len(b) == 0 || b[0] != '"' {
		return 0
	}
	for i := 1; i < len(b) && b[i] >= ' ' && b[i] <= '~' && b[i] != '\\'; i++ {
		if b[i] == '"' {
			return i + 1
		}
	}
	return 0
}

// numberLen is like valueLen, for a number.
func numberLen(b []byte) (n int) {
	skip := func(x, y byte) bool {
		found := n < len(b) && (b[n] == x || b[n] == y)
		if found {
			n++
		}
		return found
	}
	digits := func() bool {
		from := n
		for n < len(b) && b[n] >= '0' && b[n] <= '9' {
			n++
		}
		return n > from
	}
	skip('-', '-')
	if !skip('0', '0') && !digits() || skip('.', '.') && !digits() {
		return 0
	}
	if skip('e', 'E') {
		if skip('+', '-'); !digits() {
			return 0
		}
	}
	return n
}
