package declared

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"iter"
	"maps"
	"reflect"
	"slices"
	"time"

	"github.com/limpet-games/limpet/internal/base/state/gotype"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/snapshot"
)

// A saved integer does not say which constant it stands for. So hosts record the values of Kind.Constants, and a rehearsal looks
// for saved values that the next build would take for another constant.

// constantsTable has the constants of the build that has started last, as JSON, under KIND/STATE-VERSION.
const constantsTable = "constants"

// constants holds the declared values of named integer types: by type, and then by name.
type constants map[string]map[string]int64

// constantsOf collects the constants of all kinds, because one kind may save what another declares.
func constantsOf(kinds iter.Seq[rooms.Kind]) constants {
	all := constants{}
	for k := range kinds {
		for name, v := range k.Constants {
			all.add(name, reflect.ValueOf(v))
		}
	}
	return all
}

// add adds a constant, or those in a map or a struct.
func (all constants) add(name string, v reflect.Value) {
	if n, ok := namedInteger(v); ok {
		typ := v.Type().String()
		if all[typ] == nil {
			all[typ] = map[string]int64{}
		}
		all[typ][name] = n
		return
	}
	switch v.Kind() {
	case reflect.Interface:
		all.add(name, v.Elem())
	case reflect.Map:
		for key, x := range v.Seq2() {
			all.add(fmt.Sprint(name, ".", key), x)
		}
	case reflect.Struct:
		for f, x := range v.Fields() {
			all.add(name+"."+f.Name, x)
		}
	}
}

func namedInteger(v reflect.Value) (_ int64, ok bool) {
	switch {
	case !v.IsValid() || v.Type().PkgPath() == "" || v.Type() == reflect.TypeFor[time.Duration]():
		return 0, false
	case v.CanUint():
		return int64(v.Uint()), true
	case v.CanInt():
		return v.Int(), true
	}
	return 0, false
}

func constantsRow(k rooms.Kind) string { return fmt.Sprint(k.Name, "/", k.StateVersion) }

// recordConstants stores this build's constants.
func (f *Fields) recordConstants(ctx context.Context) error {
	kinds := map[string]rooms.Kind{}
	for name, k := range f.cfg.Kinds {
		kinds[name] = *k
	}
	own := constantsOf(maps.Values(kinds))
	if len(own) == 0 {
		return nil
	}
	row, err := json.Marshal(own)
	if err != nil {
		return err
	}
	t, err := f.cfg.Store.Table(ctx, constantsTable, 0)
	if err != nil && t.Revision == 0 { // otherwise some rows have a retired key, and are written again
		return err
	}
	rows := map[string][]byte{}
	for _, k := range kinds {
		if key := constantsRow(k); !bytes.Equal(t.Rows[key], row) {
			rows[key] = row
		}
	}
	if len(rows) == 0 {
		return nil
	}
	return f.cfg.Store.ChangeTable(ctx, constantsTable, t.Revision, t.Revision+1, rows)
}

// Shifts holds the names of the constants whose saved values a build would misread: by type, and then by that value.
type Shifts map[string]map[int64]string

// ReadShifts compares the constants of a program with the recorded ones, and returns the shifts of each kind. store may be nil.
func ReadShifts(ctx context.Context, store snapshot.Tables, kinds map[string]rooms.Kind) (map[string]Shifts, error) {
	own := constantsOf(maps.Values(kinds))
	if len(own) == 0 {
		return nil, nil
	}
	t, err := store.Table(ctx, constantsTable, 0)
	if err != nil && t.Revision == 0 {
		return nil, err
	}
	all := map[string]Shifts{}
	for name, k := range kinds {
		var recorded constants
		if row := t.Rows[constantsRow(k)]; row != nil {
			if err := json.Unmarshal(row, &recorded); err != nil {
				return nil, fmt.Errorf("kind %s: %w", name, err)
			}
		}
		all[name] = Shifts{}
		for typ, was := range recorded {
			if moved := shifted(was, own[typ]); len(moved) > 0 {
				all[name][typ] = moved
			}
		}
	}
	return all, nil
}

// shifted returns the constants of a type that have lost their values, if one of those values now has another meaning. A new
// name for a value is no shift, and neither is a new value alone, such as a price.
func shifted(was, now map[string]int64) map[int64]string {
	moved, isTaken := map[int64]string{}, false
	for _, name := range slices.Sorted(maps.Keys(was)) {
		value := was[name]
		current, stays := now[name]
		if stays && current == value {
			continue
		}
		taken := false
		for other, v := range now {
			before, existed := was[other]
			hadItToo := existed && before == value
			taken = taken || (v == value && !hadItToo && (stays || existed))
		}
		if stays || taken {
			moved[value] = name
		}
		isTaken = isTaken || taken
	}
	if !isTaken {
		return nil
	}
	return moved
}

// FindIn returns the sorted names of the shifted constants that occur in a room's state.
func (s Shifts) FindIn(state any) []string {
	if len(s) == 0 {
		return nil
	}
	search := search{s, map[string]bool{}, map[visit]bool{}}
	search.walk(reflect.ValueOf(state))
	return slices.Sorted(maps.Keys(search.found))
}

type search struct {
	shifts  Shifts
	found   map[string]bool
	visited map[visit]bool
}

// visit is a pointer. Its type matters, because a struct and its first field share an address.
type visit struct {
	address uintptr
	typ     reflect.Type
}

func (s search) walk(v reflect.Value) {
	if n, ok := namedInteger(v); ok {
		if name, isShifted := s.shifts[v.Type().String()][n]; isShifted {
			s.found[name] = true
		}
		return
	}
	switch v.Kind() {
	case reflect.Pointer:
		if at := (visit{v.Pointer(), v.Type()}); !s.visited[at] {
			s.visited[at] = true
			s.walk(v.Elem())
		}
	case reflect.Interface:
		s.walk(v.Elem())
	case reflect.Slice, reflect.Array:
		for _, x := range v.Seq2() {
			s.walk(x)
		}
	case reflect.Map:
		for key, x := range v.Seq2() {
			s.walk(key)
			s.walk(x)
		}
	case reflect.Struct:
		for f, x := range v.Fields() {
			if isSaved := (f.IsExported() || f.Anonymous) && !gotype.SavedTagOf(f).Skip; isSaved {
				s.walk(x)
			}
		}
	}
}
