package route

import (
	"encoding/json"
	"errors"
	"reflect"
	"regexp"
	"strconv"
	"time"

	"github.com/limpet-games/limpet/internal/base/state/schema"
)

// A game's values are encoded by package encoding/json, and then adjusted so that a page gets integers and lists as it
// does in the shared state.

// wideMark follows an integer that JavaScript is to read as a decimal string, which its digits alone cannot tell from a large
// float. It is white space, so all other readers see a plain number.
const wideMark = '\t'

// marshal is like json.Marshal. It marks wide integers, and writes lists of a named uint8 as arrays.
func marshal(v any) ([]byte, error) {
	data, err := json.Marshal(v)
	if err != nil {
		return nil, err
	}
	t := reflect.TypeOf(v)
	if traits := traitsOf(t); !traits.adjusted && !traits.open && !hasLongInteger(data) {
		return data, nil
	}
	return schema.Rewrite(data, schema.Slot{Type: t, Value: reflect.ValueOf(v)}, func(s schema.Slot, literal []byte) []byte {
		switch {
		case isInteger(s.Type) && (s.Tag.Has("text") || isWide(string(literal))):
			return append(literal, wideMark)
		case literal[0] == '"' && s.Type.Kind() == reflect.Slice && !schema.IsBytes(s.Type, s.Tag.Has("bytes")):
			return asArray(literal)
		}
		return nil
	})
}

// asArray converts bytes from a JSON string in base64 to an array of numbers.
func asArray(literal []byte) []byte {
	var numbers []byte
	_ = json.Unmarshal(literal, &numbers) // json.Marshal has written it
	b := []byte{'['}
	for i, n := range numbers {
		if i > 0 {
			b = append(b, ',')
		}
		b = strconv.AppendUint(b, uint64(n), 10)
	}
	return append(b, ']')
}

var quotedInteger = regexp.MustCompile(`^"-?(0|[1-9][0-9]*)"$`)

// unmarshal is like json.Unmarshal. It also reads a decimal string into an integer that a page may have as one.
func unmarshal(data []byte, v any) error {
	err := json.Unmarshal(data, v)
	if e, ok := errors.AsType[*json.UnmarshalTypeError](err); !ok || e.Value != "string" || !isInteger(e.Type) {
		return err
	}
	data, err = schema.Rewrite(data, schema.Slot{Type: reflect.TypeOf(v)}, func(s schema.Slot, literal []byte) []byte {
		if !isInteger(s.Type) || !quotedInteger.Match(literal) {
			return nil
		}
		digits, k := literal[1:len(literal)-1], s.Type.Kind()
		mayBeID := k == reflect.Uint64 || k == reflect.Int64 && s.Type != reflect.TypeFor[time.Duration]()
		if mayBeID || s.Tag.Has("text") || isWide(string(digits)) {
			return digits
		}
		return nil
	})
	if err != nil {
		return err
	}
	return json.Unmarshal(data, v)
}

func isInteger(t reflect.Type) bool { return t.Kind() >= reflect.Int && t.Kind() <= reflect.Uintptr }

// isWide reports whether an integer lies beyond those that JavaScript holds exactly.
func isWide(digits string) bool {
	const maxSafe = 1<<53 - 1
	n, _ := strconv.ParseInt(digits, 10, 64) // the nearest limit if it is out of range
	return n > maxSafe || n < -maxSafe
}

// hasLongInteger reports whether JSON may have an integer that is wide.
func hasLongInteger(data []byte) bool {
	const wideDigits = 16
	run, fraction := 0, false
	for _, c := range data {
		if c < '0' || c > '9' {
			run, fraction = 0, c == '.'
		} else if run++; run == wideDigits && !fraction {
			return true
		}
	}
	return false
}
