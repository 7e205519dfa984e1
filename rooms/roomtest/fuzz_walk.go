package roomtest

import (
	"fmt"
	"reflect"
	"strconv"
	"sync"

	"github.com/limpet-games/limpet/internal/base/state/gotype"
	"github.com/limpet-games/limpet/rooms"
)

const maxWalkDepth = 32

// walk visits the scalars that a handler saves and shares, including unexported ones. It skips fields tagged cbor:"-",
// and the structs of the standard library and those that encode themselves.
func walk(h rooms.Handler, visit func(path func() string, v reflect.Value)) {
	w := walker{open: map[uintptr]bool{}}
	path := func() string { return w.pathAt(len(w.levels) - 1) }
	w.visit = func(v reflect.Value) { visit(path, v) }
	for i, v := range stateOf(h) {
		w.enter(level{path: []string{"State", "Shared"}[i]}, v)
	}
}

type walker struct {
	visit  func(reflect.Value)
	levels []level          // from the root to the current value
	open   map[uintptr]bool // the pointers on that way
}

// level names a value within its parent, by a field, a key or else an index.
type level struct {
	field string
	key   reflect.Value
	index int
	path  string // from the root; "" until it is needed
}

func (w *walker) pathAt(depth int) string {
	l := &w.levels[depth]
	switch {
	case l.path != "":
	case l.field != "":
		l.path = w.pathAt(depth-1) + "." + l.field
	case l.key.IsValid():
		l.path = fmt.Sprintf("%s[%v]", w.pathAt(depth-1), l.key)
	default:
		l.path = w.pathAt(depth-1) + "[" + strconv.Itoa(l.index) + "]"
	}
	return l.path
}

func (w *walker) enter(l level, v reflect.Value) {
	switch {
	case !v.IsValid() || len(w.levels) > maxWalkDepth:
	case v.Kind() == reflect.Interface && !v.IsNil():
		w.enter(l, v.Elem())
	case v.Kind() == reflect.Pointer && !v.IsNil():
		if cycle := w.open[v.Pointer()] && v.Elem().Kind() == reflect.Struct; !cycle {
			w.open[v.Pointer()] = true
			w.enter(l, v.Elem())
			delete(w.open, v.Pointer())
		}
	default:
		w.levels = append(w.levels, l)
		w.enterParts(v)
		w.levels = w.levels[:len(w.levels)-1]
	}
}

func (w *walker) enterParts(v reflect.Value) {
	switch v.Kind() {
	case reflect.Struct:
		for _, f := range walkedFields(v.Type()) {
			w.enter(f, v.Field(f.index))
		}
	case reflect.Slice, reflect.Array:
		for i := range v.Len() {
			w.enter(level{index: i}, v.Index(i))
		}
	case reflect.Map:
		for entries := v.MapRange(); v.Type().Key().Kind() != reflect.Pointer && entries.Next(); {
			w.enter(level{key: entries.Key()}, entries.Value())
		}
	default:
		w.visit(v)
	}
}

// walkedFields returns the names and indexes of the fields of a struct that walk enters.
func walkedFields(t reflect.Type) (all []level) {
	if known, ok := fieldsByType.Load(t); ok {
		return known.([]level)
	}
	for f := range t.Fields() {
		if !isOpaque(t) && !gotype.SavedTagOf(f).Skip {
			all = append(all, level{field: f.Name, index: f.Index[0]})
		}
	}
	fieldsByType.Store(t, all)
	return all
}

var fieldsByType sync.Map // the results of walkedFields
