package codec

import (
	"fmt"
	"maps"
	"reflect"
	"strconv"
	"strings"
	"time"
)

// names maps the names in Marks to types.
type names map[string]reflect.Type

var basic = func() names {
	all := names{}
	for _, v := range []any{
		false, "", 0, int8(0), int16(0), int32(0), int64(0), uint(0), uint8(0), uint16(0), uint32(0), uint64(0), uintptr(0),
		float32(0), 0.0, complex64(0), complex128(0), time.Time{}, time.Duration(0),
	} {
		t := reflect.TypeOf(v)
		all[fullName(t)] = t
	}
	all["any"] = reflect.TypeFor[any]()
	return all
}()

// json.RawMessage is an alias of jsontext.Value where package json is built on its second version. It is saved under its
// old name and found under both, so that builds with different versions of Go read each other's states.
const (
	rawMessageName = "encoding/json.RawMessage"
	jsonTextName   = "encoding/json/jsontext.Value"
)

func fullName(t reflect.Type) string {
	if t.PkgPath() == "" {
		return t.Name()
	}
	if name := t.PkgPath() + "." + t.Name(); name != jsonTextName {
		return name
	}
	return rawMessageName
}

// allNames returns the named types that occur in n's type.
func (n *node) allNames() names {
	n.known.Do(func() {
		n.names = names{}
		seen := map[*node]bool{}
		var walk func(*node)
		walk = func(m *node) {
			if m == nil || seen[m] {
				return
			}
			seen[m] = true
			n.open = n.open || m.class == dynamic
			n.points = n.points || m.class == dynamic || m.class == pointer
			if m.t.Name() != "" {
				n.names[fullName(m.t)] = m.t
			}
			walk(m.key)
			walk(m.elem)
			for i := range m.fields {
				walk(m.fields[i].node)
			}
		}
		walk(n)
	})
	return n.names
}

// with adds the types of the values that v holds in interfaces.
func (ns names) with(v reflect.Value) names {
	w := &finder{names: ns, left: maxLooks}
	w.look(v)
	return w.names
}

// finder collects the dynamic types of interface values.
type finder struct {
	names names
	own   bool // names is a copy
	left  int  // remaining values to visit; the limit guards against cycles
}

const maxLooks = 10_000

func (w *finder) look(v reflect.Value) {
	n := nodeOf(v.Type())
	if w.left--; w.left < 0 {
		return
	}
	if n.allNames(); !n.open {
		return
	}
	switch n.class {
	case dynamic:
		if !v.IsNil() {
			w.add(v.Elem().Type())
			w.look(v.Elem())
		}
	case pointer:
		if !v.IsNil() {
			w.look(v.Elem())
		}
	case list:
		for i := range v.Len() {
			w.look(v.Index(i))
		}
	case table:
		for it := v.MapRange(); it.Next(); {
			w.look(it.Key())
			w.look(it.Value())
		}
	case record:
		for i := range n.fields {
			if f, err := v.FieldByIndexErr(n.fields[i].index); err == nil {
				w.look(f)
			}
		}
	}
}

func (w *finder) add(t reflect.Type) {
	for name, t := range nodeOf(t).allNames() {
		if w.names[name] == t {
			continue
		}
		if !w.own {
			w.names, w.own = maps.Clone(w.names), true
		}
		w.names[name] = t
	}
}

// nameOf returns the name under which find returns t, or "".
func (ns names) nameOf(t reflect.Type) string {
	if t == basic["any"] {
		return "any"
	}
	if t.Name() != "" {
		name := fullName(t)
		if ns[name] == t || basic[name] == t {
			return name
		}
		return ""
	}
	var kind string
	switch t.Kind() {
	case reflect.Pointer:
		kind = "*"
	case reflect.Slice:
		kind = "[]"
	case reflect.Array:
		if t.Len() > maxArray || t.Size() > maxArray {
			return ""
		}
		kind = fmt.Sprintf("[%d]", t.Len())
	case reflect.Map:
		key := ns.nameOf(t.Key())
		if key == "" {
			return ""
		}
		kind = "map[" + key + "]"
	default:
		return ""
	}
	elem := ns.nameOf(t.Elem())
	if elem == "" {
		return ""
	}
	return kind + elem
}

// maxArray limits an array type that is constructed from its name, in bytes and
// in elements.
const maxArray = 1 << 20

// find returns the type with a name, or nil if this build has none.
func (ns names) find(name string) reflect.Type {
	switch {
	case strings.HasPrefix(name, "*"):
		if t := ns.find(name[1:]); t != nil {
			return reflect.PointerTo(t)
		}
	case strings.HasPrefix(name, "["):
		length, elem, _ := strings.Cut(name[1:], "]")
		t := ns.find(elem)
		switch n, err := strconv.Atoi(length); {
		case t != nil && length == "":
			return reflect.SliceOf(t)
		case t != nil && err == nil && n >= 0 && n <= maxArray && uintptr(n)*t.Size() <= maxArray:
			return reflect.ArrayOf(n, t)
		}
	case strings.HasPrefix(name, "map["):
		key, elem := cutKey(name[len("map["):])
		if k, t := ns.find(key), ns.find(elem); k != nil && t != nil && k.Comparable() {
			return reflect.MapOf(k, t)
		}
	case name == jsonTextName:
		return ns[rawMessageName]
	default:
		if t := ns[name]; t != nil {
			return t
		}
		return basic[name]
	}
	return nil
}

// cutKey splits the text after "map[" at the matching bracket.
func cutKey(s string) (key, elem string) {
	open := 1
	for i, c := range s {
		switch c {
		case '[':
			open++
		case ']':
			open--
		}
		if open == 0 {
			return s[:i], s[i+1:]
		}
	}
	return "", ""
}
