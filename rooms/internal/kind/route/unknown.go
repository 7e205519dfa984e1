package route

import (
	"bytes"
	"encoding/json/jsontext"
	"slices"
	"strings"
	"sync"
)

// Unknown returns the sorted paths of the fields in data that have a value, and no place in r's type, such as ".Lots.Count".
// For the data of a current client, it does not allocate.
func (r Route) Unknown(data []byte) []string {
	layout := LayoutOf(r.in)
	if layout.knowsAll(data) {
		return nil
	}
	v, err := Parse(data)
	if err != nil {
		return nil // the route rejects it
	}
	if object, ok := v.(map[string]any); ok && layout.at(0).field(TypeField).node == nil {
		delete(object, TypeField)
	}
	return slices.DeleteFunc(Compare(v, Anything, layout).Fields, func(path string) bool { return !strings.HasPrefix(path, ".") })
}

// A scanner reads the tokens of one value at a time.
type scanner struct {
	data bytes.Reader
	jsontext.Decoder
}

var scanners = sync.Pool{New: func() any { return new(scanner) }}

// knowsAll reports whether l certainly has a place for all keys in data.
func (l Layout) knowsAll(data []byte) bool {
	s := scanners.Get().(*scanner)
	defer scanners.Put(s)
	s.data.Reset(data)
	s.Reset(&s.data, jsontext.AllowDuplicateNames(true))
	return s.skipKnown(l.at(0))
}

// skipKnown reads the next value, and reports whether p has a place for all of its keys. The outermost may also have a TypeField.
func (s *scanner) skipKnown(p place) bool {
	p = p.target()
	first, err := s.ReadToken()
	if err != nil || p.node == nil {
		return false
	}
	kind := first.Kind()
	if kind != jsontext.KindBeginObject && kind != jsontext.KindBeginArray {
		return true
	}
	for i := 0; s.PeekKind() != jsontext.KindEndObject && s.PeekKind() != jsontext.KindEndArray; i++ {
		elem := p.index(i)
		if kind == jsontext.KindBeginObject {
			key, err := s.ReadValue()
			if err != nil || bytes.ContainsFunc(key, isUnusual) {
				return false
			}
			elem = p.plainField(key[1:len(key)-1], s.StackDepth() == 1)
		}
		if !s.skipKnown(elem) {
			return false
		}
	}
	_, err = s.ReadToken()
	return err == nil
}

// isUnusual reports whether a key with c needs more than plainField does.
func isUnusual(c rune) bool { return c == '\\' || c > '~' }

// plainField is like field, for a key of ASCII characters.
func (p place) plainField(key []byte, typed bool) place {
	if p.Form != structForm {
		return p.field("")
	}
	var buffer [32]byte
	lower := buffer[:0]
	for _, c := range key {
		if 'A' <= c && c <= 'Z' {
			c += 'a' - 'A'
		}
		lower = append(lower, c)
	}
	if i, ok := p.Fields[string(lower)]; ok && len(p.Exact) == 0 {
		return p.layout.at(i)
	}
	if typed && string(key) == TypeField {
		return Anything.at(0)
	}
	return p.field(string(key))
}
