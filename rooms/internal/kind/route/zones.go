package route

import (
	"reflect"
	"sync"
	"time"

	"github.com/limpet-games/limpet/internal/base/state/gotype"
)

// Package time parses an offset that the host's zone has as that zone. What a
// handler computes from the time would then depend on the host.

var timeType = reflect.TypeFor[time.Time]()

// timed caches the result of hasTimes by type. Its size is limited by the
// program's routes.
var timed sync.Map

// hasTimes reports whether values of type t can contain a time.Time.
func hasTimes(t reflect.Type) bool {
	has, ok := timed.Load(t)
	if !ok {
		has = reachesTime(t, map[reflect.Type]bool{})
		timed.Store(t, has)
	}
	return has.(bool)
}

func reachesTime(t reflect.Type, seen map[reflect.Type]bool) bool {
	if t == timeType || seen[t] {
		return t == timeType
	}
	seen[t] = true
	switch t.Kind() {
	case reflect.Pointer, reflect.Slice, reflect.Array, reflect.Map:
		return reachesTime(t.Elem(), seen)
	case reflect.Struct:
		for f := range t.Fields() {
			if reachesTime(f.Type, seen) {
				return true
			}
		}
	}
	return false
}

// fixZones gives the local times in a decoded value a fixed offset.
func fixZones(v reflect.Value) {
	switch {
	case !v.IsValid() || !hasTimes(v.Type()):
	case v.Type() == timeType:
		if t := v.Addr().Interface().(*time.Time); t.Location() == time.Local {
			_, offset := t.Zone()
			*t = t.In(time.FixedZone("", offset))
		}
	case v.Kind() == reflect.Pointer:
		fixZones(v.Elem())
	case v.Kind() == reflect.Struct:
		for f, field := range v.Fields() {
			if f.IsExported() || f.Anonymous && gotype.Indirect(f.Type).Kind() == reflect.Struct && f.Type != timeType {
				fixZones(field)
			}
		}
	case v.Kind() == reflect.Map:
		for key, value := range v.Seq2() {
			elem := reflect.New(value.Type()).Elem()
			elem.Set(value)
			fixZones(elem)
			v.SetMapIndex(key, elem)
		}
	default:
		for i := range v.Len() {
			fixZones(v.Index(i))
		}
	}
}
