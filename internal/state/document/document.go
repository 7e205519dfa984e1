// Package document parses, selects, edits and compares the JSON form of a game's state.
//
// A document is nil, a bool, a json.Number, a string, a []any or a map[string]any.
package document

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"unicode/utf8"
)

// The keys of the objects that stand for what JSON cannot express.
const (
	Same  = "$same"  // the path of another pointer with the same target
	Type  = "$type"  // the Go type of the Value in an interface
	Value = "$value" // without Type, the target of a pointer that would be mistaken for the pointer
	Bytes = "$bytes" // a string that is not UTF-8, in base64
	CBOR  = "$cbor"  // the output of a type's own marshaler, in base64
)

// Parse parses one JSON value. It rejects repeated keys and invalid UTF-8.
func Parse(text []byte) (any, error) {
	for at := 0; at < len(text); {
		r, size := utf8.DecodeRune(text[at:])
		if r == utf8.RuneError && size == 1 {
			return nil, placed(text, at, errors.New("not UTF-8"))
		}
		at += size
	}
	if !json.Valid(text) {
		err := json.Unmarshal(text, new(json.RawMessage))
		if syntax, ok := errors.AsType[*json.SyntaxError](err); ok {
			return nil, placed(text, int(syntax.Offset)-1, err)
		}
		return nil, err
	}
	d := json.NewDecoder(bytes.NewReader(text))
	d.UseNumber()
	v, err := parseValue(d)
	if err != nil {
		return nil, placed(text, int(d.InputOffset())-1, err)
	}
	return v, nil
}

func parseValue(d *json.Decoder) (any, error) {
	t, err := d.Token()
	if err != nil {
		return nil, err
	}
	switch t {
	case json.Delim('['):
		list := []any{}
		for d.More() {
			v, err := parseValue(d)
			if err != nil {
				return nil, err
			}
			list = append(list, v)
		}
		_, err := d.Token()
		return list, err
	case json.Delim('{'):
		object := map[string]any{}
		for d.More() {
			t, err := d.Token()
			key, ok := t.(string)
			if !ok {
				return nil, errors.Join(err, io.ErrUnexpectedEOF)
			}
			if _, repeated := object[key]; repeated {
				return nil, fmt.Errorf("key %.80q is repeated", key)
			}
			if object[key], err = parseValue(d); err != nil {
				return nil, err
			}
		}
		_, err := d.Token()
		return object, err
	}
	return t, nil
}

func placed(text []byte, at int, err error) error {
	before := text[:max(at, 0)]
	column := utf8.RuneCount(before[bytes.LastIndexByte(before, '\n')+1:]) + 1
	return &SyntaxError{bytes.Count(before, []byte("\n")) + 1, column, err}
}

// SyntaxError is an error of Parse.
type SyntaxError struct {
	Line, Column int
	Err          error
}

// Error implements error.
func (e *SyntaxError) Error() string {
	return fmt.Sprintf("line %d, column %d: %v", e.Line, e.Column, e.Err)
}
