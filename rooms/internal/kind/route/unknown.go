package route

import (
	"bytes"
	"slices"
	"strings"
)

// Unknown returns the sorted paths of the fields in data that have a value, and no place in r's type, such as ".Lots.Count".
// For the data of a current client, it does not allocate.
func (r Route) Unknown(data []byte) []string {
	layout := LayoutOf(r.in)
	if rest, ok := layout.at(0).skipKnown(data, true); ok && len(rest) == 0 {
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

// skipKnown returns what follows the value at the start of b, if p has a place for all of its keys. It reads only JSON without
// spaces, and does not validate it. If typed is set, the value may also have a TypeField.
func (p place) skipKnown(b []byte, typed bool) (rest []byte, ok bool) {
	switch p = p.target(); {
	case len(b) == 0 || p.node == nil:
		return nil, false
	case b[0] == '"':
		return skipString(b)
	case b[0] != '{' && b[0] != '[':
		end := bytes.IndexAny(b, ",]} \t\r\n")
		return b[max(end, 0):], end > 0
	case len(b) < 2:
		return nil, false
	}
	return p.skipElements(b, typed)
}

// skipElements is skipKnown for an object or an array.
func (p place) skipElements(b []byte, typed bool) (rest []byte, ok bool) {
	isObject := b[0] == '{'
	if b[1] == '}' || b[1] == ']' {
		return b[2:], true
	}
	for i := 0; ; i++ {
		elem := p.index(i)
		if b = b[1:]; isObject {
			n := stringLen(b)
			if n == 0 || len(b) == n || b[n] != ':' {
				return nil, false
			}
			elem, b = p.plainField(b[1:n-1], typed), b[n+1:]
		}
		if b, ok = elem.skipKnown(b, false); !ok || len(b) == 0 {
			return nil, false
		}
		if b[0] != ',' {
			return b[1:], b[0] == '}' || b[0] == ']'
		}
	}
}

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

func skipString(b []byte) (rest []byte, ok bool) {
	for i := 1; i < len(b); i++ {
		switch b[i] {
		case '\\':
			i++
		case '"':
			return b[i+1:], true
		}
	}
	return nil, false
}
