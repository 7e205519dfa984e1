package document

import (
	"bytes"
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"
)

func parse(t *testing.T, text string) any {
	t.Helper()
	doc, err := Parse([]byte(text))
	if err != nil {
		t.Fatal(err)
	}
	return doc
}

func TestParseNamesThePlace(t *testing.T) {
	for text, want := range map[string]string{
		"{\n \"é\": 1,,\n}":        "line 2, column 9: invalid character ','",
		"{\"a\": 1,\n\"a\": 2}":    `line 2, column 1: key "a" is repeated`,
		"{\"a\":\n\"caf\xe9\"}":    "line 2, column 5: invalid UTF-8",
		`{"a": [1`:                 "line 1, column 9: unexpected EOF",
		"{} {}":                    "line 1, column 4: text after the value",
		"":                         "line 1, column 1: unexpected EOF",
		`["\ud83d"]`:               "line 1, column 3: invalid surrogate pair",
		`[1,`:                      "line 1, column 4: unexpected EOF",
		`[1,]`:                     "line 1, column 3: invalid character",
		`{"a"}`:                    "line 1, column 5",
		strings.Repeat("[", 20000): "exceeded max depth",
	} {
		if _, err := Parse([]byte(text)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%.30q: %v, want %s", text, err, want)
		}
	}
}

func TestPathsComeBackEqual(t *testing.T) {
	for _, p := range []Path{nil, {"a"}, {"Friends", "ann@example.com", "0"}, {"", `"`, "\x1b[2J", "é"}} {
		if got, err := ParsePath(p.String()); err != nil || !slices.Equal(got, p) || strings.Contains(p.String(), "\x1b") {
			t.Errorf("%q as %q: %q, %v", []string(p), p, []string(got), err)
		}
	}
	for _, text := range []string{".", "a..b", "a.", `"a"b`} {
		if p, err := ParsePath(text); err == nil {
			t.Errorf("%s is %q", text, []string(p))
		}
	}
}

func TestWithAndCompare(t *testing.T) {
	const text = `{"Items":{"axe":1},"List":[1,2],"None":null}`
	old := parse(t, text)
	for _, c := range []struct{ path, value, want string }{
		{"Items.axe", "1", "[]"},
		{"Items.axe", "2", "[{Items.axe 1 2}]"},
		{"Items.bow", "1", "[{Items.bow  1}]"},
		{"Items", "{}", "[{Items.axe 1 }]"},
		{"List.2", "3", "[{List.2  3}]"},
		{"List", "[0,1,2]", "[{List.0  0}]"},
		{"None.a", "[]", `[{None null {"a":[]}}]`},
		{"List.3", "3", "List.3: no such field"},
		{"items.axe", "3", `items: no such field; there are ["Items" "List" "None"]`},
	} {
		p, _ := ParsePath(c.path)
		next, err := p.With(old, parse(t, c.value))
		got := fmt.Sprint(Compare(nil, old, next).Changes)
		if err != nil {
			got = err.Error()
		}
		if got != c.want || string(Encode(old)) != text {
			t.Errorf("%s = %s: %s, want %s; the original is %s", c.path, c.value, got, c.want, Encode(old))
		}
	}
}

func TestEachLooksThroughReferences(t *testing.T) {
	doc := parse(t, `{"A":{"N":1},"L":[{"$same":"A"},{"$type":"T","$value":{"N":2}},null]}`)
	var got []any
	Path{"L", Any, "N"}.Each(doc, func(v any) { got = append(got, v) })
	if fmt.Sprint(got) != "[1 2]" {
		t.Errorf("got %v, want [1 2]", got)
	}
}

// Revisions are hashes of the encoding, and hosts of different releases compare them.
func TestEncodeAgreesWithPackageJSON(t *testing.T) {
	var every []string
	for c := range 300 {
		text, _ := json.Marshal("a" + string(rune(c)))
		every = append(every, string(text))
	}
	doc := parse(t, `{"b": [[], {}, null, true, -1.50e+3, "<\u2028>"], "\"\n": {"é": 1, "Z": 2, "": 3}, "a": [`+strings.Join(every, ",")+`]}`)
	var want bytes.Buffer
	e := json.NewEncoder(&want)
	e.SetEscapeHTML(false)
	if err := e.Encode(doc); err != nil || string(Encode(doc))+"\n" != want.String() {
		t.Errorf("got  %s\nwant %s, %v", Encode(doc), &want, err)
	}
}

// Parse must agree with encoding/json on all that it accepts.
func FuzzParse(f *testing.F) {
	for _, text := range []string{
		`0`, ` -1.5e+3 `, `true`, `null`, `"a\\\"\u00e9\ud83d\ude00\n"`, `[[],{},[false,"]"] , 1]`, "{ \"\" :\t{\"a\\\"\":null}\r\n,\"b,:\":[1,2]}",
	} {
		f.Add([]byte(text))
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		got, err := Parse(text)
		if err != nil {
			if json.Valid(text) && utf8.Valid(text) && !strings.Contains(err.Error(), "is repeated") && !strings.Contains(err.Error(), "surrogate") {
				t.Errorf("%q: %v", text, err)
			}
			return
		}
		var want any
		d := json.NewDecoder(bytes.NewReader(text))
		d.UseNumber()
		if err := d.Decode(&want); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%q: got %#v, want %#v, %v", text, got, want, err)
		}
	})
}

// Exported files and stored changes have revisions, so these bytes must stay the same in every release.
func TestEncodingIsPinned(t *testing.T) {
	doc := parse(t, `{"\uff5e": 1, "😀": 2, "b": [[], {}, null, true, -0, 1.50E+3, 18446744073709551616],
		"a": "<&>\u2028\u2029\u007f\b\f\n\r\t\u0001\"\\\/\u00e9\ufffd"}`).(map[string]any)
	doc["nil"], doc["part"] = []any{[]any(nil), map[string]any(nil)}, Encoded(`{"z":"\u2028","a":1.0}`)
	const want = `{"a":"<&>\u2028\u2029` + "\x7f" + `\b\f\n\r\t\u0001\"\\/é` + "\ufffd" + `","b":[[],{},null,true,-0,1.50E+3,18446744073709551616],` +
		`"nil":[null,null],"part":{"z":"\u2028","a":1.0},"～":1,"😀":2}`
	if got := Encode(doc); string(got) != want || Revision(got) != "06f2ac1043fe6ad6410ff725" {
		t.Errorf("revision %s of\n%s, want\n%s", Revision(got), got, want)
	}
}

func BenchmarkDocument(b *testing.B) {
	text := []byte("[" + strings.Repeat(`{"Gold":1234,"Items":["axe","bow"],"Name":"Ann Lee","Pos":{"X":1.5,"Y":-2}},`, 10000) + "null]")
	doc, _ := Parse(text)
	b.Run("Parse", func(b *testing.B) {
		for b.Loop() {
			_, _ = Parse(text)
		}
	})
	b.Run("Encode", func(b *testing.B) {
		for b.Loop() {
			Encode(doc)
		}
	})
}
