package schema

import (
	"cmp"
	"encoding/json"
	"fmt"
	"reflect"
	"time"

	"github.com/limpet-games/limpet/internal/base/state/gotype"
)

// JSONType describes the JSON encoding of type t.
func (s *Structs) JSONType(t reflect.Type) (Type, error) { return s.json(t, t.String(), "") }

var (
	timeType     = reflect.TypeFor[time.Time]()
	durationType = reflect.TypeFor[time.Duration]()
	numberType   = reflect.TypeFor[json.Number]()
)

// json describes type t, in a field with a tag. path is its location, for errors.
func (s *Structs) json(t reflect.Type, path string, tag gotype.ShareTag) (Type, error) {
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
	case gotype.MethodsOf(t).Has(gotype.WritesJSON | gotype.ReadsJSON):
		return Type{Form: Unknown}, nil
	case gotype.Custom(t):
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
		if IsBytes(t, tag.Has("bytes")) && !gotype.Custom(t.Elem()) {
			return optional(Type{Form: Text, Note: "bytes, in base64"}), nil
		}
		of, err := s.json(t.Elem(), path, tag)
		return optional(Type{Form: List, Of: &of}), err
	case reflect.Array:
		of, err := s.json(t.Elem(), path, tag)
		return Type{Form: List, Of: &of}, err
	case reflect.Map:
		if k := t.Key(); !gotype.MethodsOf(k).Has(gotype.WritesText|gotype.ReadsText) && k.Kind() != reflect.String && !isInteger(k) {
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
	for _, f := range gotype.ObjectOf(t).Fields {
		if f.Format {
			return nil, fmt.Errorf("%s.%s has the option format in its json tag, which encoding/json refuses: remove it", path, f.GoName)
		}
		of, err := s.json(f.Type, path+"."+f.GoName, f.Share)
		if err != nil {
			return nil, err
		}
		if f.Quoted {
			of = quoted(of)
		}
		scalar := of.Form == Boolean || of.Form == Number || of.Form == Text
		omitsZero := f.Omitted && scalar && !of.Parsed
		if f.Omitted && of.Form == Optional { // nil is omitted instead of encoded as null
			of = *of.Of
		}
		list = append(list, Field{Name: f.Name, Type: of, Omitted: f.Omitted || f.Lent, OmitsZero: omitsZero && !f.Lent})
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
