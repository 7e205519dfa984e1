package codec

import (
	"fmt"
	"math"
	"math/big"
	"net/netip"
	"reflect"
	"time"

	"pgregory.net/rapid"
)

type (
	name   string
	level  uint8
	square struct{ Side float64 }
	circle struct {
		Radius float32 `json:"radius,omitempty"`
		Of     *square
	}
	shape interface{ Area() float64 }
	tree  struct {
		Left, Right *tree
		Leaves      []tree
		ByName      map[name]tree `json:"byName,omitempty"`
		Value       any           `cbor:"value,omitempty"`
	}
	Base struct {
		ID   int `json:"id,omitempty"`
		Name string
	}
	hidden struct{ Seen time.Time }
	player struct {
		Base
		*hidden
		Lives int `json:"lives,omitempty"`
		Score int `json:"Lives"`
	}
	pair2 struct {
		_    struct{} `cbor:",toarray"`
		A    *int
		B    []name
		When time.Time
	}
	numbers struct {
		One int      `cbor:"1,keyasint,omitempty"`
		Two []string `cbor:"-2,keyasint,omitzero"`
	}
)

func (s square) Area() float64  { return s.Side * s.Side }
func (c *circle) Area() float64 { return float64(c.Radius) }

var leaves = []reflect.Type{
	reflect.TypeFor[bool](), reflect.TypeFor[int](), reflect.TypeFor[int8](), reflect.TypeFor[int64](), reflect.TypeFor[uint64](),
	reflect.TypeFor[uint16](), reflect.TypeFor[uintptr](), reflect.TypeFor[float32](), reflect.TypeFor[float64](), reflect.TypeFor[complex128](),
	reflect.TypeFor[string](), reflect.TypeFor[name](), reflect.TypeFor[level](), reflect.TypeFor[time.Time](), reflect.TypeFor[time.Duration](),
	reflect.TypeFor[[]byte](), reflect.TypeFor[[3]byte](), reflect.TypeFor[any](), reflect.TypeFor[shape](), reflect.TypeFor[square](),
	reflect.TypeFor[circle](), reflect.TypeFor[tree](), reflect.TypeFor[player](), reflect.TypeFor[pair2](), reflect.TypeFor[numbers](),
	reflect.TypeFor[netip.Addr](), reflect.TypeFor[big.Int](),
}

var keys = []reflect.Type{
	reflect.TypeFor[bool](), reflect.TypeFor[int](), reflect.TypeFor[uint16](), reflect.TypeFor[float64](), reflect.TypeFor[string](),
	reflect.TypeFor[name](), reflect.TypeFor[[3]byte](), reflect.TypeFor[square](), reflect.TypeFor[[2]int](), reflect.TypeFor[any](),
	reflect.TypeFor[netip.Addr](),
}

// drawType draws a type that a state may have.
func drawType(t *rapid.T, deep int) reflect.Type {
	kind := rapid.IntRange(0, 8).Draw(t, "kind")
	if deep == 0 {
		kind = 0
	}
	switch kind {
	case 0, 1, 2:
		return rapid.SampledFrom(leaves).Draw(t, "leaf")
	case 3:
		return reflect.PointerTo(drawType(t, deep-1))
	case 4:
		return reflect.SliceOf(drawType(t, deep-1))
	case 5:
		return reflect.ArrayOf(rapid.IntRange(0, 3).Draw(t, "length"), drawType(t, deep-1))
	case 6:
		return reflect.MapOf(rapid.SampledFrom(keys).Draw(t, "key"), drawType(t, deep-1))
	}
	return drawStruct(t, deep-1)
}

// known has a state know the types that its interfaces may hold.
type known struct {
	A circle
	B tree
	C player
	D pair2
	E numbers
	F level
	G netip.Addr
	H big.Int
	I shape
}

// drawState draws the type of a whole state.
func drawState(t *rapid.T) reflect.Type {
	s := drawStruct(t, 3)
	return reflect.StructOf([]reflect.StructField{
		{Name: "Known", Type: reflect.TypeFor[[0]known]()}, {Name: "State", Type: s},
	})
}

func drawStruct(t *rapid.T, deep int) reflect.Type {
	fields := make([]reflect.StructField, rapid.IntRange(1, 5).Draw(t, "fields"))
	for i := range fields {
		tag := rapid.SampledFrom([]string{"", `json:"f%d,omitempty"`, `cbor:"f%d,omitempty"`, `json:"F%[1]dx,omitzero"`, `cbor:"%d,keyasint"`,
			`cbor:"%d,keyasint,omitempty"`, `json:"f%d,string"`}).Draw(t, "tag")
		if tag != "" {
			tag = fmt.Sprintf(tag, i)
		}
		fields[i] = reflect.StructField{Name: fmt.Sprintf("F%d", i), Type: drawType(t, deep), Tag: reflect.StructTag(tag)}
	}
	return reflect.StructOf(fields)
}

