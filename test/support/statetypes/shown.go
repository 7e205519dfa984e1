package statetypes

import (
	"fmt"
	"math"
	"reflect"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/limpet-games/limpet/rooms"
)

// Member is the member whose view Shown returns. It has applied no input, and sees all of a Near.
const Member = 1

// Map is a Go map as JavaScript has it. Its keys are float64 or string.
type Map map[any]any

// Shown returns what a client must have of a value: bool, float64, string, []byte, nil, []any, Map, or a map[string]any
// for a struct.
func Shown(v reflect.Value) any { return shown(v, nil) }

func shown(v reflect.Value, tags []string) any {
	switch x := v.Interface().(type) {
	case time.Time:
		if x.IsZero() {
			return 0.0
		}
		return float64(x.Unix())*1e3 + float64(x.Nanosecond()/1e6)
	case time.Duration:
		return float64(x.Milliseconds())
	case rooms.Applied:
		return 0.0
	}
	switch v.Kind() {
	case reflect.Bool:
		return v.Bool()
	case reflect.String:
		if utf8.ValidString(v.String()) {
			return v.String()
		}
		return string([]rune(v.String()))
	case reflect.Float32, reflect.Float64:
		if steps := math.RoundToEven(v.Float() * 32); slices.Contains(tags, "1/32") && math.Abs(steps) < 1<<53 {
			return float64(int64(steps)) / 32
		}
		return v.Float()
	case reflect.Pointer:
		if v.IsNil() {
			return nil
		}
		return shown(v.Elem(), tags)
	case reflect.Struct:
		return addFields(map[string]any{}, v, slices.Contains(tags, "1/32"))
	case reflect.Slice, reflect.Array:
		return list(v, tags)
	case reflect.Map:
		return entries(v, tags)
	}
	small := v.CanInt() && v.Int() > -1<<53 && v.Int() < 1<<53 || v.CanUint() && v.Uint() < 1<<53
	if !small || slices.Contains(tags, "text") {
		return fmt.Sprintf("%d", v.Interface())
	}
	return v.Convert(reflect.TypeFor[float64]()).Float()
}

func addFields(to map[string]any, v reflect.Value, rounded bool) map[string]any {
	for i := range v.NumField() {
		f := v.Type().Field(i)
		tags, name := strings.Split(f.Tag.Get("share"), ","), strings.ToLower(f.Name)
		if rounded {
			tags = append(tags, "1/32")
		}
		switch {
		case tags[0] == "-":
		case tags[0] == "own":
			to[name] = nil
			if entry := v.Field(i).MapIndex(reflect.ValueOf(rooms.MemberID(Member))); entry.IsValid() {
				to[name] = shown(entry, nil)
			}
		case f.Anonymous && f.Type.Kind() == reflect.Struct:
			addFields(to, v.Field(i), false)
		default:
			to[name] = shown(v.Field(i), tags)
		}
	}
	return to
}

func list(v reflect.Value, tags []string) any {
	if isBytes(v.Type()) {
		b := []byte{}
		for i := range v.Len() {
			b = append(b, byte(v.Index(i).Uint()))
		}
		return b
	}
	rows := []any{}
	for i := range v.Len() {
		if row := shown(v.Index(i), tags); row != nil || !slices.Contains(tags, "compact") {
			rows = append(rows, row)
		}
	}
	return rows
}

func entries(v reflect.Value, tags []string) Map {
	var keyTags []string
	if slices.Contains(tags, "textkeys") {
		keyTags = []string{"text"}
	}
	to := Map{}
	for it := v.MapRange(); it.Next(); {
		if it.Value().Kind() != reflect.Pointer || !it.Value().IsNil() {
			to[shown(it.Key(), keyTags)] = shown(it.Value(), tags)
		}
	}
	return to
}
