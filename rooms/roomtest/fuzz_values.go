package roomtest

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"math"
	"math/rand/v2"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/wire"
)

// This file invents the data of inputs, requests and joins.

// fresh is a value to fill. Its strings that are not empty stay as they are.
type fresh struct {
	reflect.Value
	typed bool
}

func (*explorer) newValue(t reflect.Type) fresh { return fresh{Value: reflect.New(t).Elem()} }

func (f fresh) withType() fresh { return fresh{f.Value, true} }

// invent fills a value, and makes it the data of s. rt, which may be nil, is its room. If long is set, most texts are.
func (x *explorer) invent(s *step, v fresh, rt *Room, long bool) {
	f := filler{rng: x.rng, known: x.knownIn(rt), words: [][]string{x.users}, oddEvery: x.oddEvery, long: long}
	if len(x.Words) > 0 {
		f.words = append(f.words, x.Words)
	}
	if codes := x.codes(); len(codes) > 0 {
		f.words = append(f.words, codes)
	}
	if rt != nil {
		f.limits = limitsOf(rt.kind)
	}
	f.fill(v.Value, 0)
	s.value, s.typed = v.Value, v.typed
	if s.encode(); f.wasOdd {
		s.value = reflect.Value{}
	}
}

// codes returns the names of the rooms whose kinds have codes, which players may type into an input.
func (r *run) codes() (all []string) {
	for _, rt := range r.w.rooms {
		if rt.kind.Codes && !rt.ended() {
			all = append(all, rt.id().Name())
		}
	}
	return all
}

// encode sets s.data from s.value. What a client could not send becomes an empty object.
func (s *step) encode() {
	encode, limit := json.Marshal, wire.MaxInput
	if s.typed {
		encode = rooms.Encode
	}
	if s.action == "join" || s.action == "tab" {
		limit = wire.MaxJoinData
	}
	s.data = "{}"
	if b, err := encode(s.value.Interface()); err == nil && len(b) <= limit {
		s.data = string(b)
	}
}

// limitsOf returns the constants of a kind that may be the maximum of a length.
func limitsOf(kind rooms.Kind) (all []int) {
	for _, c := range kind.Constants {
		if n, is := c.(int); is && n > 0 && n <= 2000 {
			all = append(all, n)
		}
	}
	slices.Sort(all)
	return all
}

// known holds scalars by type, so that inputs name cards, offers, places and players that exist. The entry for nil holds structs.
type known map[reflect.Type][]reflect.Value

// knownIn collects the values of a room, which may be nil.
func (r *run) knownIn(rt *Room) known {
	k := known{}
	if rt != nil {
		budget := 400
		for _, v := range stateOf(rt.Handler()) {
			k.collect(v, &budget)
		}
		budget = 100
		k.collect(reflect.ValueOf(rt.kind.Constants), &budget)
		rt.actor.API().Members(func(m rooms.Member) bool {
			k.collect(reflect.ValueOf(m.ID()), &budget)
			return true
		})
	}
	return k
}

func (k known) collect(v reflect.Value, budget *int) {
	if *budget--; *budget < 0 || !v.IsValid() || !v.CanInterface() {
		return
	}
	switch v.Kind() {
	case reflect.Pointer, reflect.Interface:
		k.collect(v.Elem(), budget)
	case reflect.Struct:
		k[nil] = append(k[nil], v)
		for i := range v.NumField() {
			k.collect(v.Field(i), budget)
		}
	case reflect.Slice, reflect.Array:
		for i := range min(v.Len(), 16) {
			k.collect(v.Index(i), budget)
		}
	case reflect.Map:
		if v.Len() > 256 { // sorting them would take too long, and a sample would differ in each run
			return
		}
		for _, key := range sortedKeys(v)[:min(v.Len(), 16)] {
			k.collect(key, budget)
			k.collect(v.MapIndex(key), budget)
		}
	case reflect.Func, reflect.Chan, reflect.UnsafePointer:
	default:
		if !v.IsZero() || v.Type().PkgPath() == "" {
			k[v.Type()] = append(k[v.Type()], v)
		}
	}
}

func sortedKeys(m reflect.Value) []reflect.Value {
	keys := m.MapKeys()
	slices.SortFunc(keys, func(a, b reflect.Value) int {
		switch {
		case a.CanUint():
			return cmp.Compare(a.Uint(), b.Uint())
		case a.Kind() == reflect.String:
			return cmp.Compare(a.String(), b.String())
		case a.CanInt() && a.NumMethod() == 0: // the same order as below, but faster
			var x, y [20]byte
			return bytes.Compare(strconv.AppendInt(x[:0], a.Int(), 10), strconv.AppendInt(y[:0], b.Int(), 10))
		}
		return cmp.Compare(fmt.Sprint(a), fmt.Sprint(b))
	})
	return keys
}

// filler fills a value at random: mostly with what a player might send, and sometimes with odd values.
type filler struct {
	rng      *rand.Rand
	known    known
	words    [][]string // by source
	limits   []int
	oddEvery int
	long     bool
	wasOdd   bool
}