var places = []*time.Location{time.UTC, time.Local, time.FixedZone("", 3600), time.FixedZone("LMT", -3208), time.FixedZone("far", 90_000), berlin}

// fill draws a value into v.
func fill(t *rapid.T, v reflect.Value, deep int) {
	switch x := v.Addr().Interface().(type) {
	case *time.Time:
		*x = time.Unix(rapid.Int64Range(-62135596800, 253402300799-100_000).Draw(t, "s"), rapid.Int64Range(0, 999_999_999).Draw(t, "ns"))
		*x = x.In(rapid.SampledFrom(places).Draw(t, "zone"))
		if rapid.Bool().Draw(t, "zero") {
			*x = time.Time{}
		}
		return
	case *netip.Addr:
		*x = rapid.SampledFrom([]netip.Addr{{}, netip.MustParseAddr("::1"), netip.MustParseAddr("10.0.0.1")}).Draw(t, "addr")
		return
	case *big.Int:
		x.SetBytes(rapid.SliceOfN(rapid.Byte(), 0, 12).Draw(t, "big"))
		return
	case *shape:
		*x = rapid.SampledFrom([]shape{nil, square{2}, &circle{Radius: 1}, &square{3}}).Draw(t, "shape")
		return
	case *any:
		if rapid.Bool().Draw(t, "nil") || deep <= 0 {
			return
		}
		typ := drawType(t, 1)
		for typ.Name() == "" && typ.Kind() == reflect.Struct || has(typ, reflect.Struct) {
			typ = reflect.TypeFor[int16]()
		}
		inner := reflect.New(typ).Elem()
		fill(t, inner, deep-1)
		*x = inner.Interface()
		return
	}
	if deep <= 0 && v.Kind() != reflect.Struct && v.Kind() != reflect.Array {
		return
	}
	switch v.Kind() {
	case reflect.Bool:
		v.SetBool(rapid.Bool().Draw(t, "bool"))
	case reflect.Int, reflect.Int8, reflect.Int64:
		v.SetInt(rapid.Int64().Draw(t, "int") >> (64 - v.Type().Bits()))
	case reflect.Uint8, reflect.Uint16, reflect.Uint64, reflect.Uintptr:
		v.SetUint(rapid.Uint64().Draw(t, "uint") >> (64 - v.Type().Bits()))
	case reflect.Float32, reflect.Float64:
		v.SetFloat(drawFloat(t))
	case reflect.Complex128:
		v.SetComplex(complex(drawFloat(t), drawFloat(t)))
	case reflect.String:
		v.SetString(string(rapid.SliceOfN(rapid.Byte(), 0, 30).Draw(t, "text")))
	case reflect.Pointer:
		if rapid.Bool().Draw(t, "pointer") {
			v.Set(reflect.New(v.Type().Elem()))
			fill(t, v.Elem(), deep-1)
		}
	case reflect.Slice:
		if n := rapid.IntRange(-1, 3).Draw(t, "length"); n >= 0 {
			v.Set(reflect.MakeSlice(v.Type(), n, n))
		}
		for i := range v.Len() {
			fill(t, v.Index(i), deep-1)
		}
	case reflect.Array:
		for i := range v.Len() {
			fill(t, v.Index(i), deep-1)
		}
	case reflect.Map:
		n := rapid.IntRange(-1, 4).Draw(t, "entries")
		if n >= 0 {
			v.Set(reflect.MakeMap(v.Type()))
		}
		for range n {
			k, e := reflect.New(v.Type().Key()).Elem(), reflect.New(v.Type().Elem()).Elem()
			fill(t, k, 1)
			fill(t, e, deep-1)
			if k.Comparable() && (k.Kind() != reflect.Interface || plainKey(k.Elem().Kind())) {
				v.SetMapIndex(k, e)
			}
		}
	case reflect.Struct:
		for i := range v.NumField() {
			if f := v.Type().Field(i); f.Name != "_" && f.IsExported() {
				fill(t, v.Field(i), deep-1)
			} else if f.Anonymous && rapid.Bool().Draw(t, "embedded") {
				settable(v.Field(i)).Set(reflect.ValueOf(&hidden{time.Unix(7, 0)}))
			}
		}
	}
}

