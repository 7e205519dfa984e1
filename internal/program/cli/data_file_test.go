package cli

import (
	"encoding/json"
	"fmt"
	"io"
	"strings"
	"testing"

	"github.com/limpet-games/limpet/internal/base/state/document"
	"github.com/limpet-games/limpet/internal/ops/api"
)

func TestExportsAsToolsRewriteThem(t *testing.T) {
	const a, b = `{"room":"p/a","state":1}`, "{\n \"room\": \"p/b\",\n \"state\": 2\n}"
	for text, want := range map[string]string{
		a + "\r\n\r\n" + b + "\n": "p/a=1 p/b=2 ",
		"[" + a + ",\n" + b + "]": "p/a=1 p/b=2 ",
		`[{"room":1}]`:            `=[{"room":1}] `,
		`{"room":"p/a","state_version":1.0,"saved":"2030-01-02 03:04:05","state":1}`: "p/a=1 ",
		`{"room":"p/c@example.com","state":1}`:                                       "p/user~",
		b + "\n" + a + "\n" + a:                                                      "line 6: p/a is also in line 5",
		a + "\n{\"room\" 1}\n":                                                       "line 2, column 9",
		a + "\n7":                                                                    "line 2: want an object",
		"":                                                                           "line 1",
	} {
		all, err := parseStates([]byte(text))
		var got string
		for _, s := range all {
			got += fmt.Sprintf("%s=%s ", s.Room, s.State)
		}
		if err != nil {
			got = err.Error()
		}
		if !strings.HasPrefix(got, want) {
			t.Errorf("%q: %s, want %s", text, got, want)
		}
	}
}

func TestAFileInAnotherFormatIsNamed(t *testing.T) {
	for text, want := range map[string]string{
		"\ufeffitem;price\r\nsword;5\r\n": "spreadsheet or CSV",
		"\"item\",\"price\"\n":            "spreadsheet or CSV",
		"PK\x03\x04\x14":                  "spreadsheet or CSV",
		"{\"\xe9p\xe9e\": 3, \"b\": 4}":   "save the file as UTF-8",
	} {
		if _, err := readStates("-", strings.NewReader(text)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %q", text, err, want)
		}
	}
}

func TestAnExportKnowsItsEdit(t *testing.T) {
	state := []byte(`{"Gold":100,"Name":"<Ann>","Rate":1e+21}`)
	text, err := json.Marshal(newBaseWriter(io.Discard).file(api.Exported{Room: "p/a", State: state, Revision: document.Revision(state)}))
	if err != nil {
		t.Fatal(err)
	}
	read := func(replacements ...string) fileState {
		all, err := parseStates([]byte(strings.NewReplacer(replacements...).Replace(string(text))))
		if err != nil {
			t.Fatal(err)
		}
		return all[0]
	}
	if s := read("1e+21", "1.0E21"); s.edited() {
		t.Error("another spelling of a number counts as an edit")
	}
	s := read(":100", ":150", "Ann", "Anne")
	before, _ := s.base()
	if e, err := s.edit(before, "Gold"); err != nil || string(e.Before)+string(e.After) != `{"Gold":100}{"Gold":150}` {
		t.Errorf("the edit of Gold is %s, %v", e, err)
	}
	if _, err := s.edit(before, "Glod"); err == nil {
		t.Error("a misspelt field is accepted")
	}
}
