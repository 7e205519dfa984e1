// Package schema describes the data that rooms and clients exchange: shared
// state as clients see it, and inputs and messages as JSON. A game's program
// prints this description. It is used to generate TypeScript types, and to
// check that a rollout is compatible with connected clients.
package schema

import (
	"reflect"
	"strconv"

	"github.com/limpet-games/limpet/internal/base/clientversion"
)

// Invalid is what a room host prints instead of a Program if the game's declarations are wrong. That tells it from a
// program that only cannot run on this machine.
const Invalid = `{"invalid":true}`

// Program describes the data of the kinds that a program serves.
type Program struct {
	Path    string             `json:"program"` // import path of the main package
	Data    map[string]*Kind   `json:"data"`    // by kind
	Structs map[string]*Struct `json:"structs,omitempty"`

	Clients clientversion.Release `json:"clients,omitzero"` // as the game has declared them

	Warnings []string `json:"warnings,omitempty"` // what a host logs about the kinds when it starts
}

// Kind describes the data of one kind of room.
type Kind struct {
	Shared   *Type  `json:"shared,omitempty"` // a struct; nil if the kind shares nothing
	Inputs   []Type `json:"inputs,omitempty"`
	Messages []Type `json:"messages,omitempty"`
	Requests []Type `json:"requests,omitempty"`

	Join      *Type           `json:"join,omitempty"`      // the data of a typed join
	Create    *Type           `json:"create,omitempty"`    // the settings of a room that a client creates
	Responses map[string]Type `json:"responses,omitempty"` // of typed requests, by the request's name
	Constants Values          `json:"constants,omitempty"`
	NoInputs  bool            `json:"no_inputs,omitempty"` // rooms reject all inputs
	PerUser   bool            `json:"per_user,omitempty"`
	Names     []string        `json:"names,omitempty"`      // of the kind's global rooms
	CreatedBy string          `json:"created_by,omitempty"` // "backend" or "rooms", if a join creates no room

	Commands map[string]Command `json:"commands,omitempty"` // typed ones, by name
	Obsolete []string           `json:"obsolete,omitempty"` // as in rooms.Kind

	Exposed []string  `json:"exposed,omitempty"` // warnings about shared fields that look private
	Defined []Defined `json:"defined,omitempty"`
}

// Command describes a command of backends. It has its own structs, because those of the Program are published to clients.
type Command struct {
	Data     Type               `json:"data"`
	Response Type               `json:"response"`
	Structs  map[string]*Struct `json:"structs,omitempty"`
}

// Form is the JavaScript type of a value.
type Form string

// Values of Form.
const (
	Boolean  Form = "boolean"
	Number   Form = "number"
	Text     Form = "text"
	Bytes    Form = "bytes"    // a Uint8Array
	Optional Form = "optional" // null or Of
	List     Form = "list"     // an array of Of
	Map      Form = "map"      // a Map from Key to Of
	Record   Form = "record"   // an object with arbitrary keys and values of type Of
	Object   Form = "object"   // Struct, or Fields if the Go type is unnamed
	Unknown  Form = "unknown"  // the output of a custom marshaler
)

// Type describes the type of a value.
type Type struct {
	Form   Form    `json:"form"`
	Of     *Type   `json:"of,omitempty"`
	Key    *Type   `json:"key,omitempty"`
	Struct string  `json:"struct,omitempty"` // key in Program.Structs
	Fields []Field `json:"fields,omitempty"`
	Note   string  `json:"note,omitempty"` // additional information, such as a unit
	// Integer is set if a number is always whole.
	Integer bool `json:"integer,omitempty"`
	// Bits and Unsigned give the range of an integer in JSON. Bits is 0 if that is unknown.
	Bits     int  `json:"bits,omitempty"`
	Unsigned bool `json:"unsigned,omitempty"`
	// Wide is set if numbers beyond 2^53 are strings in JavaScript.
	Wide bool `json:"wide,omitempty"`
	// Digits is set if an integer in JSON is always a string in JavaScript.
	Digits bool `json:"digits,omitempty"`
	// Parsed is set if a text stands for another value, such as a time, so that "" may be invalid.
	Parsed bool `json:"parsed,omitempty"`
	// Texts holds the fields with constant string values, which distinguish this
	// type from others.
	Texts map[string]string `json:"texts,omitempty"`
}

// NoteApplied is the note of a field of type rooms.Applied.
const NoteApplied = "the last input of this row's member that the state contains"

// Field is a field of an object.
type Field struct {
	Name string `json:"name"`
	Type Type   `json:"type"`
	// Omitted is set if the field may be missing.
	Omitted bool `json:"omitted,omitempty"`
	// OmitsZero is set if a missing field means 0, false or "", and not nil.
	OmitsZero bool `json:"omits_zero,omitempty"`
}

// Struct describes a named Go struct type.
type Struct struct {
	Name    string  `json:"name"`
	Package string  `json:"package"` // import path
	JSON    bool    `json:"json,omitempty"`
	Fields  []Field `json:"fields"`
}

// Structs collects the structs that a description refers to.
type Structs struct {
	All   map[string]*Struct
	names map[use]string
}

// use identifies a Go type together with its encoding, shared state or JSON,
// which have different fields.
type use struct {
	of     reflect.Type
	asJSON bool
}

// Object returns the type of struct t, whose fields list returns. Each named
// struct is recorded once, even if it is recursive.
func (s *Structs) Object(t reflect.Type, asJSON bool, list func() ([]Field, error)) (Type, error) {
	if t.Name() == "" {
		fields, err := list()
		return Type{Form: Object, Fields: fields}, err
	}
	this := use{t, asJSON}
	if name, ok := s.names[this]; ok {
		return Type{Form: Object, Struct: name}, nil
	}
	if s.names == nil {
		s.names, s.All = map[use]string{}, map[string]*Struct{}
	}
	name := t.String()
	for i := 2; s.All[name] != nil; i++ {
		name = t.String() + "#" + strconv.Itoa(i)
	}
	x := &Struct{Name: t.Name(), Package: t.PkgPath(), JSON: asJSON}
	s.names[this], s.All[name] = name, x
	var err error
	x.Fields, err = list()
	return Type{Form: Object, Struct: name}, err
}
