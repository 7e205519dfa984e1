package cli

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math"
	"reflect"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/limpet-games/limpet/internal/base/state/statesync"
	"github.com/limpet-games/limpet/wire"
)

func TestJoinPrintsStateAndItsChanges(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		type seat struct{ Cards int }
		table := struct {
			Turn  *int
			Pile  []string
			Seats map[string]*seat
			Seal  []byte
			Odds  float64
		}{Pile: []string{"7h"}, Seats: map[string]*seat{"ann": {2}, "b/o~b": {3}}, Seal: []byte{1}, Odds: math.NaN()}
		plan, err := statesync.NewPlan(reflect.TypeOf(&table), false)
		if err != nil {
			t.Fatal(err)
		}
		shadow, version := statesync.NewShadow(plan, nil), wire.Version(0)
		g := newEchoGateway(t)
		g.shows = func(input string) [][]byte {
			f := wire.State{Handle: 3, Flags: wire.StateWhole | wire.StateCatchesUp}
			switch input {
			case "play":
				turn := 5
				table.Turn, table.Pile, table.Seats["b/o~b"].Cards = &turn, []string{"7h", "\u009b2J"}, 2
			case "leave":
				delete(table.Seats, "ann")
				table.Turn, table.Pile = nil, []string{"7h", "2s"}
			}
			if err := shadow.Compare(&table); err != nil {
				t.Error(err)
			}
			if f.Body = shadow.Whole(); input != "" {
				f.Flags, f.Body = 0, shadow.Changes()
			}
			version += 50
			f.Version = version
			return [][]byte{f.Append(nil)}
		}
		var out, errOut bytes.Buffer
		if status := runJoin(t.Context(), []string{"cards/lobby", "--gateway", g.url}, Streams{In: strings.NewReader("play\nleave\n"), Out: &out, Err: &errOut}); status != 0 {
			t.Fatal(errOut.String())
		}
		var got []string
		for l := range strings.Lines(out.String()) {
			if rest, ok := strings.CutPrefix(l, `{"event":"state","path":`); ok {
				got = append(got, strings.TrimSuffix(rest, "}\n"))
			} else if strings.HasPrefix(l, `{"event":"message"`) {
				got = append(got, "message")
			}
		}
		want := []string{
			`"/odds","value":"NaN"`, `"/pile","value":["7h"]`, `"/seal","value":{"base64":"AQ=="}`,
			`"/seats","value":{"ann":{"cards":2},"b/o~b":{"cards":3}}`, `"/turn","value":null`,
			`"/pile/1","value":"\u009b2J"`, `"/seats/b~1o~0b/cards","value":2`, `"/turn","value":5`, "message",
			`"/pile/1","value":"2s"`, `"/seats/ann","gone":true`, `"/turn","value":null`, "message",
		}
		if !reflect.DeepEqual(got, want) {
			t.Errorf("lines\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
		}
	})
}

func TestListsChangeByTheirRows(t *testing.T) {
	row := func(text string) any { return map[string]any{"text": text, "by": 1.0} }
	list := func(texts string) (rows []any) {
		for _, text := range strings.Fields(texts) {
			rows = append(rows, row(text))
		}
		return rows
	}
	for _, c := range []struct{ was, is, want string }{
		{"a b", "a b c", `/2={"by":1,"text":"c"}`},
		{"a b c", "b c d", `/0 gone, /2={"by":1,"text":"d"}`},
		{"a b c", "b c", `/0 gone`},
		{"a b c d", "a b", `/3 gone, /2 gone`},
		{"a b c", "a x c", `/1/text="x"`},
		{"a b c", "a c", `/2 gone, /1/text="c"`},
		{"a", "", `=null`},
		{"", "a", `=[{"by":1,"text":"a"}]`},
	} {
		var got []string
		stateChanges("", list(c.was), list(c.is), func(l any) {
			switch l := l.(type) {
			case goneLine:
				got = append(got, l.Path+" gone")
			case stateLine:
				b, _ := json.Marshal(l.Value)
				got = append(got, fmt.Sprintf("%s=%s", l.Path, b))
			}
		})
		if strings.Join(got, ", ") != c.want {
			t.Errorf("from %s to %s: %s, want %s", c.was, c.is, strings.Join(got, ", "), c.want)
		}
	}
}
