package route

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"strings"

	"github.com/limpet-games/limpet/rooms/internal/kind/gamedata"
)

// Error is the reason why data did not reach a function. Its text is meant for
// the sender.
type Error string

func (e Error) Error() string { return string(e) }

// maxQuoted limits how much of an unknown type's name an error repeats.
const maxQuoted = 40

// typeOf returns the type name in data.
func typeOf(data []byte) ([]byte, error) {
	if rest, ok := bytes.CutPrefix(data, []byte(typePrefix)); ok { // most senders put it first, which saves a pass
		if end := bytes.IndexAny(rest, `"\`); end > 0 && rest[end] == '"' && !mayRepeatType(rest) {
			return rest[:end], nil
		}
	}
	var head struct{ Type any }
	err := json.Unmarshal(data, &head)
	if syntax, ok := errors.AsType[*json.SyntaxError](err); ok {
		return nil, Error("invalid JSON: " + syntax.Error())
	}
	name, _ := head.Type.(string)
	if name == "" {
		return nil, errNoType
	}
	return []byte(name), nil
}

// mayRepeatType reports whether the rest of an object may have another type
// field, perhaps escaped. As in any JSON parser, the last one counts.
func mayRepeatType(rest []byte) bool {
	return bytes.Contains(rest, []byte(`"`+TypeField+`"`)) || bytes.Contains(rest, []byte(`\u00`))
}

const errNoType = Error(`want a JSON object with a "` + TypeField + `"`)

// Decode decodes data as an In, which is a struct type or []byte. The room must have screened the data.
func Decode[In any](data []byte) (In, error) {
	var raw In // unlike in, it stays on the stack
	if b, ok := any(&raw).(*[]byte); ok {
		*b = data
		return raw, nil
	}
	var in In
	err := gamedata.Decode(argument(data), &in, "", nil)
	return in, err
}

// explain describes a decoding error without Go's terms, since it may be read
// in a browser.
func explain(name string, err error) Error {
	if syntax, ok := errors.AsType[*json.SyntaxError](err); ok {
		return Error("invalid JSON: " + syntax.Error())
	}
	if e, ok := errors.AsType[*json.UnmarshalTypeError](err); ok {
		return Error(fmt.Sprintf("%s: got %s, want %s", strings.TrimSuffix(name+"."+e.Field, "."), e.Value, jsonName(e.Type)))
	}
	return Error(name + ": " + err.Error())
}

// jsonName describes the JSON values that decode into t.
func jsonName(t reflect.Type) string {
	switch k := t.Kind(); {
	case k == reflect.Bool:
		return "true or false"
	case k >= reflect.Int && k <= reflect.Uintptr:
		return "an integer (" + k.String() + ")"
	case k == reflect.Float32 || k == reflect.Float64:
		return "a number (" + k.String() + ")"
	case k == reflect.String:
		return "a string"
	case k == reflect.Slice || k == reflect.Array:
		return "an array"
	case k == reflect.Map || k == reflect.Struct:
		return "an object"
	}
	return t.String()
}

// EncodeResult encodes a response or a reply: a []byte as is, nil as no data,
// and any other value as JSON.
func EncodeResult(v any) ([]byte, error) {
	switch v := v.(type) {
	case nil:
		return nil, nil
	case []byte:
		return v, nil
	}
	return marshal(v)
}

// EncodeResponse is EncodeResult for a response to a player, which must not show her what is hidden.
func EncodeResponse(v any) ([]byte, error) { return forPlayers(EncodeResult, v) }

// EncodeData is EncodeResult for the data of a transfer, which must not have any field that JSON omits.
func EncodeData(v any) ([]byte, error) {
	if v != nil {
		if err := checkFields(reflect.TypeOf(v), false, map[reflect.Type]bool{}); err != nil {
			return nil, err
		}
	}
	return EncodeResult(v)
}

// LostResult is the error of a function that has taken effect, but whose result
// cannot be sent.
type LostResult struct{ Err error }

func (e LostResult) Error() string { return "its result cannot be sent: " + e.Err.Error() }

// Result returns what a route's function has returned as the result of its call.
func Result[Out any](out Out, err error) ([]byte, error) { return result(EncodeResult, out, err) }

// Response is Result for a player's request.
func Response[Out any](out Out, err error) ([]byte, error) { return result(EncodeResponse, out, err) }

func result[Out any](encode func(any) ([]byte, error), out Out, err error) ([]byte, error) {
	if err != nil {
		return nil, err
	}
	if b, ok := any(&out).(*[]byte); ok { // without an allocation
		return *b, nil
	}
	data, err := encode(out)
	if err != nil {
		return nil, LostResult{err}
	}
	return data, nil
}

// DecodeResult reverses EncodeResult.
func DecodeResult[Out any](data []byte) (out Out, err error) {
	if len(data) == 0 {
		return out, nil
	}
	return Decode[Out](data)
}