// plainKey is for keys in interfaces: a pointer comes back as a new one, which is
// another key.
func plainKey(k reflect.Kind) bool { return k <= reflect.Complex128 || k == reflect.String }

func drawFloat(t *rapid.T) float64 {
	return rapid.OneOf(rapid.Float64(), rapid.Float64Range(-2, 2), rapid.SampledFrom([]float64{
		0, math.Copysign(0, -1), 1, 1.5, math.NaN(), math.Inf(1), math.Inf(-1), 65504, 65536, 5.960464477539063e-08, 6.103515625e-05, math.MaxFloat32,
	})).Draw(t, "float")
}

// has reports whether a type without a name holds a struct or an interface.
func has(t reflect.Type, kind reflect.Kind) bool {
	switch {
	case t.Name() != "" || t.Kind() == reflect.Interface:
		return t.Kind() == kind && t != reflect.TypeFor[time.Time]()
	case t.Kind() == reflect.Map:
		return has(t.Key(), kind) || has(t.Elem(), kind)
	case t.Kind() == reflect.Pointer, t.Kind() == reflect.Slice, t.Kind() == reflect.Array:
		return has(t.Elem(), kind)
	}
	return t.Kind() == kind
}

// differ says where two values are not the same, "" where they are.
func differ(a, b reflect.Value) string {
	if a.IsValid() != b.IsValid() || a.IsValid() && a.Type() != b.Type() {
		return fmt.Sprintf(": %v is not %v", a, b)
	}
	if !a.IsValid() {
		return ""
	}
	if a.Type() == reflect.TypeFor[time.Time]() {
		x, y := a.Interface().(time.Time), b.Interface().(time.Time)
		_, off := x.Zone()
		_, has := y.Zone()
		if !x.Equal(y) || off/60 != has/60 && off < 24*3600 {
			return fmt.Sprintf(": %v is not %v", x, y)
		}
		return ""
	}
	switch a.Kind() {
	case reflect.Float32, reflect.Float64:
		if x, y := a.Float(), b.Float(); x != y && (x == x || y == y) {
			return fmt.Sprintf(": %v is not %v", x, y)
		}
	case reflect.Complex128:
		if d := differ(reflect.ValueOf(real(a.Complex())), reflect.ValueOf(real(b.Complex()))); d != "" {
			return d
		}
		return differ(reflect.ValueOf(imag(a.Complex())), reflect.ValueOf(imag(b.Complex())))
	case reflect.Pointer, reflect.Interface:
		if a.IsNil() != b.IsNil() {
			return fmt.Sprintf(": %v is not %v", a, b)
		}
		return differ(a.Elem(), b.Elem())
	case reflect.Slice, reflect.Array:
		if a.Len() != b.Len() || a.Kind() == reflect.Slice && a.IsNil() != b.IsNil() {
			return fmt.Sprintf(": %#v is not %#v", a, b)
		}
		for i := range a.Len() {
			if d := differ(a.Index(i), b.Index(i)); d != "" {
				return fmt.Sprintf("[%d]%s", i, d)
			}
		}
	case reflect.Map:
		if a.Len() != b.Len() || a.IsNil() != b.IsNil() {
			return fmt.Sprintf(": %#v is not %#v", a, b)
		}
		for it := a.MapRange(); it.Next(); {
			k := it.Key()
			if !k.Equal(k) { // NaN can't be looked up
				continue
			}
			if d := differ(it.Value(), b.MapIndex(k)); d != "" {
				return fmt.Sprintf("[%v]%s", k, d)
			}
		}
	case reflect.Struct:
		if a.Type() == reflect.TypeFor[big.Int]() {
			if x, y := a.Interface().(big.Int), b.Interface().(big.Int); x.Cmp(&y) != 0 {
				return fmt.Sprintf(": %v is not %v", &x, &y)
			}
			return ""
		}
		if a.Type() == reflect.TypeFor[netip.Addr]() {
			if a.Interface() != b.Interface() {
				return ": another address"
			}
			return ""
		}
		for i := range a.NumField() {
			if a.Type().Field(i).Name == "_" {
				continue
			}
			if d := differ(a.Field(i), b.Field(i)); d != "" {
				return "." + a.Type().Field(i).Name + d
			}
		}
	default:
		if !reflect.DeepEqual(settableCopy(a), settableCopy(b)) {
			return fmt.Sprintf(": %v is not %v", a, b)
		}
	}
	return ""
}

func settableCopy(v reflect.Value) string { return fmt.Sprintf("%#v", v) }
