package statesync

import (
	"cmp"
	"fmt"
	"math"
	"reflect"
	"slices"
	"strconv"
	"time"
	"unsafe"
)

// Fill decodes a member's state into to, which must have the plan's type. An
// Own gets only that member's entry. The room may run a different build: fields
// missing from its state are zero, and fields missing from the type are
// ignored.
func (p *Plan) Fill(to any, c *Client, member uint64) error {
	v := reflect.ValueOf(to)
	if !v.IsValid() || v.Type() != p.view || v.IsNil() {
		return fmt.Errorf("cannot decode state into %T: want %v", to, p.view)
	}
	if err := cmp.Or(checkApart(p.all, c.alone.form), checkApart(p.alone, c.all.form)); err != nil {
		return err
	}
	v.Elem().SetZero()
	at := v.UnsafePointer()
	if c.all.form != nil {
		if err := c.all.value.fillFields(c.all.form, p.all, at); err != nil {
			return err
		}
	}
	if c.alone.form == nil {
		return nil
	}
	for i, f := range p.alone.fields {
		s := p.sight[i]
		v := reflect.NewAt(s.rows.goType, unsafe.Add(at, f.offset)).Elem()
		for j, g := range c.alone.form.fields {
			x := c.alone.value.list[j]
			switch {
			case g.name != f.name:
			case s.near:
				if err := x.fill(g, s.rows, v); err != nil {
					return err
				}
			case g.kind != kindOptional:
				return mismatch(s.rows)
			case x.of != nil:
				entry := reflect.New(s.rows.goType.Elem()).Elem()
				if err := x.of.fill(g.of, s.rows.of, entry); err != nil {
					return err
				}
				v.Set(reflect.MakeMap(s.rows.goType))
				v.SetMapIndex(reflect.ValueOf(member).Convert(s.rows.goType.Key()), entry)
			}
		}
	}
	return nil
}

// checkApart returns an error if a field is shown to all members in one of two forms, and to each alone in the other. It would
// stay zero, and so look hidden. Either form may be nil.
func checkApart(declared, sent *form) error {
	if declared == nil || sent == nil {
		return nil
	}
	for _, f := range declared.fields {
		if slices.ContainsFunc(sent.fields, func(g *form) bool { return g.name == f.name }) {
			return fmt.Errorf("%s is an Own or a Near in only one of this type and the room's state", f.path)
		}
	}
	return nil
}

func mismatch(f *form) error {
	return fmt.Errorf("%s has type %v, which does not match the room's state", f.path, f.goType)
}

func (x *value) fillFields(wire, f *form, at unsafe.Pointer) error {
	for i, w := range wire.fields {
		for _, g := range f.fields {
			if g.name != w.name {
				continue
			}
			if err := x.list[i].fill(w, g, reflect.NewAt(g.goType, unsafe.Add(at, g.offset)).Elem()); err != nil {
				return err
			}
		}
	}
	return nil
}

func (f *form) isList() bool { return f.kind == kindList || f.kind == kindKeyed }

// fill stores x in v, whose form is f. wire is the form in which x was sent;
// their tags may differ.
func (x *value) fill(wire, f *form, v reflect.Value) error {
	for wire.kind == kindOptional {
		if x.of == nil {
			return nil
		}
		x, wire = x.of, wire.of
	}
	if f.kind == kindOptional {
		f = f.of
	}
	if v.Kind() == reflect.Pointer {
		v.Set(reflect.New(v.Type().Elem()))
		v = v.Elem()
	}
	switch {
	case f.kind <= kindSingle && wire.kind <= kindSingle && (f.kind == kindBool) == (wire.kind == kindBool):
		x.fillNumber(wire, f, v)
	case wire.kind == kindText && (f.digits || f.kind == kindNumber && (v.CanInt() || v.CanUint())):
		return x.fillDigits(f, v)
	case wire.digits && v.CanFloat():
		n, err := strconv.ParseFloat(x.text, 64)
		if err != nil {
			return mismatch(f)
		}
		v.SetFloat(n)
	case wire.kind == kindNumber && f.digits:
		x.fillNumber(wire, f, v)
	case wire.kind == kindBytes && (f.kind == kindBytes || f.kind == kindList && v.Type().Elem().Kind() == reflect.Uint8):
		if f.length < 0 {
			v.Set(reflect.MakeSlice(v.Type(), len(x.text), len(x.text)))
		}
		copy(v.Bytes(), x.text) // also works for named byte types
	case f.kind != wire.kind && !(f.isList() && wire.isList()):
		return mismatch(f)
	case f.kind == kindText:
		v.SetString(x.text)
	case f.kind == kindStruct:
		return x.fillFields(wire, f, v.Addr().UnsafePointer())
	default:
		return x.fillRows(wire, f, v)
	}
	return nil
}

func (x *value) fillNumber(wire, f *form, v reflect.Value) {
	n := x.float(wire)
	switch {
	case f.kind == kindBool:
		v.SetBool(n != 0)
	case f.source == fromTime:
		if n != 0 {
			ms := math.Mod(n, 1e3)
			v.Set(reflect.ValueOf(time.Unix(int64((n-ms)/1e3), int64(ms)*1e6).UTC()))
		}
	case f.source == fromDuration:
		v.SetInt(int64(min(math.Abs(n), math.MaxInt64/1e6)) * int64(math.Copysign(1e6, n)))
	case v.CanFloat():
		v.SetFloat(n)
	case v.CanUint():
		v.SetUint(uint64(max(n, 0)))
	default:
		v.SetInt(int64(n))
	}
}

func (x *value) fillDigits(f *form, v reflect.Value) (err error) {
	if v.CanUint() {
		var n uint64
		n, err = strconv.ParseUint(x.text, 10, 64)
		v.SetUint(n)
	} else {
		var n int64
		n, err = strconv.ParseInt(x.text, 10, 64)
		v.SetInt(n)
	}
	if err != nil {
		return mismatch(f)
	}
	return nil
}

func (x *value) fillRows(wire, f *form, v reflect.Value) error {
	rows := x.rows(wire)
	switch v.Kind() {
	case reflect.Map:
		v.Set(reflect.MakeMapWithSize(v.Type(), len(rows)))
	case reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), len(rows), len(rows)))
	}
	for i, row := range rows {
		if v.Kind() != reflect.Map {
			if i >= v.Len() {
				break
			}
			if err := row.fill(wire.of, f.of, v.Index(i)); err != nil {
				return err
			}
			continue
		}
		k, entry := reflect.New(v.Type().Key()).Elem(), reflect.New(v.Type().Elem()).Elem()
		if err := row.of.fill(wire.key, f.key, k); err != nil {
			return err
		}
		if err := row.list[0].fill(wire.of, f.of, entry); err != nil {
			return err
		}
		v.SetMapIndex(k, entry)
	}
	return nil
}