func (f *filler) fill(v reflect.Value, depth int) {
	rng := f.rng
	odd := rng.IntN(f.oddEvery) == 0
	switch k, known := v.Kind(), f.known[v.Type()]; {
	case depth > 5 || !v.CanSet() && k != reflect.Struct, k == reflect.String && v.Len() > 0:
	case k == reflect.Struct && rng.IntN(4) == 0 && f.imitate(v):
	case k == reflect.Struct:
		for i := range v.NumField() {
			f.fill(v.Field(i), depth+1)
		}
	case k == reflect.Pointer:
		if v.SetZero(); rng.IntN(4) > 0 {
			v.Set(reflect.New(v.Type().Elem()))
			f.fill(v.Elem(), depth+1)
		}
	case k == reflect.Slice || k == reflect.Array:
		if n := rng.IntN(4); k == reflect.Slice {
			v.Set(reflect.MakeSlice(v.Type(), n, n))
		}
		for i := range v.Len() {
			f.fill(v.Index(i), depth+1)
		}
	case k == reflect.Map:
		v.Set(reflect.MakeMap(v.Type()))
		for range rng.IntN(3) {
			key, element := reflect.New(v.Type().Key()).Elem(), reflect.New(v.Type().Elem()).Elem()
			f.fill(key, depth+1)
			f.fill(element, depth+1)
			v.SetMapIndex(key, element)
		}
	case k == reflect.String && f.long && rng.IntN(2) == 0:
		v.SetString(strings.Repeat("x", pick(rng, []int{100, 4000})))
	case odd:
		f.fillOdd(v)
	case len(known) > 0 && (v.Type().PkgPath() != "" || rng.IntN(3) == 0):
		if v.Set(pick(rng, known)); v.CanInt() && v.Type().PkgPath() == "" && rng.IntN(3) == 0 {
			v.SetInt(v.Int() + pick(rng, []int64{-1, 1}))
		}
	default:
		f.fillPlain(v)
	}
}

// imitate copies a struct of the room that has all the numbers of v, such as a position, and reports whether there is one.
func (f *filler) imitate(v reflect.Value) bool {
	models := slices.DeleteFunc(slices.Clone(f.known[nil]), func(model reflect.Value) bool {
		for want := range v.Type().Fields() {
			if has, ok := model.Type().FieldByName(want.Name); !ok || has.Type != want.Type || len(has.Index) > 1 || !want.IsExported() ||
				want.Type.Kind() > reflect.Float64 {
				return true
			}
		}
		return false
	})
	if len(models) == 0 || !v.CanSet() {
		return false
	}
	model := pick(f.rng, models)
	for field, x := range v.Fields() {
		x.Set(model.FieldByName(field.Name))
	}
	return true
}

func (f *filler) fillPlain(v reflect.Value) {
	switch rng := f.rng; {
	case v.Kind() == reflect.Bool:
		v.SetBool(rng.IntN(2) == 0)
	case v.Kind() == reflect.String:
		v.SetString(pick(rng, pick(rng, f.words)))
	case v.CanInt():
		v.SetInt(rng.Int64N(pick(rng, []int64{3, 10, 10, 10, 10, 100})) - int64(rng.IntN(8)/7))
	case v.CanUint():
		v.SetUint(rng.Uint64N(2) * rng.Uint64N(7))
	case v.CanFloat():
		v.SetFloat(pick(rng, []float64{1, 1, 600}) * (2*rng.Float64() - 1))
	}
}

func (f *filler) fillOdd(v reflect.Value) {
	switch rng := f.rng; {
	case v.Kind() == reflect.String && rng.IntN(2) == 0: // near a limit, in bytes or in characters
		n := pick(rng, slices.Concat(f.limits, f.limits, []int{16, 61, 1000})) - rng.IntN(2)
		v.SetString("a" + strings.Repeat(pick(rng, []string{"a", "é", "😀"}), n))
	case v.Kind() == reflect.String:
		v.SetString(pick(rng, []string{"", "", "nobody", "a/b", " ", "\x00", "é"}))
	case v.CanInt():
		top := int64(math.MaxInt64 >> (64 - v.Type().Bits()))
		v.SetInt(pick(rng, []int64{-1, -1, -100, 127, min(top, math.MaxInt32), top, -top - 1}))
	case v.CanUint():
		v.SetUint(pick(rng, []uint64{0, 100, math.MaxUint64 >> (65 - v.Type().Bits()), math.MaxUint64 >> (64 - v.Type().Bits())}))
	case v.CanFloat():
		v.SetFloat(pick(rng, []float64{0, 0, 1e-38, -1e38, 1e38}))
		if v.Type().Bits() == 64 && rng.IntN(4) == 0 {
			v.SetFloat(pick(rng, []float64{-math.MaxFloat64, math.MaxFloat64}))
		}
	default:
		f.fillPlain(v)
		return
	}
	f.wasOdd = f.wasOdd || v.Type().PkgPath() != ""
}

// adapt replaces the IDs in a step that its room no longer has, because the shrinker has removed earlier steps.
func (r *run) adapt(s step) step {
	p := r.member(s)
	if !r.adapts || p == nil || !s.value.IsValid() || s.value.Kind() != reflect.Struct {
		return s
	}
	known, v := r.knownIn(p.rt), reflect.New(s.value.Type()).Elem()
	v.Set(s.value)
	for _, field := range v.Fields() {
		ids := known[field.Type()]
		if field.CanSet() && field.Type().PkgPath() != "" && len(ids) > 0 && !slices.ContainsFunc(ids, field.Equal) {
			field.Set(ids[len(ids)-1])
		}
	}
	s.value = v
	s.encode()
	return s
}
