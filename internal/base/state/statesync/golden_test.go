package statesync

import (
	"bytes"
	"encoding/hex"
	"encoding/json"
	"flag"
	"fmt"
	"maps"
	"math"
	"os"
	"slices"
	"strings"
	"testing"
	"time"
)

var update = flag.Bool("update", false, "write testdata/states.json anew")

// example is a client's life: the states that it takes, and what it has after each.
type example struct {
	Name  string `json:"name"`
	Steps []step `json:"steps"`
}

type step struct {
	Bytes string `json:"bytes"`
	State any    `json:"state"`
}

// exact returns a value so that JSON tells all forms apart: a map is {"map": [[key, row]...]}, bytes are {"bytes": hex},
// and what JSON has no number for is {"number": name}.
func (x *value) exact(f *form) any {
	switch f.kind {
	case kindFloat, kindSingle:
		if n := x.float(f); math.IsNaN(n) || math.IsInf(n, 0) {
			return map[string]any{"number": map[bool]string{true: "NaN", false: "Infinity"}[math.IsNaN(n)]}
		}
	case kindBytes:
		return map[string]any{"bytes": hex.EncodeToString([]byte(x.text))}
	case kindOptional:
		if x.of != nil {
			return x.of.exact(f.of)
		}
	case kindStruct:
		to := map[string]any{}
		for i, g := range f.fields {
			to[g.name] = x.list[i].exact(g)
		}
		return to
	case kindList, kindKeyed, kindMap:
		rows := []any{}
		for _, row := range x.sorted(f) {
			if f.kind == kindMap {
				rows = append(rows, []any{row.of.exact(f.key), row.list[0].exact(f.of)})
			} else {
				rows = append(rows, row.exact(f.of))
			}
		}
		if f.kind == kindMap {
			return map[string]any{"map": rows}
		}
		return rows
	}
	return x.tree(f)
}

type examples struct {
	t       *testing.T
	all     []example
	applied uint64 // by member 1, and so on
}

func (e *examples) Applied(member uint64) uint64 { return e.applied * member }
func (*examples) Connected(uint64) bool          { return true }

// life records what member 1 takes as do changes the state, step by step.
func life[T any](e *examples, name string, state *T, eye func() Eye, do ...func()) {
	s, c, m := NewShadow(planOf[T](e.t), e), Client{}, Member{ID: 1}
	x := example{Name: name}
	for _, do := range append([]func(){func() {}}, do...) {
		do()
		compare(e.t, s, state)
		all := s.Changes()
		if m.number == 0 {
			all = s.Whole()
		}
		at := Eye{}
		if eye != nil {
			at = eye()
		}
		state := append(s.AppendAlone(nil, &m, at), all...)
		m.number = s.number
		x.Steps = append(x.Steps, e.step(&c, state))
	}
	e.all = append(e.all, x)
}

// step records what a client has after it takes a state.
func (e *examples) step(c *Client, state []byte) step {
	take(e.t, c, state)
	to := map[string]any{}
	for _, part := range []held{c.alone, c.all} {
		if part.form != nil {
			maps.Copy(to, part.value.exact(part.form).(map[string]any))
		}
	}
	return step{hex.EncodeToString(state), to}
}

// given records states that are given in hexadecimal.
func (e *examples) given(name string, states ...string) {
	c, x := Client{}, example{Name: name}
	for _, digits := range states {
		state, err := hex.DecodeString(strings.ReplaceAll(digits, " ", ""))
		if err != nil {
			e.t.Fatal(err)
		}
		x.Steps = append(x.Steps, e.step(&c, state))
	}
	e.all = append(e.all, x)
}

