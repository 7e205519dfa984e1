// Package statetypes generates Go types for shared state, mutates their values, and computes what clients must receive
// for each value. It follows the table in docs/reference/state-types.md and is independent of the encoder.
package statetypes

import (
	"reflect"
	"time"

	"github.com/limpet-games/limpet/rooms"
)

// Pick returns a random number from 0 to n-1.
type Pick func(n int) int

func one[T any](pick Pick, of ...T) T { return of[pick(len(of))] }

// Types with names, which reflection can't make.
type (
	Color   uint8
	Level   int16
	SteamID uint64
	Meters  float32
	Name    string
	Row     []Color
	Vec     struct{ X, Y float64 }
	Base    struct {
		HP  Level
		Pos Vec `share:"1/32"`
	}
	// Unit has what the helpers of clients look for.
	Unit struct {
		Vec  `share:"smooth"`
		Aim  [3]float32 `share:"smooth"`
		Last *Vec       `share:"1/32,smooth"`
		Step rooms.Applied
		Tags []Name
	}
)

// At makes a Unit fit for a rooms.Near. All units are at the origin.
func (Unit) At() (x, y float64) { return 0, 0 }

var (
	timeType = reflect.TypeFor[time.Time]()
	leaves   = typesOf(
		false, 0, int8(0), int16(0), int32(0), int64(0), uint(0), uint8(0), uint16(0), uint32(0), uint64(0), float32(0), 0.0, "",
		[]byte{}, [3]byte{}, time.Time{}, time.Second, struct{}{}, rooms.MemberID(0),
		Color(0), Level(0), SteamID(0), Meters(0), Name(""), Row{}, [2]Color{}, []Level{}, Vec{}, map[rooms.MemberID]*Unit{},
	)
	keys = typesOf("", Name(""), int8(0), Color(0), int32(0), uint32(0), 0, int64(0), uint64(0), SteamID(0), time.Second)
)

func typesOf(values ...any) (all []reflect.Type) {
	for _, v := range values {
		all = append(all, reflect.TypeOf(v))
	}
	return all
}

// State returns a struct for Shared to point to. Its fields Mine and Around, if it has them, are an Own and a Near.
func (pick Pick) State() reflect.Type {
	fields := pick.fields(3, 1+pick(5))
	if pick(3) == 0 {
		own := reflect.MapOf(reflect.TypeFor[rooms.MemberID](), pick.value(2))
		fields = append(fields, reflect.StructField{Name: "Mine", Type: own, Tag: `share:"own"`})
	}
	if pick(6) == 0 {
		fields = append(fields, reflect.StructField{Name: "Around", Type: reflect.TypeFor[rooms.Near[rooms.MemberID, *Unit]]()})
	}
	return reflect.StructOf(fields)
}

func (pick Pick) value(depth int) reflect.Type {
	if depth == 0 {
		return one(pick, leaves...)
	}
	switch pick(10) {
	case 0, 1:
		return reflect.StructOf(pick.fields(depth-1, 1+pick(10)))
	case 2:
		return reflect.MapOf(one(pick, keys...), reflect.PointerTo(reflect.StructOf(pick.fields(depth-1, 3))))
	case 3:
		return reflect.MapOf(one(pick, keys...), pick.value(depth-1))
	case 4:
		return reflect.SliceOf(pick.value(depth - 1))
	case 5:
		return reflect.ArrayOf(pick(4), pick.value(depth-1))
	case 6:
		if of := pick.value(depth - 1); of.Kind() != reflect.Pointer {
			return reflect.PointerTo(of)
		}
	case 7, 8:
		key := reflect.StructField{Name: "Key", Type: one(pick, keys...), Tag: `share:"key"`}
		row := reflect.StructOf(append(pick.fields(depth-1, 1+pick(3)), key))
		if pick(2) == 0 {
			row = reflect.PointerTo(row)
		}
		if pick(3) == 0 {
			return reflect.ArrayOf(1+pick(4), row)
		}
		return reflect.SliceOf(row)
	}
	return one(pick, leaves...)
}

func (pick Pick) fields(depth, n int) (all []reflect.StructField) {
	if pick(8) == 0 {
		all = append(all, reflect.StructField{Name: "Base", Anonymous: true, Type: one(pick, typesOf(Base{}, &Base{})...)})
	}
	for i := range n {
		f := reflect.StructField{Name: string(rune('A' + i)), Type: pick.value(depth)}
		if tag := one(pick, append(tagsFor(f.Type), "", "")...); pick(12) == 0 {
			f.Tag = `share:"-"`
		} else if tag != "" {
			f.Tag = reflect.StructTag(`share:"` + tag + `"`)
		}
		all = append(all, f)
	}
	return all
}

// tagsFor lists the tags that a field of type t can have.
func tagsFor(t reflect.Type) (tags []string) {
	if t.Kind() == reflect.Map && isInteger(t.Key()) {
		tags = append(tags, "textkeys")
	}
	if t.Kind() != reflect.Map && isContainer(t) && t.Elem().Kind() == reflect.Pointer && hasKey(t.Elem().Elem()) {
		tags = append(tags, "sparse", "compact")
	}
	for isContainer(t) && !isBytes(t) {
		t = t.Elem()
	}
	switch {
	case t.Kind() == reflect.Float32 || t.Kind() == reflect.Float64 || t == reflect.TypeFor[Vec]():
		tags = append(tags, "1/32")
	case isInteger(t):
		tags = append(tags, "text")
	}
	return tags
}

func isContainer(t reflect.Type) bool {
	k := t.Kind()
	return k == reflect.Map || k == reflect.Slice || k == reflect.Array || k == reflect.Pointer
}

func isBytes(t reflect.Type) bool {
	return (t.Kind() == reflect.Slice || t.Kind() == reflect.Array) && t.Elem() == reflect.TypeFor[byte]()
}

func isInteger(t reflect.Type) bool {
	return t.Kind() >= reflect.Int && t.Kind() <= reflect.Uint64 && t != reflect.TypeFor[time.Duration]()
}

func hasKey(t reflect.Type) bool {
	if t.Kind() != reflect.Struct {
		return false
	}
	_, has := t.FieldByName("Key")
	return has
}
