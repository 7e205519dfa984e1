package gotype

import (
	"bytes"
	"encoding/json"
	"encoding/json/jsontext"
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// keysOf returns the keys that package json writes for v, in order.
func keysOf(t *testing.T, v reflect.Value) (keys []string, values map[string]string) {
	t.Helper()
	data, err := json.Marshal(v.Addr().Interface())
	if err != nil {
		t.Fatalf("%v: %v", v.Type(), err)
	}
	d, values := jsontext.NewDecoder(bytes.NewReader(data), jsontext.AllowDuplicateNames(true)), map[string]string{}
	for _, err = d.ReadToken(); err == nil && d.PeekKind() == '"'; {
		token, _ := d.ReadToken() // PeekKind has seen it
		key := token.String()
		var value jsontext.Value
		value, err = d.ReadValue()
		keys, values[key] = append(keys, key), string(value)
	}
	return keys, values
}

// fill gives all that it can set a value other than zero.
func fill(v reflect.Value, depth int) {
	switch {
	case v.Kind() == reflect.Struct:
		for _, f := range v.Fields() {
			fill(f, depth)
		}
	case !v.CanSet():
	case v.Kind() == reflect.Int:
		v.SetInt(7)
	case v.Kind() == reflect.Pointer && depth < 8:
		v.Set(reflect.New(v.Type().Elem()))
		fill(v.Elem(), depth+1)
	case v.Kind() == reflect.Map:
		v.Set(reflect.ValueOf(map[string]int{"other": 7}))
	}
}

// agree compares the description of a struct with what package json does with it.
func agree(t *testing.T, of reflect.Type) {
	t.Helper()
	o, full := ObjectOf(of), reflect.New(of).Elem()
	fill(full, 0)
	keys, values := keysOf(t, full)
	zeroKeys, _ := keysOf(t, reflect.New(of).Elem())
	var want []string
	for _, f := range o.Fields {
		want = append(want, f.Name)
		if f.Quoted != strings.HasPrefix(values[f.Name], `"`) || (f.Omitted || f.Lent) == slices.Contains(zeroKeys, f.Name) {
			t.Fatalf("%v: %+v is written as %s, and a zero value has the keys %q", of, f, values[f.Name], zeroKeys)
		}
	}
	if o.Rest != nil {
		want = append(want, "other")
	}
	if !slices.Equal(keys, want) {
		t.Fatalf("%v: package json writes %q, want %q", of, keys, want)
	}
	for _, key := range []string{"A", "a", "B", "b", "Ab", "AB", "a_b", "-"} {
		f, v := o.Find(key), reflect.New(of)
		if f == nil && o.Rest != nil || f != nil && (f.Quoted || f.Type.Kind() != reflect.Int) {
			continue
		}
		err := json.Unmarshal(fmt.Appendf(nil, `{%q: 7}`, key), v.Interface())
		read := v.Elem()
		if f != nil {
			read, _ = read.FieldByIndexErr(f.Index)
		}
		if err != nil || !read.IsValid() || read.IsZero() != (f == nil) {
			t.Fatalf("%v: the key %q gives %+v and error %v, but Find returns %+v", of, key, v, err, f)
		}
	}
}

func randomStruct(r *rand.Rand, depth int) reflect.Type {
	pick := func(from ...string) string { return from[r.IntN(len(from))] }
	var fields []reflect.StructField
	for _, name := range []string{"A", "B", "Ab", "AB"}[r.IntN(3):] {
		tag := pick("", "", "", "", "-", "a", "A", "B", "a_b", "a b", "a'b", "'a'", "1'", "ü€")
		for range r.IntN(3) {
			tag += "," + pick("", "embed", "embed", "embed", "inline", "omitempty", "omitzero", "omitEmpty", " string", "string", "string=x",
				"case:strict", "case:ignore", "renamed=string")
		}
		t := []reflect.Type{reflect.TypeFor[int](), reflect.TypeFor[int](), reflect.TypeFor[*int](), reflect.TypeFor[map[string]int]()}[r.IntN(4)]
		if depth > 0 && r.IntN(2) == 0 {
			if t = randomStruct(r, depth-1); r.IntN(3) == 0 {
				t = reflect.PointerTo(t)
			}
			tag = pick(tag, ",embed")
		}
		fields = append(fields, reflect.StructField{Name: name, Type: t, Tag: reflect.StructTag("json:" + strconv.Quote(tag))})
	}
	return reflect.StructOf(fields)
}

func TestRandomStructsAgreeWithJSON(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	for range 3000 {
		agree(t, randomStruct(r, 2))
	}
}

type (
	point  struct{ A, b int }
	Point  struct{ A, B int }
	Count  int
	count  int
	Left   struct{ Point }
	Right  struct{ Point }
	Linked struct {
		*Linked
		A int
	}
)

func TestEmbeddingAgreesWithJSON(t *testing.T) {
	for _, v := range []any{
		Linked{}, struct{ point }{point{b: 1}}, struct{ *Point }{},
		struct {
			Count
			count
		}{},
		struct {
			Left
			Right
		}{},
		struct {
			Left
			point `json:"p"`
		}{},
		struct {
			Point `json:",omitempty"`
			A     int
		}{},
		struct {
			Card writesTo `json:",embed"`
		}{},
	} {
		agree(t, reflect.TypeOf(v))
	}
}

type (
	writes     struct{ A int }
	writesTo   struct{ A int }
	writesText struct{ A int }
	appends    struct{ A int }
	byPointer  struct{ A int }
	reads      struct{ A int }
	readsFrom  struct{ A int }
	readsText  struct{ A int }
)

func (writes) MarshalJSON() ([]byte, error)                    { return []byte(`"own"`), nil }
func (writesTo) MarshalJSONTo(e *jsontext.Encoder) error       { return e.WriteToken(jsontext.String("own")) }
func (writesText) MarshalText() ([]byte, error)                { return []byte("own"), nil }
func (appends) AppendText(b []byte) ([]byte, error)            { return append(b, "own"...), nil }
func (*byPointer) MarshalJSON() ([]byte, error)                { return []byte(`"own"`), nil }
func (*reads) UnmarshalJSON([]byte) error                      { return nil }
func (*readsFrom) UnmarshalJSONFrom(d *jsontext.Decoder) error { return d.SkipValue() }
func (*readsText) UnmarshalText([]byte) error                  { return nil }

func TestMethodsAgreeWithJSON(t *testing.T) {
	isOwn := func(v any) bool {
		data, err := json.Marshal(v)
		return err == nil && string(data) == `"own"`
	}
	for _, v := range []any{Point{}, writes{}, writesTo{}, writesText{}, appends{}, byPointer{}, reads{}, readsFrom{}, readsText{}} {
		of := reflect.TypeOf(v)
		m, p := MethodsOf(of), reflect.New(of).Interface()
		if AlwaysWrites(of) != isOwn(v) || m.Has(WritesJSON|WritesText) != isOwn(p) || m.Has(ReadsJSON|ReadsText) != (json.Unmarshal([]byte(`"own"`), p) == nil) {
			t.Errorf("%T has the methods %04b", v, m)
		}
	}
}
