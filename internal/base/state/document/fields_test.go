package document

import (
	"fmt"
	"testing"
)

func TestSettlingAnEditsFieldsLeavesNoDifference(t *testing.T) {
	for _, c := range []struct {
		before, after string
		most          int
		want          string
	}{
		{`{"a":1,"b":[1],"c":3}`, `{"a":2,"b":[1,2],"c":3}`, 9, "[a b]"},
		{`{"m":null}`, `{"m":{"x":1,"y":{"z":2}}}`, 9, "[m.x m.y.z]"},
		{`{"m":{"cat":{"age":1,"name":"Tom"}}}`, `{"m":{}}`, 9, "[m.cat.age m.cat.name]"},
		{`{"m":{"x":1,"y":2},"n":1}`, `{"m":null,"n":2}`, 2, "[m n]"},
		{`{"set":{}}`, `{"set":{"x":{}}}`, 9, "[set.x]"},
	} {
		e := Edit{[]byte(c.before), []byte(c.after)}
		fields, err := e.Fields(c.most)
		if err != nil || fmt.Sprint(fields) != c.want {
			t.Errorf("%s has the fields %v, want %s: %v", e, fields, c.want, err)
		}
		before, after, _ := e.Parse()
		for _, p := range fields {
			if Equal(before, after) {
				t.Errorf("%s is settled without %s", e, p)
			}
			before = p.Settle(before, after)
		}
		if !Equal(before, after) {
			t.Errorf("%s is settled as %s", e, Encode(before))
		}
	}
}
