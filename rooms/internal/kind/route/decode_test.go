package route

import (
	"encoding/json"
	"reflect"
	"testing"
	"time"
)

type flat struct {
	X, DY   float64
	Small   float32 `json:"s,omitempty"`
	N       int8
	U       uint16
	On      bool
	Name    string `json:"user_name"`
	Wait    time.Duration
	List    []int
	Bytes   []byte
	Any     any
	Pointer *int
}

type upper string

func (u *upper) UnmarshalText(b []byte) error {
	*u = upper("text " + string(b))
	return nil
}

// sameAsJSON checks that Decode and encoding/json agree on data.
func sameAsJSON[In any](t *testing.T, data []byte) {
	t.Helper()
	var want In
	errWant := json.Unmarshal(data, &want)
	if got, err := Decode[In](data); (err == nil) != (errWant == nil) || !reflect.DeepEqual(got, want) {
		t.Errorf("%s: got %+v, %v; want %+v, %v", data, got, err, want, errWant)
	}
}

func FuzzDecode(f *testing.F) {
	for _, value := range []string{
		`0`, `-0`, `1`, `-129`, `300`, `70000`, `01`, `1.`, `.5`, `-`, `+1`, `1.5`, `1e2`, `1E+2`, `1e`, `1e39`, `1e999`, `0x10`, `1_0`,
		`true`, `false`, `truex`, `null`, `""`, `"a b"`, `"12"`, `"a\"b"`, `"é"`, "\"\xff\"", "\"\t\"", `"`, `[1]`, `{"x":1}`, ` 1`, ``,
	} {
		for _, key := range []string{"x", "Dy", "s", "small", "n", "u", "on", "user_name", "wait", "list", "bytes", "any", "pointer", "-", "type", `\u0078`, ""} {
			f.Add([]byte(`{"x":2,"` + key + `":` + value + `}`))
		}
	}
	for _, data := range []string{``, `{`, `{}`, `{"x"`, `{"x":1`, `{"x":1,}`, `{"x":1}}`, `{"x":1} `, `{"x":1{"n":2}`, `,"x":1}`, `[]`, `{"X":1,"x":2}`} {
		f.Add([]byte(data))
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		type embedded struct{ N int }
		sameAsJSON[flat](t, data)
		sameAsJSON[struct{ embedded }](t, data)
		sameAsJSON[struct{ X json.Number }](t, data)
		sameAsJSON[struct{ Any upper }](t, data)
		sameAsJSON[struct{ Dy, DY int }](t, data)
		sameAsJSON[struct {
			X int `json:"-"`
		}](t, data)
		sameAsJSON[struct {
			N int `json:",string"`
		}](t, data)
	})
}
