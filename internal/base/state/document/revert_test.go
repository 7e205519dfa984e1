package document

import "testing"

func TestRevert(t *testing.T) {
	for _, tc := range []struct {
		before, after, current, want string
		counters                     bool
		overwritten                  int
	}{
		{`{"a":5,"b":1}`, `{"a":0,"b":1}`, `{"a":0,"b":2}`, `{"a":5,"b":2}`, false, 0},
		{`{"a":5}`, `{"a":0}`, `{"a":2}`, `{"a":5}`, false, 1},
		{`{"a":5}`, `{"a":0}`, `{"a":2}`, `{"a":7}`, true, 0},
		{`{"a":5}`, `{"a":0}`, `{"a":5}`, `{"a":10}`, true, 0},
		{`{"a":5}`, `{"a":500}`, `{"a":100}`, `{"a":0}`, true, 0},
		{`{"a":-5}`, `{"a":0}`, `{"a":0.5}`, `{"a":-4.5}`, true, 0},
		{`{"a":2}`, `null`, `{"a":1,"b":1}`, `{"a":3,"b":1}`, true, 0},
		{`null`, `{"a":1}`, `{"a":1,"b":1}`, `{"b":1}`, false, 0},
		{`{"a":1,"b":2}`, `{"a":0,"b":2}`, `null`, `{"a":1,"b":2}`, false, 1},
		{`{"a":"x"}`, `{"a":"y"}`, `{"a":"z"}`, `{"a":"x"}`, true, 1},
		{`[1,2,3]`, `[3]`, `[3,4]`, `[1,2,3,4]`, false, 0},
	} {
		parse := func(text string) any {
			doc, err := Parse([]byte(text))
			if err != nil {
				t.Fatal(err)
			}
			return doc
		}
		r := Revert{Counters: tc.counters}
		if got := Encode(r.Apply(parse(tc.before), parse(tc.after), parse(tc.current))); string(got) != tc.want || r.Overwritten != tc.overwritten {
			t.Errorf("%+v: got %s, with %d overwritten", tc, got, r.Overwritten)
		}
	}
}

func TestWithoutLosses(t *testing.T) {
	before, _ := Parse([]byte(`{"a":5,"b":5,"c":{"x":1},"d":[1,1],"e":[1],"f":"x","g":"x"}`))
	after, _ := Parse([]byte(`{"a":0,"b":9,"c":{"y":1},"d":[1],"e":[2,1],"f":"","g":"y"}`))
	const want = `{"a":5,"b":9,"c":{"x":1,"y":1},"d":[1,1],"e":[2,1],"f":"x","g":"y"}`
	if got := Encode(WithoutLosses(before, after)); string(got) != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
