package schema

import (
	"bytes"
	"encoding/json"
	"reflect"

	"github.com/limpet-games/limpet/internal/base/state/gotype"
)

// Slot is the place in Go of a part of a JSON value. Its Type is nil if there is none, or if the type encodes itself.
type Slot struct {
	Type  reflect.Type
	Value reflect.Value   // invalid if only the type is known
	Tag   gotype.ShareTag // of the field that holds it
}

// Rewrite returns valid JSON with some of its numbers and strings replaced. root is the Go value or type that data stands for.
// replace is called with each such literal that has a slot, and returns nil to keep it.
func Rewrite(data []byte, root Slot, replace func(s Slot, literal []byte) []byte) ([]byte, error) {
	r := rewriter{dec: json.NewDecoder(bytes.NewReader(data)), data: data, replace: replace}
	if err := r.value(root); err != nil {
		return nil, err
	}
	return append(r.out, data[r.copied:]...), nil
}

type rewriter struct {
	dec       *json.Decoder
	data, out []byte
	copied    int // how much of data is in out
	replace   func(Slot, []byte) []byte
}

func (r *rewriter) value(s Slot) error {
	s = s.target()
	rest := bytes.TrimLeft(r.data[r.dec.InputOffset():], " \t\r\n,:")
	switch {
	case s.Type == nil:
	case bytes.HasPrefix(rest, []byte("[")):
		return r.container(func(i int) error { return r.value(s.index(i)) })
	case bytes.HasPrefix(rest, []byte("{")):
		member := s.members()
		return r.container(func(int) error {
			token, err := r.dec.Token()
			if err != nil {
				return err
			}
			key, _ := token.(string) // the decoder has checked it
			return r.value(member(key))
		})
	}
	var literal json.RawMessage
	if err := r.dec.Decode(&literal); err != nil || s.Type == nil {
		return err
	}
	if other := r.replace(s, literal); other != nil {
		start := len(r.data) - len(rest)
		r.out = append(append(r.out, r.data[r.copied:start]...), other...)
		r.copied = start + len(literal)
	}
	return nil
}

// container reads an array or an object, with a call of item for each of its items.
func (r *rewriter) container(item func(i int) error) error {
	_, err := r.dec.Token()
	for i := 0; err == nil && r.dec.More(); i++ {
		err = item(i)
	}
	if err == nil {
		_, err = r.dec.Token()
	}
	return err
}

// maxPointers ends the pointers of a type that points to itself.
const maxPointers = 16

// target follows pointers, and interfaces whose value is known.
func (s Slot) target() Slot {
	for range maxPointers {
		switch {
		case s.Type == nil || s.Type.Kind() != reflect.Pointer && gotype.Custom(s.Type):
			return Slot{}
		case s.Type.Kind() == reflect.Pointer:
			s.Type, s.Value = s.Type.Elem(), reflect.Indirect(s.Value)
		case s.Value.Kind() == reflect.Interface && !s.Value.IsNil():
			s.Type, s.Value = s.Value.Elem().Type(), s.Value.Elem()
		default:
			return s
		}
	}
	return Slot{}
}

// index returns the slot of an element of a JSON array.
func (s Slot) index(i int) Slot {
	if k := s.Type.Kind(); k != reflect.Slice && k != reflect.Array {
		return Slot{}
	}
	element := Slot{Type: s.Type.Elem(), Tag: s.Tag}
	if s.Value.IsValid() && i < s.Value.Len() { // keys with invalid UTF-8 can lead to another entry's value
		element.Value = s.Value.Index(i)
	}
	return element
}

// members returns a function that finds the slots of a JSON object by their keys.
func (s Slot) members() func(key string) Slot {
	switch {
	case s.Type == nil:
	case s.Type.Kind() == reflect.Struct:
		object := gotype.ObjectOf(s.Type)
		rest := s.field(object.Rest).target().members()
		return func(key string) Slot {
			if f := object.Find(key); f != nil {
				return s.field(f)
			}
			return rest(key)
		}
	case s.Type.Kind() == reflect.Map:
		values := map[string]reflect.Value{}
		if s.Value.IsValid() {
			for key, v := range s.Value.Seq2() {
				values[keyName(key)] = v
			}
		}
		return func(key string) Slot { return Slot{s.Type.Elem(), values[key], s.Tag} }
	}
	return func(string) Slot { return Slot{} }
}

// field returns the slot of a field of a struct. f may be nil.
func (s Slot) field(f *gotype.Field) Slot {
	if f == nil || f.Quoted {
		return Slot{}
	}
	field := Slot{Type: f.Type, Tag: f.Share}
	if s.Value.IsValid() {
		field.Value, _ = s.Value.FieldByIndexErr(f.Index) // JSON omits what is behind a nil pointer
	}
	return field
}
