package document

import (
	"encoding/json"
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"
)

func parsed(t *testing.T, text string) any {
	t.Helper()
	doc, err := Parse([]byte(text))
	if err != nil {
		t.Fatal(err)
	}
	return doc
}

func TestMerge(t *testing.T) {
	for _, c := range []struct{ name, before, after, current, want, conflicts string }{
		{"other fields", `{"a":1,"b":1}`, `{"a":2,"b":1}`, `{"a":1,"b":9}`, `{"a":2,"b":9}`, ""},
		{"one field", `{"a":1,"b":1}`, `{"a":2,"b":1}`, `{"a":3,"b":9}`, `{"a":2,"b":9}`, "a"},
		{"repeated", `{"a":1}`, `{"a":2}`, `{"a":2,"b":9}`, `{"a":2,"b":9}`, ""},
		{"respelled number", `{"a":1000}`, `{"a":1e3}`, `{"a":5}`, `{"a":5}`, ""},
		{"removed key", `{"m":{"x":1}}`, `{"m":{}}`, `{"m":{"x":1,"y":1}}`, `{"m":{"y":1}}`, ""},
		{"removed and changed", `{"m":{"x":1}}`, `{"m":{}}`, `{"m":{"x":2}}`, `{"m":{}}`, "m.x"},
		{"changed and removed", `{"m":{"x":1}}`, `{"m":{"x":2}}`, `{"m":{}}`, `{"m":{"x":2}}`, "m.x"},
		{"first key", `{"m":null}`, `{"m":{"x":1}}`, `{"m":{"y":1}}`, `{"m":{"x":1,"y":1}}`, ""},
		{"first key taken back", `{"m":{"x":1}}`, `{"m":null}`, `{"m":{"x":1,"y":1}}`, `{"m":{"y":1}}`, ""},
		{"parent gone", `{"pet":{"hp":1,"n":1}}`, `{"pet":{"hp":2,"n":1}}`, `{"pet":null}`, `{"pet":null}`, "pet"},
		{"another type", `{"v":{"$type":"A","$value":1}}`, `{"v":{"$type":"A","$value":2}}`, `{"v":{"$type":"B","$value":1}}`, `{"v":{"$type":"A","$value":2}}`, "v"},
		{"both append", `{"l":[1]}`, `{"l":[1,2]}`, `{"l":[1,3]}`, `{"l":[1,2,3]}`, ""},
		{"append repeated", `{"l":[1]}`, `{"l":[1,2]}`, `{"l":[0,1,2]}`, `{"l":[1,2]}`, "l"},
		{"append taken back", `{"l":[1,2]}`, `{"l":[1]}`, `{"l":[1,2,3]}`, `{"l":[1,3]}`, ""},
		{"element has moved", `{"l":[1,2,3]}`, `{"l":[1,2,4]}`, `{"l":[2,3]}`, `{"l":[2,4]}`, ""},
		{"other elements", `[1,2,3]`, `[0,2,0]`, `[1,9,3]`, `[0,9,0]`, ""},
		{"element replaced", `[{"id":1,"n":1}]`, `[{"id":1,"n":5}]`, `[{"id":2,"n":1}]`, `[{"id":2,"n":5}]`, "0"},
	} {
		before, after, err := NewEdit(parsed(t, c.before), parsed(t, c.after)).Parse()
		if err != nil {
			t.Fatal(err)
		}
		got, conflicts := Merge(before, after, parsed(t, c.current))
		var fields []string
		for _, k := range conflicts {
			fields = append(fields, k.Field)
		}
		if string(Encode(got)) != c.want || strings.Join(fields, " ") != c.conflicts {
			t.Errorf("%s: %s with conflicts %q, want %s with %q", c.name, Encode(got), fields, c.want, c.conflicts)
		}
	}
}

func TestOnlyOneField(t *testing.T) {
	const before = `{"a":1,"l":[1,2],"m":{"x":1,"y":1}}`
	e := NewEdit(parsed(t, before), parsed(t, `{"a":2,"l":[3,4],"m":{"y":2,"z":1}}`))
	for field, want := range map[string]string{
		"a":   `{"a":2,"l":[1,2],"m":{"x":1,"y":1}}`,
		"l.1": `{"a":1,"l":[1,4],"m":{"x":1,"y":1}}`,
		"m.x": `{"a":1,"l":[1,2],"m":{"y":1}}`,
		"m.z": `{"a":1,"l":[1,2],"m":{"x":1,"y":1,"z":1}}`,
		"b.c": before,
	} {
		part, err := e.Only(strings.Split(field, "."))
		if err != nil {
			t.Fatal(err)
		}
		if got, err := part.Apply(parsed(t, before), false); err != nil || string(Encode(got)) != want {
			t.Errorf("%s: %s, %v; want %s", field, Encode(got), err, want)
		}
	}
}

func randomDocument(r *rand.Rand, depth int) any {
	switch n := r.IntN(8); {
	case n == 0:
		return nil
	case n == 1 && depth > 0:
		return []any{randomDocument(r, depth-1), randomDocument(r, 0)}[:r.IntN(3)]
	case n > 2 && depth > 0:
		object := map[string]any{}
		for range r.IntN(4) {
			object[strconv.Itoa(r.IntN(3))] = randomDocument(r, depth-1)
		}
		return object
	}
	return json.Number(strconv.Itoa(r.IntN(2)))
}

// An edit omits unchanged keys. That must change neither its result nor its conflicts.
func TestEditsApplyAndReverse(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	for range 10000 {
		a, b, c := randomDocument(r, 2), randomDocument(r, 2), randomDocument(r, 2)
		e := NewEdit(a, b)
		forward, _ := e.Apply(a, false)
		back, _ := e.Reverse().Apply(b, false)
		want, conflicts := Merge(a, b, c)
		got, err := e.Apply(c, false)
		agrees := err == nil && len(conflicts) == 0 && Equal(got, want)
		bothFail := err != nil && len(conflicts) > 0
		if !Equal(forward, b) || !Equal(back, a) || agrees == bothFail {
			t.Fatalf("%s to %s, on %s: %s, %v; want %s, %v", Encode(a), Encode(b), Encode(c), Encode(got), err, Encode(want), conflicts)
		}
	}
}
