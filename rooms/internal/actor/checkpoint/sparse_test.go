package checkpoint

import (
	"bytes"
	"math/rand/v2"
	"reflect"
	"testing"
)

func TestViewsHaveTheLayoutOfBody(t *testing.T) {
	view := viewWithout(fieldSet{})
	if body := reflect.TypeFor[Body](); view.Size() != body.Size() {
		t.Errorf("a view has %d bytes, and a Body %d", view.Size(), body.Size())
	}
	for i, f := range bodyFields {
		if got := view.Field(i).Offset; got != f.Offset {
			t.Errorf("%s is at %d in a view, and at %d in a Body", f.Name, got, f.Offset)
		}
	}
}

// fillSome gives v a value that is not zero. A list may be empty all the same.
func fillSome(v reflect.Value, random *rand.Rand) {
	switch t := v.Type(); {
	case !v.CanSet():
	case v.CanInt():
		v.SetInt(1)
	case v.CanUint():
		v.SetUint(1)
	case t.Kind() == reflect.Bool:
		v.SetBool(true)
	case t.Kind() == reflect.String:
		v.SetString("a")
	case t.Kind() == reflect.Slice:
		v.Set(reflect.MakeSlice(t, random.IntN(2), 1))
	case t.Kind() == reflect.Map:
		v.Set(reflect.MakeMap(t))
	case t.Kind() == reflect.Pointer:
		v.Set(reflect.New(t.Elem()))
	case t.Kind() == reflect.Struct:
		fillSome(v.Field(random.IntN(t.NumField())), random)
	}
}

func TestASparseBodyHasTheSameEncoding(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for range 2 * maxViews {
		var s Body
		for range random.IntN(12) {
			fillSome(reflect.ValueOf(&s).Elem(), random)
		}
		if s.State != nil {
			s.State = RawState{1}
		}
		if s.Newer != nil {
			s.Newer.State = RawState{1}
		}
		if got, want := MustEncode(s.Sparse()), MustEncode(&s); !bytes.Equal(got, want) {
			t.Fatalf("%+v:\ngot  %x\nwant %x", s, got, want)
		}
	}
}
