package codec

import (
	"encoding"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/limpet-games/limpet/internal/base/state/document"
)

// Import decodes a document into the state that v points to. Fields of structs that the document lacks are unchanged.
// A value that the state has no place for is an error, which names its path.
func (f Form) Import(doc, v any) error { return f.importWith(doc, v, nil) }

func (f Form) importWith(doc, v any, older *decoder) error {
	m := importer{older: older, root: doc, names: f.types, shared: map[string]bool{}, made: map[sharedPointer]reflect.Value{}}
	m.findShared(doc)
	return m.value(nil, doc, reflect.ValueOf(v).Elem(), f.node)
}

type importer struct {
	root   any
	names  names
	shared map[string]bool // the paths that references name
	made   map[sharedPointer]reflect.Value
	older  *decoder      // reports losses; nil except in RestoreDocument
	model  reflect.Value // in RestoreDocument, that of the next value; see modelsOf
}

type sharedPointer struct {
	path string
	t    reflect.Type
}

func (m *importer) findShared(doc any) {
	if p, is := document.Reference(doc); is {
		m.shared[p.String()] = true
	}
	switch doc := doc.(type) {
	case map[string]any:
		for _, v := range doc {
			m.findShared(v)
		}
	case []any:
		for _, v := range doc {
			m.findShared(v)
		}
	}
}

func failAt(at *step, format string, args ...any) error {
	return fmt.Errorf("%.300s: %w", append(document.Path{"State"}, at.path()...), fmt.Errorf(format, args...))
}

// wanted describes the documents of each class.
var wanted = [...]string{
	nothing: "nothing", boolean: "true or false", signed: "an integer", unsigned: "an integer", floating: "a number",
	complexes: "two numbers", text: "a string", octets: "base64", list: "a list", table: "an object", record: "an object",
	pointer: "a value", dynamic: "an object with $type and $value", moment: "a time in RFC 3339 format, with Z or an offset", custom: "the exported form",
}

func mismatch(at *step, doc any, n *node) error {
	return failAt(at, "%.80s does not fit the type %.80s: want %s", document.Encode(doc), n.t, wanted[n.class])
}

func (m *importer) value(at *step, doc any, v reflect.Value, n *node) error {
	model := m.takeModel(v)
	switch v.Kind() {
	case reflect.Pointer, reflect.Slice, reflect.Map, reflect.Interface:
		if doc == nil {
			v.SetZero()
			return nil
		}
	}
	switch n.class {
	case dynamic:
		return m.dynamic(at, doc, v, n)
	case pointer:
		m.model = reflect.Indirect(model)
		return m.pointer(at, doc, v, n)
	case list:
		return m.list(at, doc, v, model, n)
	case table:
		return m.table(at, doc, v, model, n)
	case record:
		return m.record(at, doc, v, model, n)
	case custom:
		if err := importCustom(doc, v); err != nil {
			return failAt(at, "not a %s: %w", n.t, err)
		}
	default:
		read := importScalar
		if m.older != nil {
			read = m.olderScalar
		}
		if !read(doc, v, n) {
			return mismatch(at, doc, n)
		}
	}
	return nil
}

// digits returns the text of a number, which may be in a string.
func digits(doc any) string {
	if n, ok := doc.(json.Number); ok {
		return string(n)
	}
	s, _ := doc.(string)
	return s
}

// integer is like digits, without the ".0" of tools that read all numbers as floats.
func integer(doc any) string { return strings.TrimSuffix(digits(doc), ".0") }

// base64In decodes the only value of an object with the given key.
func base64In(doc any, key string) ([]byte, bool) {
	object, _ := doc.(map[string]any)
	s, ok := object[key].(string)
	b, err := base64.StdEncoding.DecodeString(s)
	return b, ok && len(object) == 1 && err == nil
}

