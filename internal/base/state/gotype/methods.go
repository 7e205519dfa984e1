// Package gotype knows the fields, tags and marshalers of a game's Go types. All encoders and checks ask it, so that they
// agree with each other and with package encoding/json.
package gotype

import (
	"encoding"
	"encoding/json"
	jsonv2 "encoding/json/v2"
	"reflect"
	"sync"
)

// Methods is a set of the methods with which a type takes over its encoding from package encoding/json.
type Methods uint8

// Values of Methods.
const (
	WritesJSON Methods = 1 << iota // MarshalJSON or MarshalJSONTo
	ReadsJSON                      // UnmarshalJSON or UnmarshalJSONFrom
	WritesText                     // MarshalText or AppendText
	ReadsText                      // UnmarshalText
)

var methods = []struct {
	name  string
	iface reflect.Type
	is    Methods
}{
	{"MarshalJSON", reflect.TypeFor[json.Marshaler](), WritesJSON},
	{"MarshalJSONTo", reflect.TypeFor[jsonv2.MarshalerTo](), WritesJSON},
	{"UnmarshalJSON", reflect.TypeFor[json.Unmarshaler](), ReadsJSON},
	{"UnmarshalJSONFrom", reflect.TypeFor[jsonv2.UnmarshalerFrom](), ReadsJSON},
	{"MarshalText", reflect.TypeFor[encoding.TextMarshaler](), WritesText},
	{"AppendText", reflect.TypeFor[encoding.TextAppender](), WritesText},
	{"UnmarshalText", reflect.TypeFor[encoding.TextUnmarshaler](), ReadsText},
}

// MethodNames returns the names of all Methods, for a check that has only the source code.
func MethodNames() (names []string) {
	for _, m := range methods {
		names = append(names, m.name)
	}
	return names
}

// Has reports whether m has any of the given methods.
func (m Methods) Has(some Methods) bool { return m&some != 0 }

// knownMethods caches the result of MethodsOf. Its size is limited by the program's types.
var knownMethods sync.Map

// MethodsOf returns the methods of an addressable value of type t. An interface has none, because its values decide.
func MethodsOf(t reflect.Type) Methods {
	known, ok := knownMethods.Load(t)
	if !ok {
		known, _ = knownMethods.LoadOrStore(t, methodSet(t)|methodSet(reflect.PointerTo(t)))
	}
	return known.(Methods)
}

func methodSet(t reflect.Type) (m Methods) {
	// The methods of a Number only do what package json has always done with it.
	if t.Kind() == reflect.Interface || Indirect(t) == reflect.TypeFor[json.Number]() {
		return 0
	}
	for _, method := range methods {
		if t.Implements(method.iface) {
			m |= method.is
		}
	}
	return m
}

// Custom reports whether t's own code writes or reads its JSON.
func Custom(t reflect.Type) bool { return MethodsOf(t) != 0 }

// AlwaysWrites reports whether t's own code writes the JSON of all its values. Package json calls a method with a pointer
// receiver only if the value is addressable.
func AlwaysWrites(t reflect.Type) bool { return methodSet(t).Has(WritesJSON | WritesText) }

// KeyText returns the text of a map's key that writes itself. ok is false for any other.
func KeyText(key reflect.Value) (text []byte, ok bool, err error) {
	if key.Kind() == reflect.String {
		return nil, false, nil
	}
	switch k := key.Interface().(type) {
	case encoding.TextAppender:
		text, err = k.AppendText(nil)
	case encoding.TextMarshaler:
		text, err = k.MarshalText()
	default:
		return nil, false, nil
	}
	return text, true, err
}

// Indirect returns T for *T, and any other type as it is.
func Indirect(t reflect.Type) reflect.Type {
	if t.Kind() == reflect.Pointer && t.Name() == "" {
		return t.Elem()
	}
	return t
}
