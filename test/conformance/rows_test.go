package conformance

import (
	"encoding/hex"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/limpet-games/limpet/internal/base/state/statesync"
)

// histories has the successive states of lists. Each letter is a row, and a capital one must be reported as added.
// The room is rewound before a state that starts with "!".
var histories = map[string]string{
	"a capped log":                    "A aB abC bcD cdE eFG fgH",
	"a log that fills up at once":     "AB bCD cdE",
	"a log that outruns the client":   "ABC DEF efG",
	"a log with repeated lines":       "AAB abA baA aaB",
	"a pile that grows at the front":  "A Ba DCba Edcb GFed",
	"a queue":                         "ABCD bcd d dE",
	"a hand":                          "ABCDE abde abXde abxd ad",
	"a row that takes another's slot": "ABC aXc axY",
	"a rewind":                        "ABC !abX bxY",
}

// TestClientRows checks the events of lists on states from the real encoder. The Go client has no such events.
func TestClientRows(t *testing.T) {
	type line struct{ Text string }
	type keyed struct {
		ID   int `share:"key"`
		Text string
	}
	type nested struct { // the numbers of its inner rows depend on what was at its index before
		Text  string
		Likes map[string]int
		Tags  []keyed
	}
	s := readSuite(t)
	s.scripts = nil
	add := func(name, history string, row rowMaker) {
		s.scripts = append(s.scripts,
			script{name + "/deltas", s.expand(t, rowSteps(t, history, row, false))},
			script{name + "/whole states", s.expand(t, rowSteps(t, history, row, true))})
	}
	for name, history := range histories {
		add(name+"/texts", history, func(text string) (any, any) { return text, text })
		add(name+"/structs", history, func(text string) (any, any) { return line{text}, object{"text": text} })
		add(name+"/pointers", history, func(text string) (any, any) { return &line{text}, object{"text": text} })
		add(name+"/nested", history, func(text string) (any, any) {
			n := int(text[0])
			return nested{text, map[string]int{text: 1, "all": n}, []keyed{{n, text}}}, object{
				"text": text, "likes": object{text: 1.0, "all": float64(n)}, "tags": []any{object{"id": float64(n), "text": text}},
			}
		})
	}
	add("keys", "ABC cab abD dEa !dYa", func(text string) (any, any) {
		id := int(text[0]) % ('y' - 'e') // y gets the key of e
		return keyed{id, text}, object{"id": float64(id), "text": text}
	})
	testProcess(t, s)
}

// A rowMaker returns a row as the room has it, and as a driver reports it.
type rowMaker func(text string) (row, reported any)

func rowSteps(t *testing.T, history string, makeRow rowMaker, whole bool) []object {
	sample, _ := makeRow("a")
	view := reflect.New(reflect.StructOf([]reflect.StructField{{Name: "Log", Type: reflect.SliceOf(reflect.TypeOf(sample))}}))
	plan, err := statesync.NewPlan(view.Type(), true)
	if err != nil {
		t.Fatal(err)
	}
	shadow, list, version := statesync.NewShadow(plan, nil), view.Elem().Field(0), 1000.0
	frame := func(whole bool) object {
		if err := shadow.Compare(view.Interface()); err != nil {
			t.Fatal(err)
		}
		version += tick
		if whole {
			return object{"receive": "state", "flags": 6.0, "version": version, "body": hex.EncodeToString(shadow.Whole())}
		}
		return object{"receive": "state", "version": version, "body": hex.EncodeToString(shadow.Changes())}
	}
	steps := []object{
		{"run": "joining"}, {"receive": "joined", "shares": true}, frame(true), {"event": "state"}, {"result": "join"},
		{"call": "each", "room": "a"},
	}
	for state := range strings.FieldsSeq(history) {
		state, rewound := strings.CutPrefix(state, "!")
		if rewound {
			steps = append(steps, object{"receive": "attached", "how": 3.0, "epoch": 101.0, "shares": true}, object{"event": "rewound"})
		}
		list.SetZero()
		var rows []any
		var shown []string
		added := ""
		for letter := range strings.SplitSeq(state, "") {
			text := strings.ToLower(letter)
			if text != letter {
				added += text
			}
			row, reported := makeRow(text)
			list.Set(reflect.Append(list, reflect.ValueOf(row)))
			rows, shown = append(rows, reported), append(shown, text)
		}
		slices.Sort(shown)
		steps = append(steps, frame(whole || rewound), object{"event": "state", "value": object{"log": rows}},
			object{"call": "rows", "returns": object{"added": added, "shown": strings.Join(shown, "")}})
	}
	return steps
}