func importScalar(doc any, v reflect.Value, n *node) (ok bool) {
	s, isString := doc.(string)
	switch n.class {
	case boolean:
		b, ok := doc.(bool)
		v.SetBool(b)
		return ok
	case signed:
		if isString && n.t == durationType {
			if d, err := time.ParseDuration(s); err == nil {
				v.SetInt(int64(d))
				return true
			}
		}
		i, err := strconv.ParseInt(integer(doc), 10, n.t.Bits())
		v.SetInt(i)
		return err == nil
	case unsigned:
		u, err := strconv.ParseUint(integer(doc), 10, n.t.Bits())
		v.SetUint(u)
		return err == nil
	case floating:
		f, err := strconv.ParseFloat(digits(doc), n.t.Bits())
		v.SetFloat(f)
		return err == nil
	case complexes:
		parts, _ := doc.([]any)
		if len(parts) != 2 {
			return false
		}
		re, first := strconv.ParseFloat(digits(parts[0]), n.t.Bits()/2)
		im, second := strconv.ParseFloat(digits(parts[1]), n.t.Bits()/2)
		v.SetComplex(complex(re, im))
		return first == nil && second == nil
	case text:
		b, isBytes := base64In(doc, document.Bytes)
		v.SetString(s + string(b))
		return isString || isBytes
	case octets:
		b, err := base64.StdEncoding.DecodeString(s)
		if v.Kind() == reflect.Slice {
			v.Set(reflect.MakeSlice(n.t, len(b), len(b)))
		}
		copy(v.Bytes(), b)
		return isString && err == nil && len(b) == v.Len()
	case moment:
		return importTime(s, v)
	}
	return false
}

func importTime(s string, v reflect.Value) bool {
	s, zone, zoned := strings.Cut(s, "[")
	s = strings.Replace(s, " ", "T", 1)
	if t, err := time.Parse("2006-01-02T15:04:05-0700", s); err == nil {
		s = t.Format(time.RFC3339Nano)
	}
	var e encoder
	e.text(s)
	d := decoder{b: e.b}
	if zoned {
		d.marks = []mark{{what: inZone + strings.TrimSuffix(zone, "]")}}
	}
	_, err := time.Parse(time.RFC3339, s)
	return err == nil && d.moment(v) == nil
}

func importCustom(doc any, v reflect.Value) error {
	v.SetZero()
	if raw, ok := base64In(doc, document.CBOR); ok {
		return Decoding.Unmarshal(raw, v.Addr().Interface())
	}
	if reader, ok := v.Addr().Interface().(encoding.TextUnmarshaler); ok && digits(doc) != "" || ok && doc == "" {
		return reader.UnmarshalText([]byte(digits(doc)))
	}
	return errors.New("want the exported form")
}

func (m *importer) dynamic(at *step, doc any, v reflect.Value, n *node) error {
	t := reflect.TypeOf(doc)
	object, _ := doc.(map[string]any)
	if name, typed := object[document.Type]; typed {
		if _, has := object[document.Value]; !has || len(object) != 2 {
			return mismatch(at, doc, n)
		}
		if t = m.names.find(fmt.Sprint(name)); t == nil {
			return failAt(at, "this build has no type %.200q", name)
		}
		at, doc = &step{parent: at, name: document.Value}, object[document.Value]
	} else if t == reflect.TypeFor[json.Number]() {
		t = reflect.TypeFor[float64]()
	}
	if !t.AssignableTo(n.t) {
		return failAt(at, "a %s is not a %s: want %s", t, n.t, wanted[dynamic])
	}
	held := reflect.New(t).Elem()
	err := m.value(at, doc, held, nodeOf(t))
	v.Set(held)
	return err
}

