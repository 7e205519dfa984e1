package schema

import (
	"cmp"
	"encoding"
	"encoding/json"
	"fmt"
	"reflect"
	"time"
)

// JSONType describes the JSON encoding of type t.
func (s *Structs) JSONType(t reflect.Type) (Type, error) { return s.json(t, t.String(), "") }

var (
	timeType     = reflect.TypeFor[time.Time]()
	durationType = reflect.TypeFor[time.Duration]()
	numberType   = reflect.TypeFor[json.Number]()
)

func has[T any](t reflect.Type) bool {
	return t.Kind() != reflect.Interface && (t.Implements(reflect.TypeFor[T]()) || reflect.PointerTo(t).Implements(reflect.TypeFor[T]()))
}

func marshalsJSON(t reflect.Type) bool { return has[json.Marshaler](t) || has[json.Unmarshaler](t) }
func marshalsText(t reflect.Type) bool {
	return has[encoding.TextMarshaler](t) || has[encoding.TextUnmarshaler](t)
}
func marshals(t reflect.Type) bool { return marshalsJSON(t) || marshalsText(t) }

// json describes type t, in a field with a tag. path is its location, for errors.
func (s *Structs) json(t reflect.Type, path string, tag ShareTag) (Type, error) {
	switch {
	case t == timeType:
		return Type{Form: Text, Parsed: true, Note: "a time, as in RFC 3339"}, nil
	case t == durationType:
		return Type{Form: Number, Integer: true, Note: "nanoseconds"}, nil
	case t == numberType:
		return Type{Form: Number}, nil
	case t.Kind() == reflect.Pointer:
		of, err := s.json(t.Elem(), path, tag)
		return optional(of), err
	case marshalsJSON(t):
		return Type{Form: Unknown}, nil
	case marshalsText(t):
		return Type{Form: Text, Parsed: true}, nil
	}
	switch t.Kind() {
	case reflect.Bool:
		return Type{Form: Boolean}, nil
	case reflect.Int, reflect.Int8, reflect.Int16, reflect.Int32, reflect.Int64:
		return Type{Form: Number, Integer: true, Bits: t.Bits(), Digits: tag.Has("text")}, nil
	case reflect.Uint, reflect.Uint8, reflect.Uint16, reflect.Uint32, reflect.Uint64, reflect.Uintptr:
		return Type{Form: Number, Integer: true, Bits: t.Bits(), Unsigned: true, Digits: tag.Has("text")}, nil
	case reflect.Float32, reflect.Float64:
		return Type{Form: Number}, nil
	case reflect.String:
		return Type{Form: Text}, nil
	case reflect.Interface:
		return Type{Form: Unknown}, nil
	case reflect.Slice:
		if IsBytes(t, tag.Has("bytes")) && !marshals(t.Elem()) {
			return optional(Type{Form: Text, Note: "bytes, in base64"}), nil
		}
		of, err := s.json(t.Elem(), path, tag)
		return optional(Type{Form: List, Of: &of}), err
	case reflect.Array:
		of, err := s.json(t.Elem(), path, tag)
		return Type{Form: List, Of: &of}, err
	case reflect.Map:
		if k := t.Key(); !marshalsText(k) && k.Kind() != reflect.String && !isInteger(k) {
			return Type{}, fmt.Errorf(`%s has keys of type %v, which JSON cannot encode: use string or integer keys, or tag it json:"-"`, path, k)
		}
		of, err := s.json(t.Elem(), path, tag)
		return optional(Type{Form: Record, Of: &of}), err
	case reflect.Struct:
		return s.Object(t, true, func() ([]Field, error) { return s.jsonObject(t, path) })
	}
	what := map[reflect.Kind]string{reflect.Func: "function", reflect.Chan: "channel"}[t.Kind()]
	return Type{}, fmt.Errorf(`%s is a %s, which JSON cannot encode: change its type, or tag it json:"-"`, path,
		cmp.Or(what, t.Kind().String()))
}

func isInteger(t reflect.Type) bool { return t.Kind() >= reflect.Int && t.Kind() <= reflect.Uintptr }

// optional returns the nullable version of a type.
func optional(of Type) Type {
	if of.Form == Optional || of.Form == Unknown {
		return of
	}
	return Type{Form: Optional, Of: &of}
}

func (s *Structs) jsonObject(t reflect.Type, path string) ([]Field, error) {
	list := []Field{}
	for _, f := range jsonFields(t) {
		of, err := s.json(f.of, path+"."+f.goName, f.share)
		if err != nil {
			return nil, err
		}
		if f.quoted {
			of = quoted(of)
		}
		omitted := f.omitEmpty || f.omitZero
		scalar := of.Form == Boolean || of.Form == Number || of.Form == Text
		omitsZero := omitted && scalar && !of.Parsed
		if omitted && of.Form == Optional { // nil is omitted instead of encoded as null
			of = *of.Of
		}
		list = append(list, Field{Name: f.name, Type: of, Omitted: omitted || f.lent, OmitsZero: omitsZero && !f.lent})
	}
	return list, nil
}

// quoted returns the type of a field with the option "string".
func quoted(t Type) Type {
	switch t.Form {
	case Boolean, Number:
		return Type{Form: Text, Parsed: true, Note: "a " + string(t.Form) + " as text"}
	case Optional:
		return optional(quoted(*t.Of))
	}
	return t
}
