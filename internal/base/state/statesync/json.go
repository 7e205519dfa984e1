package statesync

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math"
	"strconv"
	"unicode"
	"unicode/utf16"
	"unicode/utf8"
)

// AppendJSON appends the state as JSON, with fields in struct order and map
// rows sorted by key. Bytes are encoded in base64, and NaN and infinities as
// null.
func (c *Client) AppendJSON(b []byte) []byte {
	b = append(b, '{')
	for _, part := range []held{c.all, c.alone} {
		if part.form != nil {
			b = part.value.appendFields(b, part.form)
		}
	}
	return append(b, '}')
}

func (x *value) appendFields(b []byte, f *form) []byte {
	for i, g := range f.fields {
		b = append(appendJSONText(comma(b), g.name), ':')
		b = x.list[i].appendJSON(b, g)
	}
	return b
}

// comma appends a comma, unless an object or array has just started.
func comma(b []byte) []byte {
	if last := b[len(b)-1]; last == '{' || last == '[' {
		return b
	}
	return append(b, ',')
}

func (x *value) appendJSON(b []byte, f *form) []byte {
	switch f.kind {
	case kindBool:
		return strconv.AppendBool(b, x.number == 1)
	case kindNumber, kindFloat, kindSingle:
		n := x.float(f)
		if math.IsNaN(n) || math.IsInf(n, 0) {
			return append(b, "null"...)
		}
		return appendJSONValue(b, n)
	case kindText:
		if n, ok := x.safe(f); ok {
			return strconv.AppendInt(b, n, 10)
		}
		return appendJSONText(b, x.text)
	case kindBytes:
		return appendJSONValue(b, []byte(x.text))
	case kindOptional:
		if x.of == nil {
			return append(b, "null"...)
		}
		return x.of.appendJSON(b, f.of)
	case kindStruct:
		return append(x.appendFields(append(b, '{'), f), '}')
	case kindMap:
		b = append(b, '{')
		for _, row := range x.sorted(f) {
			k := row.of.text
			if f.key.kind == kindNumber {
				k = strconv.FormatInt(int64(row.of.number), 10)
			}
			b = row.list[0].appendJSON(append(appendJSONText(comma(b), k), ':'), f.of)
		}
		return append(b, '}')
	}
	b = append(b, '[')
	for _, row := range x.sorted(f) {
		b = row.appendJSON(comma(b), f.of)
	}
	return append(b, ']')
}

// appendJSONText appends a JSON string. It escapes all unprintable characters,
// so that players cannot inject terminal control sequences.
func appendJSONText(b []byte, s string) []byte {
	begin := len(b)
	b = appendJSONValue(b, s)
	if !bytes.ContainsFunc(b[begin:], hidden) {
		return b
	}
	text := string(b[begin:])
	b = b[:begin]
	for _, r := range text {
		if !hidden(r) {
			b = utf8.AppendRune(b, r)
			continue
		}
		for _, unit := range utf16.AppendRune(nil, r) {
			b = fmt.Appendf(b, `\u%04x`, unit)
		}
	}
	return b
}

func hidden(r rune) bool { return !unicode.IsPrint(r) }

// appendJSONValue appends a finite number, a string or bytes, for which
// encoding cannot fail.
func appendJSONValue(b []byte, v any) []byte {
	raw, _ := json.Marshal(v)
	return append(b, raw...)
}
