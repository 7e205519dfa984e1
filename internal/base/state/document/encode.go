package document

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"slices"
)

// Encoded stands for a part of a document that is already compact JSON. Only Encode looks into it.
type Encoded string

// Encode returns a document as compact JSON, with sorted keys.
func Encode(doc any) json.RawMessage { return appendValue(make([]byte, 0, 256), doc) }

// Append is like Encode, but appends to b.
func Append(b []byte, doc any) []byte { return appendValue(b, doc) }

// appendValue writes what encoding/json would, and needs no reflection for the common cases.
func appendValue(b []byte, doc any) []byte {
	switch v := doc.(type) {
	case json.Number:
		return append(b, v...)
	case Encoded:
		return append(b, v...)
	case string:
		return appendString(b, v)
	case []any:
		if len(v) > 0 {
			return appendList(b, v)
		}
	case map[string]any:
		if len(v) > 0 {
			return appendObject(b, v)
		}
	}
	return appendOther(b, doc)
}

func appendString(b []byte, s string) []byte {
	for _, c := range []byte(s) {
		if c < ' ' || c > '~' || c == '"' || c == '\\' {
			return appendOther(b, s)
		}
	}
	return append(append(append(b, '"'), s...), '"')
}

func appendList(b []byte, list []any) []byte {
	b = append(b, '[')
	for _, v := range list {
		b = append(appendValue(b, v), ',')
	}
	return append(b[:len(b)-1], ']')
}

func appendObject(b []byte, object map[string]any) []byte {
	keys := make([]string, 0, 16)
	for key := range object {
		keys = append(keys, key)
	}
	slices.Sort(keys)
	b = append(b, '{')
	for _, key := range keys {
		b = append(appendValue(append(appendString(b, key), ':'), object[key]), ',')
	}
	return append(b[:len(b)-1], '}')
}

func appendOther(b []byte, doc any) []byte {
	buf := bytes.NewBuffer(b)
	e := json.NewEncoder(buf)
	e.SetEscapeHTML(false)
	if err := e.Encode(doc); err != nil {
		panic(fmt.Sprintf("not a document: %v", err))
	}
	return bytes.TrimSuffix(buf.Bytes(), []byte("\n"))
}

// Revision returns a hash of an encoded document.
func Revision(encoded json.RawMessage) string {
	sum := sha256.Sum256(encoded)
	return hex.EncodeToString(sum[:12])
}
