// Package document parses, selects, edits and compares the JSON form of a game's state.
//
// A document is nil, a bool, a json.Number, a string, a []any or a map[string]any.
package document

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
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
	p := parser{text: string(text)}
	v, err := p.value()
	if err != nil {
		return nil, placed(text, p.at-1, err)
	}
	return v, nil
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

// parser reads valid JSON. It is many times faster than the tokens of a json.Decoder, and a state may have millions of values.
type parser struct {
	text string
	at   int
}

// next skips space and separators, and returns the byte that follows them.
func (p *parser) next() byte {
	for strings.IndexByte(",: \n\r\t", p.text[p.at]) >= 0 {
		p.at++
	}
	return p.text[p.at]
}

// literals are the values that have a name.
var literals = map[string]any{"true": true, "false": false, "null": nil}

func (p *parser) value() (any, error) {
	switch p.next() {
	case '[':
		return p.list()
	case '{':
		return p.object()
	case '"':
		return p.string()
	}
	word := p.text[p.at:]
	if end := strings.IndexAny(word, ",]} \n\r\t"); end >= 0 {
		word = word[:end]
	}
	p.at += len(word)
	if v, isLiteral := literals[word]; isLiteral {
		return v, nil
	}
	return json.Number(word), nil
}

func (p *parser) list() (any, error) {
	list := []any{}
	for p.at++; p.next() != ']'; {
		v, err := p.value()
		if err != nil {
			return nil, err
		}
		list = append(list, v)
	}
	p.at++
	return list, nil
}

func (p *parser) object() (any, error) {
	object := map[string]any{}
	for p.at++; p.next() != '}'; {
		key, err := p.string()
		if err != nil {
			return nil, err
		}
		if _, repeated := object[key]; repeated {
			return nil, fmt.Errorf("key %.80q is repeated", key)
		}
		if object[key], err = p.value(); err != nil {
			return nil, err
		}
	}
	p.at++
	return object, nil
}

func (p *parser) string() (string, error) {
	start, escapes := p.at, false
	for p.at++; p.text[p.at] != '"'; p.at++ {
		if p.text[p.at] == '\\' {
			p.at, escapes = p.at+1, true
		}
	}
	p.at++
	quoted := p.text[start:p.at]
	if !escapes {
		return quoted[1 : len(quoted)-1], nil
	}
	var s string
	err := json.Unmarshal([]byte(quoted), &s)
	return s, err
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