// TestGoldenStates holds the format: clients in other languages are tested with the same examples.
func TestGoldenStates(t *testing.T) {
	e := &examples{t: t}
	numbers := &struct {
		Yes        bool
		Int        int
		PlayerID   uint64  `share:"text"`
		X          float64 `share:"1/32,smooth"`
		Float      float64
		Single     float32
		Ends       time.Time
		Left       time.Duration
		Step       int
		Text, Nine string
	}{}
	life(e, "plain values", numbers, nil, func() {
		numbers.Yes, numbers.Int, numbers.PlayerID, numbers.X, numbers.Float, numbers.Single = true, -1, math.MaxUint64, 1.26, 0.1, 0.5
		numbers.Ends, numbers.Left, numbers.Step, numbers.Text = time.UnixMilli(1_700_000_000_123), 1500*time.Millisecond, 7, "日本 \xff"
	}, func() { numbers.Int, numbers.Float, numbers.Nine = 1<<53-1, math.NaN(), "nine" },
		func() { numbers.Int, numbers.Single = -1<<53+1, float32(math.Inf(1)) },
		func() { numbers.Int = 1<<53 - 2 })

	lists := &struct {
		Scores []int
		Board  [9]int8
		Blob   []byte
		Maybe  *struct{ N int }
		Grid   [][]string
	}{Scores: []int{1, 2, 3, 4}, Blob: []byte("0123456789")}
	life(e, "lists, bytes and optional values", lists, nil,
		func() { lists.Scores[1], lists.Scores[3], lists.Board[4] = 20, 40, 1 },
		func() { lists.Scores = []int{1, 3, 40}; lists.Blob = []byte("01x345678yz") },
		func() { lists.Scores, lists.Maybe = append(lists.Scores, 5, 6), &struct{ N int }{1} },
		func() { lists.Maybe.N, lists.Grid = 2, [][]string{{"a"}, {"b", "c"}}; lists.Blob = []byte("01") },
		func() { lists.Maybe, lists.Grid, lists.Scores = nil, [][]string{{"a", "x"}}, nil })

	type row struct {
		ID   string  `share:"key"`
		X, Y float64 `share:"1/4,smooth"`
		Bag  map[int]string
	}
	rows := &struct {
		Seats map[string]*row
		Count map[int]int
		Queue []row
	}{Seats: map[string]*row{}, Count: map[int]int{-1: 1}}
	life(e, "rows with keys", rows, nil,
		func() {
			for i, name := range []string{"ann", "bob", "cy", "__proto__"} {
				rows.Seats[name] = &row{ID: name, X: float64(i)}
				rows.Queue = append(rows.Queue, *rows.Seats[name])
			}
		},
		func() {
			for _, r := range rows.Seats {
				r.X++
			}
			rows.Seats["cy"].Y, rows.Count[-1], rows.Count[5] = 3, 2, 5
		},
		func() { delete(rows.Seats, "bob"); rows.Queue = append(rows.Queue[:1], rows.Queue[2:]...) },
		func() {
			rows.Seats["dot"] = &row{ID: "dot", Bag: map[int]string{1: "pearl"}}
			rows.Queue[0], rows.Queue[1] = rows.Queue[1], rows.Queue[0]
		},
		func() { rows.Seats["dot"].Bag[1], rows.Queue = "shell", append(rows.Queue, row{ID: "dot"}) })

	reef := &struct {
		Turn  MemberID
		Hand  Own[[]string]
		Crabs Near[MemberID, *body]
	}{Hand: Own[[]string]{1: {"ace"}, 2: {"two"}}, Crabs: Near[MemberID, *body]{1: {X: 1}, 2: {X: 20}, 3: {X: 3}}}
	x := 0.0
	life(e, "what a member alone sees", reef, func() Eye { return Eye{x, 0, 10} },
		func() { reef.Hand[1] = append(reef.Hand[1], "king"); reef.Crabs[1].X, reef.Crabs[3].X = 2, 4 },
		func() { x, reef.Turn, e.applied = 13.2, 1, 7 },
		func() { delete(reef.Hand, 1); delete(reef.Crabs, 2) })

	type item struct{ Count, Wear int }
	type hero struct {
		Level int
		Bag   map[int]*item
	}
	nested := &struct{ Heroes map[int]*hero }{map[int]*hero{}}
	life(e, "a bitmap is reused only within its block of rows", nested, nil,
		func() { nested.Heroes[1] = &hero{1, map[int]*item{1: {1, 1}}} },
		func() { nested.Heroes[2] = &hero{2, map[int]*item{1: {2, 2}}} },
		func() { nested.Heroes[1].Bag[1].Count, nested.Heroes[2].Bag[1].Count = 5, 7 })

	type line struct {
		Text string
		At   *struct{ X int }
	}
	type entry struct {
		ID int `share:"key"`
	}
	logs := &struct {
		Words []string
		Lines []*line
		Keyed []entry
	}{}
	set := func(ids ...[]int) func() {
		return func() {
			logs.Words, logs.Lines, logs.Keyed = nil, nil, nil
			for _, id := range slices.Concat(ids...) {
				l := &line{Text: fmt.Sprint("l", id)}
				if id%3 == 0 {
					l.At = &struct{ X int }{id}
				} else if id%7 == 0 {
					l = nil
				}
				logs.Words, logs.Lines, logs.Keyed = append(logs.Words, fmt.Sprint(id)), append(logs.Lines, l), append(logs.Keyed, entry{id})
			}
		}
	}
	span := func(from, to int) (ids []int) {
		for id := from; id < to; id++ {
			ids = append(ids, id)
		}
		return ids
	}
	set(span(0, 66))()
	life(e, "rows that move", logs, nil, set(span(2, 68)), set(span(70, 71), span(2, 20), span(23, 50), span(80, 84), span(50, 68)))

	const private, public = "03 0801 0468616e64 00 0905 01 03616365", "01 0801 047475726e 00 0201"
	e.given("a whole public part alone ends the private state", private+public+"02", public+"04", "00 01 02")

	var b bytes.Buffer
	b.WriteString("[")
	for i, x := range e.all {
		fmt.Fprintf(&b, "%s\n {\"name\": %q, \"steps\": [", map[bool]string{true: ","}[i > 0], x.Name)
		for i, s := range x.Steps {
			state, err := json.Marshal(s.State)
			if err != nil {
				t.Fatal(err)
			}
			fmt.Fprintf(&b, "%s\n  {\"bytes\": %q,\n   \"state\": %s}", map[bool]string{true: ","}[i > 0], s.Bytes, state)
		}
		b.WriteString("\n ]}")
	}
	b.WriteString("\n]\n")
	const name = "testdata/states.json"
	if *update {
		if err := os.WriteFile(name, b.Bytes(), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	if !bytes.Equal(b.Bytes(), want) {
		t.Errorf("the format changed: clients would not understand it. Got\n%s", b.Bytes())
	}
}

// The examples of the format's page are states that a client takes one after the other.
func TestPageOfTheFormat(t *testing.T) {
	page, err := os.ReadFile("../../../../docs/reference/state-format.md")
	if err != nil {
		t.Fatal(err)
	}
	c, blocks := Client{}, strings.Split(string(page), "```state\n")[1:]
	for _, block := range blocks {
		block, _, _ = strings.Cut(block, "\n```")
		lines, state := strings.Split(block, "\n"), []byte(nil)
		for _, line := range lines[1:] {
			digits, _, _ := strings.Cut(line, "  ")
			b, err := hex.DecodeString(strings.ReplaceAll(digits, " ", ""))
			if err != nil {
				t.Fatalf("%q: %v", line, err)
			}
			state = append(state, b...)
		}
		if err := c.Take(state); err != nil {
			t.Fatalf("%s: %v", lines[0], err)
		}
		if got := string(c.AppendJSON(nil)); got != strings.ReplaceAll(lines[0], " ", "") {
			t.Errorf("the client has %s, the page %s", got, lines[0])
		}
	}
	if len(blocks) < 2 {
		t.Errorf("the page has %d examples", len(blocks))
	}
}

// FuzzTake: no bytes harm a client, and it can show and fill in whatever it has taken.
func FuzzTake(f *testing.F) {
	file, err := os.ReadFile("testdata/states.json")
	if err != nil {
		f.Fatal(err)
	}
	var all []example
	if err := json.Unmarshal(file, &all); err != nil {
		f.Fatal(err)
	}
	for _, x := range all {
		for i, s := range x.Steps {
			first, _ := hex.DecodeString(x.Steps[max(i-1, 0)].Bytes)
			then, _ := hex.DecodeString(s.Bytes)
			f.Add(first, then)
		}
	}
	p := planOf[tavern](f)
	f.Fuzz(func(t *testing.T, first, then []byte) {
		c := Client{}
		for _, body := range [][]byte{first, then} {
			if c.Take(body) != nil {
				_ = c.Tree()
			} else if c.Tree() != nil {
				_ = p.Fill(&tavern{}, &c, 1)
			}
		}
	})
}
