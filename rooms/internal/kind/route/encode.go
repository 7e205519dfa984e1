package route

import (
	"bytes"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"sync"

	"github.com/limpet-games/limpet/internal/base/state/gotype"
	"github.com/limpet-games/limpet/rooms/internal/kind/gamedata"
)

// TypeField is the JSON field that holds the name of a value's type.
const TypeField = "type"

// Encode implements rooms.Encode.
func Encode(v any) ([]byte, error) {
	if b, ok := v.([]byte); ok {
		return b, nil
	}
	t := reflect.TypeOf(v)
	if t == nil {
		return nil, errors.New("cannot encode nil: want a named struct type")
	}
	if t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	if err := checkType(t); err != nil {
		return nil, err
	}
	body, err := marshal(v)
	if err != nil {
		return nil, fmt.Errorf("encode %v: %w", t, err)
	}
	fields, ok := bytes.CutPrefix(body, []byte("{"))
	if !ok {
		return nil, fmt.Errorf("encode %v: the result is not a JSON object", t)
	}
	b := make([]byte, 0, len(typePrefix)+len(t.Name())+len(body)+1)
	b = append(append(append(b, typePrefix...), t.Name()...), '"')
	if len(fields) > 1 {
		b = append(b, ',')
	}
	b = append(b, fields...)
	if gotype.ObjectOf(t).Rest != nil && Name(b) != t.Name() {
		return nil, fmt.Errorf("encode %v: its embedded map has the key %q, which is reserved for the type's name: delete it", t, TypeField)
	}
	return b, nil
}

// EncodeTold is Encode for a message to players, which must not show them what is hidden.
func EncodeTold(v any) ([]byte, error) { return forPlayers(Encode, v) }

func forPlayers(encode func(any) ([]byte, error), v any) ([]byte, error) {
	data, err := encode(v)
	if err == nil {
		err = checkShown(reflect.ValueOf(v))
	}
	if err != nil {
		return nil, err
	}
	return data, nil
}

// CheckTold returns an error if v cannot stand for a type of message to players.
func CheckTold(v any) error {
	_, err := EncodeTold(v)
	if err == nil && reflect.Indirect(reflect.ValueOf(v)).Kind() != reflect.Struct {
		err = fmt.Errorf("%T: want a named struct type", v)
	}
	return err
}

// typePrefix starts the output of Encode.
const typePrefix = `{"` + TypeField + `":"`

// checkedTypes holds the struct types that have passed checkType. A program has
// a fixed number of named types.
var checkedTypes sync.Map

// checkType returns an error if values of type t cannot carry their type's name,
// or would lose data.
func checkType(t reflect.Type) error {
	if _, ok := checkedTypes.Load(t); ok {
		return nil
	}
	if t.Kind() != reflect.Struct || t.Name() == "" || strings.Contains(t.Name(), "[") {
		return fmt.Errorf("%v: want a named struct type without type parameters", t)
	}
	if field := typeFieldOf(t); field != "" {
		return fmt.Errorf("%v.%s: the JSON field %q is reserved for the type's name: rename it", t, field, TypeField)
	}
	if err := checkFields(t, false, map[reflect.Type]bool{}); err != nil {
		return fmt.Errorf("%v: %w", t, err)
	}
	checkedTypes.Store(t, true)
	return nil
}

// typeFieldOf returns the field of struct t that is in the way of TypeField, or "".
func typeFieldOf(t reflect.Type) string {
	object := gotype.ObjectOf(t)
	if i := slices.IndexFunc(object.Fields, func(f gotype.Field) bool { return strings.EqualFold(f.Name, TypeField) }); i >= 0 {
		return object.Fields[i].GoName
	}
	if object.Rest == nil {
		return ""
	}
	if rest := reflect.New(object.Rest.Type); gamedata.Decode(Trial{Data: []byte(typePrefix + `T"}`)}, rest.Interface(), "", nil) != nil {
		return object.Rest.GoName
	}
	return ""
}
