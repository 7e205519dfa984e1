package roomtest

import (
	"bytes"
	"fmt"
	"reflect"
	"slices"

	"github.com/limpet-games/limpet/rooms/internal/save/codec"
)

// change is a difference between two states.
type change struct {
	path     string        // such as State.Players[1].Gold
	field    string        // such as State.Players.Gold
	from, to reflect.Value // invalid where an element is missing
}

// maxChanges limits the changes that are listed for one field.
const maxChanges = 16

// changesTo lists the differences to another state of the same kind. An empty map or slice equals nil.
func (s encodedState) changesTo(other encodedState) []change {
	if s.typ == nil || other.typ == nil || bytes.Equal(s.cbor, other.cbor) {
		return nil
	}
	from, to := reflect.New(s.typ), reflect.New(other.typ)
	if s.form.Read(s.cbor, &s.marks, from.Interface()) != nil || other.form.Read(other.cbor, &other.marks, to.Interface()) != nil {
		return nil // the next checkpoint reports it
	}
	d := differ{seen: map[[2]uintptr]bool{}, counts: map[string]int{}}
	d.compare(change{"State", "State", from.Elem(), to.Elem()})
	return d.changes
}

type differ struct {
	changes []change
	counts  map[string]int      // by field
	seen    map[[2]uintptr]bool // pointers, which may form cycles
}

func (d *differ) add(c change) {
	if d.counts[c.field] < maxChanges {
		d.counts[c.field]++
		d.changes = append(d.changes, c)
	}
}

func (d *differ) compare(c change) {
	a, b := c.from, c.to
	if !a.IsValid() || !b.IsValid() || a.Type() != b.Type() {
		if a.IsValid() || b.IsValid() {
			d.add(c)
		}
		return
	}
	switch a.Kind() {
	case reflect.Pointer:
		if pair := [2]uintptr{a.Pointer(), b.Pointer()}; !d.seen[pair] {
			d.seen[pair] = true
			d.compare(change{c.path, c.field, a.Elem(), b.Elem()})
		}
	case reflect.Interface:
		d.compare(change{c.path, c.field, a.Elem(), b.Elem()})
	case reflect.Struct:
		d.compareStructs(c)
	case reflect.Slice, reflect.Array:
		for i := range max(a.Len(), b.Len()) {
			d.compare(change{fmt.Sprintf("%s[%d]", c.path, i), c.field, elementAt(a, i), elementAt(b, i)})
		}
	case reflect.Map:
		added := slices.DeleteFunc(sortedKeys(b), func(key reflect.Value) bool { return a.MapIndex(key).IsValid() })
		for _, key := range append(sortedKeys(a), added...) {
			if key.Kind() != reflect.Pointer {
				d.compare(change{fmt.Sprintf("%s[%.40s]", c.path, fmt.Sprint(key)), c.field, a.MapIndex(key), b.MapIndex(key)})
			}
		}
	case reflect.Func, reflect.Chan, reflect.UnsafePointer: // not saved
	default:
		if !a.Equal(b) && fmt.Sprint(a) != "NaN" {
			d.add(c)
		}
	}
}

func (d *differ) compareStructs(c change) {
	if isOpaque(c.from.Type()) {
		if c.from.CanInterface() && !bytes.Equal(encodeValue(c.from), encodeValue(c.to)) {
			d.add(c)
		}
		return
	}
	for f, v := range c.from.Fields() {
		d.compare(change{c.path + "." + f.Name, c.field + "." + f.Name, v, c.to.FieldByIndex(f.Index)})
	}
}

func elementAt(list reflect.Value, i int) reflect.Value {
	if i >= list.Len() {
		return reflect.Value{}
	}
	return list.Index(i)
}

// encodeValue encodes a part of a decoded state.
func encodeValue(v reflect.Value) []byte {
	if v.IsZero() { // also if it is not saved
		return nil
	}
	p := reflect.New(v.Type())
	p.Elem().Set(v)
	b, _, _ := codec.FormOf(p.Interface()).Append(nil, p.Interface()) // it has been encoded before
	return b
}

// show returns one side of a change as text. It has no addresses, so that equal values have equal texts.
func show(v reflect.Value) string {
	switch {
	case !v.IsValid():
		return "absent"
	case v.Kind() == reflect.String:
		return fmt.Sprintf("%.60q", v.String())
	case v.Kind() <= reflect.Float64 || v.Type() == timeType:
		return fmt.Sprint(v)
	}
	return "a " + v.Type().String()
}