func (m *importer) pointer(at *step, doc any, v reflect.Value, n *node) error {
	if p, is := document.Reference(doc); is {
		first, err := p.Get(m.root)
		if _, chained := document.Reference(first); err != nil || chained || first == nil {
			return failAt(at, "refers to %.200s, where there is no value: copy the value here", p)
		}
		at, doc = nil, first
		for _, name := range p {
			at = &step{parent: at, name: name}
		}
	}
	v.Set(reflect.New(n.elem.t))
	if len(m.shared) > 0 {
		if here := (sharedPointer{at.path().String(), n.t}); m.made[here].IsValid() {
			v.Set(m.made[here])
			m.model = reflect.Value{}
			return nil
		} else if m.shared[here.path] {
			m.made[here] = v.Elem().Addr().Convert(n.t)
		}
	}
	if object, _ := doc.(map[string]any); len(object) == 1 {
		if inner, wrapped := object[document.Value]; wrapped {
			at, doc = &step{parent: at, name: document.Value}, inner
		}
	}
	return m.value(at, doc, v.Elem(), n.elem)
}

func (m *importer) list(at *step, doc any, v, models reflect.Value, n *node) error {
	list, ok := doc.([]any)
	switch {
	case !ok:
		return mismatch(at, doc, n)
	case v.Kind() == reflect.Slice:
		v.Set(reflect.MakeSlice(n.t, len(list), len(list)))
	case m.older != nil:
		list = m.olderList(list, v)
	case len(list) != v.Len():
		return failAt(at, "has %d elements: want %d", len(list), v.Len())
	}
	modelOf := m.rowModels(models, n.elem)
	for i, elem := range list {
		m.model = modelOf(i, elem)
		if err := m.value(&step{parent: at, name: strconv.Itoa(i)}, elem, v.Index(i), n.elem); err != nil {
			return err
		}
	}
	return nil
}

func (m *importer) table(at *step, doc any, v, models reflect.Value, n *node) error {
	v.Set(reflect.MakeMap(n.t))
	add := func(keyAt, elemAt *step, keyDoc, elemDoc any) error {
		key, elem := reflect.New(n.key.t).Elem(), reflect.New(n.elem.t).Elem()
		keys := *m
		if keyAt == elemAt { // the key of an object is a string, whatever its type
			keys.older = nil
		}
		switch err := keys.value(keyAt, keyDoc, key, n.key); {
		case err != nil:
			return err
		case !key.Comparable():
			return failAt(keyAt, "key is not comparable")
		case v.MapIndex(key).IsValid():
			return failAt(keyAt, "key is repeated")
		}
		if models.IsValid() {
			m.model = models.MapIndex(key)
		}
		err := m.value(elemAt, elemDoc, elem, n.elem)
		v.SetMapIndex(key, elem)
		return err
	}
	switch doc := doc.(type) {
	case map[string]any:
		for _, key := range slices.Sorted(maps.Keys(doc)) {
			here := &step{parent: at, name: key}
			if err := add(here, here, key, doc[key]); err != nil {
				return err
			}
		}
	case []any:
		for i, row := range doc {
			here := &step{parent: at, name: strconv.Itoa(i)}
			pair, _ := row.([]any)
			if len(pair) != 2 {
				return failAt(here, "want a key and a value in a list, or an object in place of the whole list")
			}
			if err := add(&step{parent: here, name: "0"}, &step{parent: here, name: "1"}, pair[0], pair[1]); err != nil {
				return err
			}
		}
	default:
		return mismatch(at, doc, n)
	}
	return nil
}

func (m *importer) record(at *step, doc any, v, model reflect.Value, n *node) error {
	object, ok := doc.(map[string]any)
	if !ok {
		return mismatch(at, doc, n)
	}
	for i := range n.embedded { // the fields in the document allocate them again
		if p, ok := valueAt(v, n.embedded[i].index); ok {
			settable(p).SetZero()
		}
	}
	if m.older != nil {
		return m.olderRecord(at, object, v, model, n)
	}
	var known []string
	for i := range n.fields {
		f := &n.fields[i]
		known = append(known, f.name)
		if field, has := object[f.name]; has {
			if err := m.value(&step{parent: at, name: f.name}, field, target(v, f.index), f.node); err != nil {
				return err
			}
		}
	}
	for name := range object {
		if !slices.Contains(known, name) {
			return failAt(&step{parent: at, name: name}, "no such field; there are %.300s", strings.Join(known, ", "))
		}
	}
	return nil
}
