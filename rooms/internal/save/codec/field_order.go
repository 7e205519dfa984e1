package codec

import (
	"cmp"
	"reflect"

	"github.com/limpet-games/limpet/internal/base/state/gotype"
)

// maxOrderDepth limits FieldOrder, because types may be recursive.
const maxOrderDepth = 3

// FieldOrder returns the paths of the fields in a struct and its nested structs, with their stored names. They are in the
// order of their declarations, except that those which players never see come last. The fields of a list's rows follow the
// list's name, without an index.
func FieldOrder(v any) []string { return fieldOrder(reflect.TypeOf(v), "", maxOrderDepth) }

func fieldOrder(t reflect.Type, prefix string, depth int) []string {
	if t != nil && (t.Kind() == reflect.Slice || t.Kind() == reflect.Array) {
		t = t.Elem()
	}
	if t != nil && t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	if t == nil || t.Kind() != reflect.Struct || depth == 0 {
		return nil
	}
	var seen, hidden []string
	for _, f := range reflect.VisibleFields(t) {
		tag := gotype.SavedTagOf(f)
		if !f.IsExported() || tag.Skip {
			continue
		}
		path, list := prefix+cmp.Or(tag.Name, f.Name), &seen
		if gotype.ShareTagOf(f) == "-" {
			list = &hidden
		}
		*list = append(append(*list, path), fieldOrder(f.Type, path+".", depth-1)...)
	}
	return append(seen, hidden...)
}
