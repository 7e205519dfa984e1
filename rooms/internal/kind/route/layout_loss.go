package route

import (
	"bytes"
	"cmp"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// Parse decodes JSON for Compare. Numbers keep all their digits.
func Parse(data []byte) (v any, err error) {
	d := json.NewDecoder(bytes.NewReader(data))
	d.UseNumber()
	err = d.Decode(&v)
	return v, err
}

// Loss is what a reader misses of a value.
type Loss struct {
	// Paths are sorted, and have no map keys or indexes: ".Boxes.Pearls", or "" for the whole value.
	Paths []string
	// Fields has those of Paths for which the reader has no place at all, in the same order.
	Fields []string
	// Renamed is set if an object with a lost field lacks one that the reader has.
	Renamed bool
	// Invalid is set if a part does not fit its place in the intended layout either.
	Invalid bool
	// Zeros is set if a part does not count only because it is zero.
	Zeros bool
}

// Compare returns the parts of a parsed value that the intended layout reads and the actual one does
// not. A field that the actual layout lacks does not count if it has its zero value.
func Compare(v any, intended, actual Layout) Loss {
	var l Loss
	l.compare(v, intended.at(0), actual.at(0), "")
	slices.Sort(l.Paths)
	slices.Sort(l.Fields)
	l.Paths, l.Fields = slices.Compact(l.Paths), slices.Compact(l.Fields)
	return l
}

func (l *Loss) compare(v any, intended, actual place, path string) {
	switch {
	case v == nil, intended.node == nil:
		return
	case !intended.accepts(v):
		l.Invalid = true
		return
	case actual.node == nil:
		if intended.hasData(v) {
			l.Paths, l.Fields = append(l.Paths, path), append(l.Fields, path)
		} else {
			l.Zeros = true
		}
		return
	case !actual.accepts(v):
		l.Paths = append(l.Paths, path)
		return
	}
	intended, actual = intended.target(), actual.target()
	switch v := v.(type) {
	case []any:
		for i, x := range v {
			if elem := actual.index(i); elem.node != nil {
				l.compare(x, intended.index(i), elem, path)
			} else {
				l.compare(x, intended.index(i), elem, fmt.Sprintf("%s[%d:]", path, actual.Size))
			}
		}
	case map[string]any:
		l.compareObject(v, intended, actual, path)
	}
}

func (l *Loss) compareObject(v map[string]any, intended, actual place, path string) {
	found, lost := 0, false
	for key, x := range v {
		inner, field, before := path, actual.field(key), len(l.Paths)
		if actual.Form == structForm {
			inner += "." + key
		}
		if field.node == nil && actual.Custom && intended.Form != structForm {
			continue // nothing suggests that the key stands for a field
		}
		l.compare(x, intended.field(key), field, inner)
		if field.node != nil {
			found++
		} else if len(l.Paths) > before {
			lost = true
		}
	}
	if lost && found < len(actual.Fields) {
		l.Renamed = true
	}
}

// place is where a layout puts a value. Its node is nil if the layout has no place for it.
type place struct {
	layout Layout
	*node
}

func (l Layout) at(i int) place {
	if i < 0 || i >= len(l) {
		return place{}
	}
	return place{l, &l[i]}
}

// target follows pointers. A type can point to itself.
func (p place) target() place {
	for range p.layout {
		if p.node == nil || p.Form != pointerForm {
			break
		}
		p = p.layout.at(p.Elem)
	}
	return p
}

// index returns the place of an element of an array that p accepts.
func (p place) index(i int) place {
	switch {
	case p.Form == arrayForm && i >= p.Size:
		return place{}
	case p.Form == arrayForm, p.Form == sliceForm, p.Form == bytesForm:
		return p.layout.at(p.Elem)
	}
	return Anything.at(0)
}

// field returns the place of a field of an object that p accepts.
func (p place) field(key string) place {
	switch p.Form {
	case mapForm:
		return p.layout.at(p.Elem)
	case structForm:
		lower := strings.ToLower(key)
		if i, ok := p.Fields[lower]; ok && cmp.Or(p.Exact[lower], key) == key {
			return p.layout.at(i)
		}
		if rest := p.layout.at(p.Rest); p.Rest > 0 && rest.node != nil {
			return p.layout.at(rest.Elem)
		}
		return place{}
	}
	return Anything.at(0)
}

// accepts reports whether v decodes into p without an error or rounding. It ignores the values within v.
func (p place) accepts(v any) bool {
	p = p.target()
	if p.node == nil {
		return false
	}
	text, isText := v.(string)
	object, isObject := v.(map[string]any)
	_, isArray := v.([]any)
	switch p.Form {
	case boolForm:
		return v == true || v == false
	case intForm, uintForm, floatForm:
		if p.Form != floatForm && isWide(text) { // as a page has it
			return quotedInteger.MatchString(`"`+text+`"`) && p.acceptsNumber(text)
		}
		number, _ := v.(json.Number)
		return p.acceptsNumber(string(number))
	case stringForm:
		return isText
	case quotedForm:
		inner, err := Parse([]byte(text))
		return err == nil && p.layout.at(p.Elem).accepts(inner)
	case bytesForm:
		_, err := base64.StdEncoding.DecodeString(text)
		return isArray || (isText && err == nil)
	case sliceForm, arrayForm:
		return isArray
	case mapForm:
		return isObject && p.layout.at(p.Key).acceptsKeys(object)
	case structForm:
		return isObject || p.Custom
	}
	return true
}

func (p place) acceptsKeys(object map[string]any) bool {
	for key := range object {
		if !p.accepts(key) && !p.accepts(json.Number(key)) {
			return false
		}
	}
	return true
}

func (p place) acceptsNumber(text string) bool {
	switch p.Form {
	case intForm:
		_, err := strconv.ParseInt(text, 10, p.Size)
		return err == nil
	case uintForm:
		_, err := strconv.ParseUint(text, 10, p.Size)
		return err == nil
	}
	f, err := strconv.ParseFloat(text, 64)
	if err != nil {
		return false
	}
	kept := strconv.FormatFloat(f, 'f', -1, 64)
	if p.Size == 32 && strconv.FormatFloat(f, 'f', -1, 32) != kept {
		return false
	}
	return kept == text || strings.ContainsAny(text, ".eE") // an integer must keep its digits
}

// hasData reports whether p would have another value without v.
func (p place) hasData(v any) bool {
	if v == nil || !p.accepts(v) {
		return false
	}
	array, _ := v.([]any)
	object, _ := v.(map[string]any)
	switch {
	case p.Custom:
	case p.Form == pointerForm:
		return true
	case p.Form == sliceForm, p.Form == mapForm:
		return len(array)+len(object) > 0
	case p.Form == arrayForm, p.Form == structForm:
		for i, x := range array {
			if p.index(i).hasData(x) {
				return true
			}
		}
		for key, x := range object {
			if p.field(key).hasData(x) {
				return true
			}
		}
		return false
	}
	return hasData(v)
}
