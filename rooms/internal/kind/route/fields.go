package route

import (
	"cmp"
	"fmt"
	"reflect"

	"github.com/limpet-games/limpet/internal/base/state/gotype"
)

// checkFields returns an error if JSON would silently drop a field of t, at any
// depth. If mayHide is set, that is allowed in a struct that also has exported
// fields.
func checkFields(t reflect.Type, mayHide bool, seen map[reflect.Type]bool) error {
	if seen[t] || gotype.Custom(t) {
		return nil
	}
	seen[t] = true
	switch t.Kind() {
	case reflect.Pointer, reflect.Slice, reflect.Array, reflect.Map:
		return checkFields(t.Elem(), mayHide, seen)
	case reflect.Struct:
	default:
		return nil
	}
	return checkStruct(t, mayHide, seen)
}

func checkStruct(t reflect.Type, mayHide bool, seen map[reflect.Type]bool) (err error) {
	dropped, exports := "", false
	for f := range t.Fields() {
		switch role, of := gotype.RoleOf(f), gotype.Indirect(f.Type); {
		case role == gotype.Skipped, f.Name == "_", f.Type.Size() == 0:
		case role == gotype.Unexported:
			dropped = cmp.Or(dropped, f.Name)
		case role == gotype.Embedded && !seen[of]: // its methods are not called
			seen[of] = true
			exports, err = true, checkStruct(of, mayHide, seen)
		default:
			exports, err = true, checkFields(f.Type, mayHide, seen)
		}
		if err != nil {
			return err
		}
	}
	if dropped == "" || mayHide && exports {
		return nil
	}
	return fmt.Errorf("field %v.%s is unexported, so its data would be lost: export it, or tag it `json:\"-\"`", t, dropped)
}
