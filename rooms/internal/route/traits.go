package route

import (
	"encoding"
	"encoding/json"
	"fmt"
	"reflect"
	"strings"
	"sync"

	"github.com/limpet-games/limpet/internal/state/schema"
)

// traits is what a type tells about the JSON of its values.
type traits struct {
	hidden   error // it has a part that the shared state keeps from players
	open     bool  // it has an interface, whose values have traits of their own
	adjusted bool  // marshal may adjust it even without a wide integer
}

// knownTraits caches the result of traitsOf. Its size is limited by the program's types.
var knownTraits sync.Map

func traitsOf(t reflect.Type) traits {
	if known, ok := knownTraits.Load(t); ok {
		return known.(traits)
	}
	var x traits
	x.add(part{of: t}, t.String(), map[part]bool{})
	knownTraits.Store(t, x)
	return x
}

// part is a type within another.
type part struct {
	of       reflect.Type
	revealed bool // an enclosing field is tagged share:"reveal"
}

func (x *traits) add(p part, path string, seen map[part]bool) {
	if seen[p] || marshalsItself(p.of) {
		return
	}
	seen[p] = true
	if name := sightName(p.of); name != "" && !p.revealed {
		x.hide(path, "is a rooms."+name+", of which players would get all entries")
	}
	switch t := p.of; t.Kind() {
	case reflect.Interface:
		x.open = true
	case reflect.Pointer, reflect.Slice, reflect.Array, reflect.Map:
		x.adjusted = x.adjusted || t.Kind() == reflect.Slice && t.Elem().Kind() == reflect.Uint8 && !schema.IsBytes(t, false)
		x.add(part{t.Elem(), p.revealed}, path, seen)
	case reflect.Struct:
		for f := range t.Fields() {
			if !isSent(f) {
				continue
			}
			tag, at := shareTag(f), path+"."+f.Name
			if (tag == "-" || tag.Has("own") || tag.Has("near")) && !p.revealed {
				x.hide(at, fmt.Sprintf("is tagged share:%q, but players would get all of it", tag))
			}
			x.adjusted = x.adjusted || tag.Has("text")
			x.add(part{f.Type, p.revealed || tag.Has("reveal")}, at, seen)
		}
	}
}

func (x *traits) hide(path, why string) {
	if x.hidden == nil {
		x.hidden = fmt.Errorf(`%s %s: send a struct without it, or one with a field that holds it and is tagged share:"reveal"`, path, why)
	}
}

// checkShown returns an error if the JSON of v would show players what the shared state keeps from them. v must have been
// encoded, which shows that it has no cycle.
func checkShown(v reflect.Value) error {
	if !v.IsValid() {
		return nil
	}
	if traits := traitsOf(v.Type()); traits.hidden != nil || !traits.open {
		return traits.hidden
	}
	switch v.Kind() {
	case reflect.Interface, reflect.Pointer:
		return checkShown(v.Elem())
	case reflect.Struct:
		for f, field := range v.Fields() {
			if !isSent(f) || shareTag(f).Has("reveal") {
				continue
			}
			if err := checkShown(field); err != nil {
				return err
			}
		}
	default:
		for _, element := range v.Seq2() {
			if err := checkShown(element); err != nil {
				return err
			}
		}
	}
	return nil
}

func shareTag(f reflect.StructField) schema.ShareTag { return schema.ShareTag(f.Tag.Get("share")) }

func isSent(f reflect.StructField) bool {
	return f.Tag.Get("json") != "-" && (f.IsExported() || embedsStruct(f))
}

// sightName returns "Own" or "Near" for those types of package rooms, and otherwise "".
func sightName(t reflect.Type) string {
	name, _, _ := strings.Cut(t.Name(), "[")
	if t.PkgPath() == "github.com/limpet-games/limpet/rooms" && (name == "Own" || name == "Near") {
		return name
	}
	return ""
}

func marshalsItself(t reflect.Type) bool {
	has := t.Implements(reflect.TypeFor[json.Marshaler]()) || t.Implements(reflect.TypeFor[encoding.TextMarshaler]())
	return has && t.Kind() != reflect.Interface
}
