package statesync

import (
	"encoding/binary"
	"reflect"

	"github.com/limpet-games/limpet/internal/base/state/mirror"
)

// kind is the encoding of a value. Its numbers are part of the format.
type kind byte

const (
	kindBool     kind = iota + 1
	kindNumber        // an integer multiple of 1/per
	kindFloat         // 64 bits
	kindSingle        // 32 bits
	kindText          // UTF-8
	kindBytes         // any bytes
	kindOptional      // a value or null
	kindStruct        // named fields
	kindList          // values by position
	kindKeyed         // ordered structs, identified by their key field
	kindMap           // values by key
)

// Marks of a struct field. Their bits are part of the format.
const (
	markSmooth  = 1 << iota // clients interpolate it
	markApplied             // the last input of the row's member that the state includes
	markKey                 // identifies the rows of a list
)

// Marks added in minor version 3 of the protocol. Wide integers are sent as
// strings, because at least one of them exceeds 2^53.
const (
	markSmoothArray = 8   // its elements are interpolated
	markWideInner   = 32  // the keys of a nested map
	markWideKeys    = 64  // the keys of its map
	markWideValues  = 128 // its values
)

// form is the plan for one value: its location in the game's memory and in the
// shadow, and its encoding.
type form struct {
	kind   kind
	name   string // field name in clients
	marks  byte
	path   string // path in the Go types, for errors
	source source
	offset uintptr // of a field within its struct
	per    float64 // quantization steps per unit
	digits bool    // an integer that is sent as a string
	length int     // of an array; -1 otherwise

	id        int  // position among the forms sent to clients, from 1
	embedded  bool // an embedded field
	isKey     bool // of a map or a list
	compact   bool // a keyed list that skips nil rows
	adapted   bool // its kind differs from what its type declares
	omissible bool // it is the value of an optional

	fields    []*form // of a struct
	of        *form   // element of an optional, a list or a map
	key       *form   // key of a map, or key field of a list's rows
	rows      layout  // of a list or a map
	ofMembers bool    // its key is a MemberID
	goType    reflect.Type
	walk      int // index in Plan.walks

	marked  bool          // the game marks the rows that change
	located bool          // it holds the rows of a Near
	shape   *mirror.Shape // of a list or a map; nil if it cannot be tracked

	cells  span   // in the shadow's row
	leaves []leaf // of a struct or a number that is a row
}

// span is the part of a row that holds a form's value.
type span struct{ num, numEnd, text, textEnd, kid, kidEnd int }

// layout describes the cells in a row of a table.
type layout struct {
	nums, texts int
	kids        []*form // lists and maps in the row, which are tables of their own
}

// place assigns cells to f and its children.
func (l *layout) place(f *form) {
	f.cells.num, f.cells.text, f.cells.kid = l.nums, l.texts, len(l.kids)
	switch f.kind {
	case kindBool, kindNumber, kindFloat, kindSingle:
		l.nums++
	case kindText:
		if f.digits {
			l.nums++
		} else {
			l.texts++
		}
	case kindBytes:
		l.texts++
	case kindOptional:
		l.nums++ // 1 if present
		l.place(f.of)
	case kindStruct:
		for _, x := range f.fields {
			l.place(x)
		}
	case kindList, kindKeyed, kindMap:
		l.kids = append(l.kids, f)
		f.rows.place(f.of)
	}
	f.cells.numEnd, f.cells.textEnd, f.cells.kidEnd = l.nums, l.texts, len(l.kids)
}

// mask returns the size in bytes of a struct's set of changed fields, or 0 for
// other forms.
func (f *form) mask() int {
	if f.kind != kindStruct {
		return 0
	}
	return (len(f.fields) + 7) / 8
}

// describe encodes the form, which makes a full state self-describing.
func (f *form) describe(b []byte) []byte {
	b = append(b, byte(f.kind))
	switch f.kind {
	case kindNumber:
		b = binary.AppendUvarint(b, uint64(f.per))
	case kindOptional, kindList, kindKeyed:
		b = f.of.describe(b)
	case kindMap:
		b = f.of.describe(f.key.describe(b))
	case kindStruct:
		b = binary.AppendUvarint(b, uint64(len(f.fields)))
		for _, x := range f.fields {
			b = x.describe(append(appendText(b, x.name), x.marks))
		}
	}
	return b
}

func appendText(b []byte, s string) []byte {
	return append(binary.AppendUvarint(b, uint64(len(s))), s...)
}
