package codec

import (
	"bytes"
	"encoding/json"
	"errors"
	"math"
	"net/netip"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/limpet-games/limpet/internal/base/state/document"
)

// viaBrowser returns a document after a tool has read all its numbers as float64.
func viaBrowser(t rapid.TB, doc any) any {
	var rounded any
	if err := json.Unmarshal(document.Encode(doc), &rounded); err != nil {
		t.Fatal(err)
	}
	doc, err := document.Parse(document.Encode(rounded))
	if err != nil {
		t.Fatal(err)
	}
	return doc
}

// checkExport verifies that state, exported and imported into made, is the same.
func checkExport(t rapid.TB, state, made any) string {
	form := FormOf(made)
	doc, err := form.Export(state, ExportOptions{})
	if err != nil {
		t.Fatal(err)
	}
	text := document.Encode(doc)
	checkFields(t, form, state, nil, doc)
	if err := form.Import(viaBrowser(t, doc), made); err != nil {
		t.Fatalf("%v\n%s\n%T", err, text, state)
	}
	if d := differ(reflect.ValueOf(state).Elem(), reflect.ValueOf(made).Elem()); d != "" {
		t.Fatalf("State%s\n%s\n%T", d, text, state)
	}
	if again, err := form.Export(made, ExportOptions{}); err != nil || !bytes.Equal(document.Encode(again), text) {
		t.Fatalf("%s became %s, %v", text, document.Encode(again), err)
	}
	return string(text)
}

// checkFields verifies that the value at a path, and some below it, are the same if they are encoded at once.
func checkFields(t rapid.TB, form Form, state any, field document.Path, want any) {
	counted := 0
	doc, err := form.Export(state, ExportOptions{Encode: true, Field: field, Check: func(bytes int) error {
		counted = max(counted, bytes)
		return nil
	}})
	if err == nil {
		doc, err = field.Get(doc)
	}
	if got := document.Encode(doc); err != nil || !bytes.Equal(got, document.Encode(want)) || counted > len(got) {
		t.Fatalf("field %s is %s, counted as %d bytes, %v; want %s", field, got, counted, err, document.Encode(want))
	}
	switch want := want.(type) {
	case map[string]any:
		for key, next := range want {
			checkFields(t, form, state, append(slices.Clip(field), key), next)
		}
	case []any:
		if last := len(want) - 1; last >= 0 {
			checkFields(t, form, state, append(slices.Clip(field), strconv.Itoa(last)), want[last])
		}
	}
}

func TestExportThatIsTooLargeEndsEarly(t *testing.T) {
	const limit = 1 << 20
	errTooLarge := errors.New("too large")
	state := &struct {
		Cells   []struct{ R, G, B uint8 }
		Names   []string
		Strokes int
	}{make([]struct{ R, G, B uint8 }, 1_000_000), slices.Repeat([]string{strings.Repeat("x", 1000)}, 5000), 7}
	for _, tt := range []struct {
		o         ExportOptions
		want      error
		maxAllocs float64
	}{
		{ExportOptions{}, errTooLarge, 10_000},
		{ExportOptions{Encode: true, Field: document.Path{"Cells"}}, errTooLarge, 100},
		{ExportOptions{Encode: true, Field: document.Path{"Names"}}, errTooLarge, 10_000},
		{ExportOptions{Encode: true, Field: document.Path{"Strokes"}}, nil, 100},
	} {
		tt.o.Check = func(bytes int) error {
			if bytes > limit {
				return errTooLarge
			}
			return nil
		}
		var err error
		if allocs := testing.AllocsPerRun(1, func() { _, err = FormOf(state).Export(state, tt.o) }); err != tt.want || allocs > tt.maxAllocs {
			t.Errorf("field %q: %v after %.0f allocations", tt.o.Field, err, allocs)
		}
	}
}

func TestExportsComeBackEqual(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		typ := drawState(t)
		state, made := reflect.New(typ), reflect.New(typ)
		fill(t, made.Elem(), 6)
		fill(t, state.Elem(), 6)
		checkExport(t, state.Interface(), made.Interface())
	})
}

type exported struct {
	Big     int64
	Small   int8
	Odd     float64
	Raw     string
	When    time.Time
	Addr    netip.Addr
	Owner   *square
	ByID    map[int]*square
	ByPlace map[[2]int]string
	Tricky  *map[string]string
	Held    []any
	Nowhere *[]int
}

// Studios keep exported files, so the format must not change.
func TestExportFormat(t *testing.T) {
	owner := &square{1.5}
	state := exported{Big: 1 << 60, Odd: math.Inf(1), Raw: "\xff", When: time.Date(2030, 1, 2, 3, 4, 5, 6, time.FixedZone("CET", 3600)),
		Addr: netip.MustParseAddr("192.0.2.1"), Owner: owner, ByID: map[int]*square{7: owner}, ByPlace: map[[2]int]string{{1, 2}: "x"},
		Tricky: &map[string]string{"$same": "Owner"}, Held: []any{1, 1.0, "s", owner}, Nowhere: new([]int)}
	const want = `{"Addr":"192.0.2.1","Big":"1152921504606846976","ByID":{"7":{"Side":1.5}},"ByPlace":[[[1,2],"x"]],` +
		`"Held":[{"$type":"int","$value":1},1,"s",{"$type":"*github.com/limpet-games/limpet/rooms/internal/save/codec.square","$value":{"$same":"ByID.7"}}],` +
		`"Nowhere":{"$value":null},"Odd":"+Inf","Owner":{"$same":"ByID.7"},"Raw":{"$bytes":"/w=="},"Small":0,"Tricky":[["$same","Owner"]],` +
		`"When":"2030-01-02T03:04:05.000000006+01:00[=CET]"}`
	if got := checkExport(t, &state, new(exported)); got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}

func TestImportNamesWhatDoesNotFit(t *testing.T) {
	for text, want := range map[string]string{
		`[]`:                                  "State: [] does not fit",
		`{"Small":300}`:                       "State.Small: 300 does not fit the type int8",
		`{"Small":1.5}`:                       "State.Small: 1.5 does not fit",
		`{"Small":null}`:                      "State.Small: null does not fit",
		`{"Raw":5}`:                           "State.Raw: 5 does not fit the type string",
		`{"small":1}`:                         "State.small: no such field; there are ",
		`{"When":"yesterday"}`:                "State.When: \"yesterday\" does not fit",
		`{"Addr":"x"}`:                        "State.Addr: not a netip.Addr",
		`{"ByID":{"x":null}}`:                 "State.ByID.x: \"x\" does not fit the type int",
		`{"ByID":{"1":null,"01":null}}`:       "State.ByID.1: key is repeated",
		`{"ByPlace":[[[1],""]]}`:              "State.ByPlace.0.0: has 1 elements: want 2",
		`{"Owner":{"$same":"ByID.1"}}`:        "State.Owner: refers to ByID.1, where there is no value",
		`{"Owner":{"$same":"Owner"}}`:         "State.Owner: refers to Owner",
		`{"Held":[{"$type":"T","$value":1}]}`: `State.Held.0: this build has no type "T"`,
	} {
		doc, err := document.Parse([]byte(text))
		if err == nil {
			err = FormOf(new(exported)).Import(doc, new(exported))
		}
		if err == nil || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("%s: %v, want %s", text, err, want)
		}
	}
}
