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

	"encoding/json/jsontext"
)

// The keys of the objects that stand for what JSON cannot express.
const (
	Same  = "$same"  // the path of another pointer with the same target
	Type  = "$type"  // the Go type of the Value in an interface
	Value = "$value" // without Type, the target of a pointer that would be mistaken for the pointer
	Bytes = "$bytes" // a string that is not UTF-8, in base64
	CBOR  = "$cbor"  // the output of a type's own marshaler, in base64
)

// Parse parses one JSON value. It rejects repeated keys and invalid Unicode.
func Parse(text []byte) (any, error) {
	d := jsontext.NewDecoder(bytes.NewBuffer(text))
	doc, err := read(d)
	if syntax, ok := errors.AsType[*jsontext.SyntacticError](err); ok {
		if errors.Is(err, jsontext.ErrDuplicateName) {
			syntax.Err = fmt.Errorf("key %.80q is repeated", syntax.JSONPointer.LastToken())
		}
		return nil, placed(text, int(syntax.ByteOffset), syntax.Err)
	}
	if err != nil { // the text is blank
		return nil, placed(text, len(text), io.ErrUnexpectedEOF)
	}
	if rest := bytes.TrimLeft(text[d.InputOffset():], " \t\r\n"); len(rest) > 0 {
		return nil, placed(text, len(text)-len(rest), errors.New("text after the value"))
	}
	return doc, nil
}

// read reads the next value.
func read(d *jsontext.Decoder) (any, error) {
	token, err := d.ReadToken()
	switch token.Kind() {
	case '"':
		return token.String(), nil
	case '0':
		return json.Number(token.String()), nil
	case 't', 'f':
		return token.Bool(), nil
	case '[':
		return readList(d)
	case '{':
		return readObject(d)
	}
	return nil, err
}

func readList(d *jsontext.Decoder) (any, error) {
	list := []any{}
	for d.PeekKind() != ']' {
		v, err := read(d)
		if err != nil {
			return nil, err
		}
		list = append(list, v)
	}
	_, err := d.ReadToken()
	return list, err
}

func readObject(d *jsontext.Decoder) (any, error) {
	object := map[string]any{}
	for {
		token, err := d.ReadToken()
		if err != nil || token.Kind() == '}' {
			return object, err
		}
		key := token.String()
		if object[key], err = read(d); err != nil {
			return nil, err
		}
	}
}

// ValueBytes is about the memory that a document takes for each of its values, apart from the text of strings.
const ValueBytes = 100

// ParsedBytes estimates the memory that the result of Parse would take.
func ParsedBytes(text []byte) int {
	values, quoted := 1, false
	for i := 0; i < len(text); i++ {
		switch c := text[i]; {
		case c == '\\':
			i++
		case c == '"':
			quoted = !quoted
		case !quoted && (c == ',' || c == '[' || c == '{'):
			values++
		}
	}
	return len(text) + values*ValueBytes
}

func placed(text []byte, at int, err error) error {
	before := text[:at]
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
