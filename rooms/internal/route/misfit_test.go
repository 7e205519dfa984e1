package route

import "testing"

func TestMisfitFindsRenamedFields(t *testing.T) {
	type Place struct{ Zone string }
	type Walk struct {
		Place
		X    float64 `json:"toX,omitempty"`
		Fast bool
		Seen bool `json:"-"`
	}
	r := New[any, Walk, any](Input, nil)
	for data, want := range map[string]string{
		`{"type":"Walk","toX":1,"fast":true,"zone":"a"}`: "",
		`{"type":"Walk","zone":"a"}`:                     "", // fields were added
		`{"type":"Walk","toX":1,"Fast":true,"y":2}`:      "", // a field was removed
		`{"type":"Walk","x":1,"Fast":true}`:              "unknown field x, and no toX",
		`{"Team":1,"Rating":900}`:                        "", // from a queue
		`[`:                                              "",
	} {
		if got := r.Misfit([]byte(data)); got != want {
			t.Errorf("%s: got %q, want %q", data, got, want)
		}
	}
}
