package route

import (
	"fmt"
	"reflect"
	"strings"
	"sync"

	"github.com/limpet-games/limpet/internal/base/state/gotype"
	"github.com/limpet-games/limpet/internal/base/state/schema"
)

// traits is what a type tells about the JSON of its values.
type traits struct {
	hidden   error // it has a part that the shared state keeps from players
	open     bool  // it has an interface, whose values have traits of their own
	adjusted bool  // marshal may adjust it even without a wide integer

	shown [][]int // of an open struct: the result of shownFields
}

// knownTraits caches the result of traitsOf. Its size is limited by the program's types.
var knownTraits sync.Map

func traitsOf(t reflect.Type) traits {
	if known, ok := knownTraits.Load(t); ok {
		return known.(traits)
	}
	var x traits
	x.add(part{of: t}, t.String(), map[part]bool{})
	if x.open && t.Kind() == reflect.Struct {
		x.shown = shownFields(t)
	}
	knownTraits.Store(t, x)
	return x
}

// part is a type within another.
type part struct {
	of       reflect.Type
	revealed bool // an enclosing field is tagged share:"reveal"
	embedded bool // JSON has its fields, whatever its methods
}

func (x *traits) add(p part, path string, seen map[part]bool) {
	if seen[p] || !p.embedded && gotype.AlwaysWrites(p.of) {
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
		x.add(part{t.Elem(), p.revealed, p.embedded}, path, seen)
	case reflect.Struct:
		for f := range t.Fields() {
			role := gotype.RoleOf(f)
			if !role.InJSON() {
				continue
			}
			tag, at := gotype.ShareTagOf(f), path+"."+f.Name
			if (tag == "-" || tag.Has("own") || tag.Has("near")) && !p.revealed {
				x.hide(at, fmt.Sprintf("is tagged share:%q, but players would get all of it", tag))
			}
			x.adjusted = x.adjusted || tag.Has("text")
			x.add(part{f.Type, p.revealed || tag.Has("reveal"), role == gotype.Embedded}, at, seen)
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
	traits := traitsOf(v.Type())
	if traits.hidden != nil || !traits.open {
		return traits.hidden
	}
	switch v.Kind() {
	case reflect.Interface, reflect.Pointer:
		return checkShown(v.Elem())
	case reflect.Struct:
		for _, f := range traits.shown {
			field, _ := v.FieldByIndexErr(f) // JSON omits what is behind a nil pointer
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

// shownFields returns the indexes of the fields in a struct's JSON, except those within one that is tagged share:"reveal".
func shownFields(t reflect.Type) (indexes [][]int) {
	object := gotype.ObjectOf(t)
	add := func(f *gotype.Field) {
		for depth := range f.Index {
			if gotype.ShareTagOf(t.FieldByIndex(f.Index[:depth+1])).Has("reveal") {
				return
			}
		}
		indexes = append(indexes, f.Index)
	}
	for i := range object.Fields {
		add(&object.Fields[i])
	}
	if object.Rest != nil {
		add(object.Rest)
	}
	return indexes
}

// sightName returns "Own" or "Near" for those types of package rooms, and otherwise "".
func sightName(t reflect.Type) string {
	name, _, _ := strings.Cut(t.Name(), "[")
	if t.PkgPath() == "github.com/limpet-games/limpet/rooms" && (name == "Own" || name == "Near") {
		return name
	}
	return ""
}
