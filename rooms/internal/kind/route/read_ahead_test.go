package route

import (
	"reflect"
	"testing"
	"time"
)

type (
	Aim struct {
		X, Y  float64
		ID    uint64
		Tags  []string
		Inner *struct{ N int }
		Rest  map[string]any
	}
	Dated struct{ At time.Time }
	Open  struct {
		Rest map[string]string `json:",embed"`
	}
)

// checkReadAhead fails unless an input that is read ahead is one that the usual way accepts, with the same value.
func checkReadAhead[In any](t *testing.T, data string) (read bool) {
	t.Helper()
	routes := []Route{New[any, In, any](Input, nil, nil)}
	ahead, read := ReadAhead(routes, []byte(data)).(*In)
	if !read {
		return false
	}
	want, err := Decode[In]([]byte(data))
	if unknown := routes[0].Unknown([]byte(data)); err != nil || len(unknown) > 0 || !reflect.DeepEqual(*ahead, want) {
		t.Errorf("%s: read %+v, want %+v with error %v and unknown fields %q", data, *ahead, want, err, unknown)
	}
	return true
}

var aims = map[string]bool{ // whether it is read ahead
	`{"type":"Aim"}`: true,
	`{"type":"Aim","x":1.5,"Y":-2,"tags":["a"],"inner":{"n":3},"rest":{"any":[1]}}`: true,
	`{"type":"Aim","x":1,"X":2,"inner":null,"tags":["\ud800"]}`:                     true,
	`{"type":"Aim","z":1}`:           false,
	`{"type":"Aim","inner":{"m":1}}`: false,
	`{"type":"Aim","id":"7"}`:        false,
	`{"type":"Aim","x":"1"}`:         false,
	`{"type":"Aim","Type":"Other"}`:  false,
	`{"type":"Aim",}`:                false,
	`{"type":"Aim"}}`:                false,
	`{"type":"Aim","x":1`:            false,
	`{"x":1,"type":"Aim"}`:           false,
}

func TestReadAheadAgreesWithDecode(t *testing.T) {
	for data, want := range aims {
		if got := checkReadAhead[Aim](t, data); got != want {
			t.Errorf("%s: read ahead is %t", data, got)
		}
	}
	if checkReadAhead[Dated](t, `{"type":"Dated"}`) || checkReadAhead[Open](t, `{"type":"Open","a":"b"}`) {
		t.Error("a type that decodes itself, or that would keep the type's name, is read ahead")
	}
}

func FuzzReadAhead(f *testing.F) {
	for data := range aims {
		f.Add(data)
	}
	f.Fuzz(func(t *testing.T, data string) { checkReadAhead[Aim](t, data) })
}
