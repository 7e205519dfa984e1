package codec

import (
	"reflect"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

func TestStatesComeBackEqual(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		typ := drawState(t)
		state, made := reflect.New(typ), reflect.New(typ)
		fill(t, made.Elem(), 6) // what New gives
		fill(t, state.Elem(), 6)
		form := FormOf(made.Interface())
		b, marks, err := form.Append(nil, state.Interface())
		if err != nil {
			t.Fatalf("%v\n%s\n%+v", err, typ, state)
		}
		if err := form.Restore(b, &marks, made.Interface(), func(path string) { t.Errorf("%s is lost", path) }); err != nil {
			t.Fatalf("%v\n%x\n%s\n%+v", err, b, typ, state)
		}
		if d := differ(state.Elem(), made.Elem()); d != "" {
			t.Fatalf("State%s\n%x\n%v\n%s", d, b, marks, typ)
		}
		again, _, err := form.Append(nil, made.Interface())
		if err != nil || string(again) != string(b) {
			t.Fatalf("%x became %x, %v", b, again, err)
		}
	})
}

// TestOlderBuildsAndThisReadEachOther compares with the library, which is all that
// the first release had.
func TestOlderBuildsAndThisReadEachOther(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		typ := drawState(t)
		state := reflect.New(typ)
		fill(t, state.Elem(), 6)
		form := FormOf(state.Interface())
		theirs, ours := reflect.New(typ), reflect.New(typ)
		b, err := Encoding.Marshal(state.Interface())
		if name := typ.String(); err != nil || strings.Contains(name, "uintptr") || strings.Contains(name, "complex") {
			return // no older build has such states
		}
		if Decoding.Unmarshal(b, theirs.Interface()) != nil {
			return // nor does one load them
		}
		if err := form.Read(b, nil, ours.Interface()); err != nil {
			t.Fatalf("%v\n%x", err, b)
		}
		if d := differ(theirs.Elem(), ours.Elem()); d != "" {
			t.Fatalf("State%s\n%x\n%s", d, b, typ)
		}
		b, marks, err := form.Append(nil, state.Interface())
		if err != nil {
			t.Fatal(err)
		}
		theirs = reflect.New(typ)
		if err := Decoding.Unmarshal(b, theirs.Interface()); len(marks.Where) > 0 {
			return // older builds read those otherwise
		} else if err != nil {
			t.Fatalf("%v\n%x\n%s", err, b, typ)
		}
		if d := differ(state.Elem(), theirs.Elem()); d != "" {
			t.Fatalf("State%s\n%x\n%s", d, b, typ)
		}
	})
}
