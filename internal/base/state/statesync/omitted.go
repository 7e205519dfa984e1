package statesync

import (
	"errors"
	"fmt"
	"reflect"
	"slices"
)

// ErrOmitted is wrapped by the error that Complete returns.
var ErrOmitted = errors.New("the room omitted it")

// Complete returns an error naming a field that Into leaves zero because the
// room omitted its value. Any null for a non-pointer field counts as omitted,
// so call Complete only after the room has reported a fault.
func (c *Client) Complete(to any) error {
	t := reflect.TypeOf(to)
	if t == reflect.TypeFor[*map[string]any]() {
		return nil // a map can hold nil
	}
	p, err := decodingPlan(t)
	if err != nil {
		return err
	}
	var f *form
	if c.all.form != nil {
		f = c.all.value.omittedField(c.all.form, slices.Concat(p.all.fields, p.alone.fields))
	}
	if f == nil && c.alone.form != nil {
		f = c.alone.value.omittedField(c.alone.form, p.alone.fields)
	}
	if f != nil {
		return fmt.Errorf("%s has no value: %w", f.path, ErrOmitted)
	}
	return nil
}

func (x *value) omittedField(wire *form, fields []*form) *form {
	for i, w := range wire.fields {
		if j := slices.IndexFunc(fields, func(f *form) bool { return f.name == w.name }); j >= 0 {
			if f := x.list[i].omitted(w, fields[j]); f != nil {
				return f
			}
		}
	}
	return nil
}

// omitted returns the form of the first value in x that is null although f does
// not allow it.
func (x *value) omitted(wire, f *form) *form {
	switch {
	case wire.kind == kindOptional && f.kind == kindOptional && x.of == nil:
		return nil
	case wire.kind == kindOptional && x.of == nil:
		return f
	case wire.kind == kindOptional && f.kind == kindOptional:
		return x.of.omitted(wire.of, f.of)
	case wire.kind == kindOptional:
		return x.of.omitted(wire.of, f)
	case f.kind == kindOptional:
		return x.omitted(wire, f.of)
	case wire.kind == kindStruct:
		return x.omittedField(wire, f.fields)
	case wire.of == nil || f.of == nil:
		return nil
	}
	for _, row := range x.rows(wire) {
		if wire.kind == kindMap {
			row = row.list[0]
		} else if wire.of.kind == kindOptional && row.of == nil && f.of.kind == kindStruct {
			continue // a nil row: structs are never omitted
		}
		if in := row.omitted(wire.of, f.of); in != nil {
			return in
		}
	}
	return nil
}
