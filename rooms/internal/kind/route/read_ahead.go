package route

import (
	"bytes"
	"encoding/json"
	jsonv2 "encoding/json/v2"
	"reflect"
)

// A room checks an input for unknown fields, journals it, and then decodes it. For the data of a current client, one strict
// pass does both the check and the decoding. Whatever fails in that pass takes the usual way, which also words the error.

// strictly decodes as package json does, but refuses unknown fields. It may stop at an error, and so needs no pass for the syntax.
var strictly = jsonv2.JoinOptions(json.DefaultOptionsV1(), jsonv2.RejectUnknownMembers(true), json.ReportErrorsWithLegacySemantics(false))

// ReadAhead returns the Event.Argument for an input, or nil. An input that has one has no unknown field. It runs none of the game's code.
func ReadAhead[R Any](routes []R, data []byte) any {
	r, typed := Typed(routes, Input, data)
	if !typed {
		return nil
	}
	if l := LayoutOf(r.in); l.HasCustom() || l.at(0).field(TypeField).node != nil {
		return nil
	}
	fields, ok := withoutType(data, r.name)
	in := reflect.New(r.in).Interface()
	if !ok || jsonv2.Unmarshal(fields, in, strictly) != nil {
		return nil
	}
	return in
}

// withoutType returns a copy of an object that begins with its type's name, without that.
func withoutType(data []byte, name string) (_ []byte, ok bool) {
	rest, hasPrefix := bytes.CutPrefix(data, []byte(typePrefix))
	rest, hasName := bytes.CutPrefix(rest, []byte(name))
	switch {
	case !hasPrefix || !hasName:
	case bytes.HasPrefix(rest, []byte(`","`)):
		return append([]byte("{"), rest[2:]...), true
	case bytes.HasPrefix(rest, []byte(`"}`)):
		return append([]byte("{"), rest[1:]...), true
	}
	return nil, false
}

// ArgumentOf is like Decode for the data of an event, unless that was read ahead.
func ArgumentOf[In any](e *Event) (In, error) {
	if in, ok := e.Argument.(*In); ok {
		return *in, nil
	}
	return Decode[In](e.Data)
}
