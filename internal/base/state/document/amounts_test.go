package document

import "testing"

func TestRebase(t *testing.T) {
	parse := func(text string) any {
		doc, err := Parse([]byte(text))
		if err != nil {
			t.Fatal(err)
		}
		return doc
	}
	for _, tc := range []struct{ name, from, to, current, fixed, want string }{
		{"earned", `{"a":500}`, `{"a":100}`, `{"a":505,"b":1}`, `{}`, `{"a":105,"b":1}`},
		{"spent", `{"a":{"b":500}}`, `{"a":{"b":100}}`, `{"a":{"b":400}}`, `{"a":{"c":1}}`, `{"a":{"b":0}}`},
		{"back already", `{"a":500}`, `{"a":100}`, `{"a":100}`, `{}`, `{"a":100}`},
		{"signed", `{"a":5}`, `{"a":-5}`, `{"a":6}`, `{}`, `{"a":-4}`},
		{"spent too much", `{"a":500}`, `{"a":100}`, `{"a":399}`, `{}`, "conflict"},
		{"edited since", `{"a":500}`, `{"a":100}`, `{"a":505}`, `{"a":7}`, "conflict"},
		{"parent edited since", `{"a":{"b":500}}`, `{"a":{"b":100}}`, `{"a":{"b":505}}`, `{"a":null}`, "conflict"},
		{"text", `{"a":"x"}`, `{"a":"y"}`, `{"a":"z"}`, `{}`, "conflict"},
		{"removed", `{"a":500}`, `{"a":100}`, `{}`, `{}`, "conflict"},
	} {
		current := parse(tc.current)
		got := "conflict"
		merged, err := NewEdit(Rebase(parse(tc.from), parse(tc.to), current, []any{parse(tc.fixed)})).Apply(current, false)
		if err == nil {
			got = string(Encode(merged))
		}
		if got != tc.want {
			t.Errorf("%s: got %s, want %s", tc.name, got, tc.want)
		}
	}
}
