package statesync

import (
	"encoding/json"
	"math"
	"math/rand/v2"
	"reflect"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/limpet-games/limpet/test/support/statetypes"
)

// TestWeightsReadAll: whatever a state's type is, each byte of it is weighed, and once.
func TestWeightsReadAll(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		draw := statetypes.Pick(func(n int) int { return pick(t, n) })
		of := draw.State()
		p, err := NewPlan(reflect.PointerTo(of), true)
		if err != nil {
			t.Fatal(err)
		}
		view, s, w := reflect.New(of), NewShadow(p, nil), NewWeights(p)
		total := 0
		for range 6 {
			draw.Change(view.Elem())
			if err := s.Compare(view.Interface()); err != nil {
				t.Fatal(err)
			}
			w.Use(s.Plan())
			for _, part := range [][]byte{s.Changes(), s.Whole()} {
				if len(part) == 0 {
					continue
				}
				if d := w.read(part, 1); d.err != nil || len(d.rest) > 0 {
					t.Fatalf("%v: %d of %d bytes are left, %v", of, len(d.rest), len(part), d.err)
				}
				total += len(part)
			}
		}
		w.sum = float64(total)
		shares := 0.0
		for _, x := range w.List() {
			shares += x.Share
		}
		if math.Abs(shares-1) > 1e-9 {
			t.Fatalf("the shares of %v come to %v", of, shares)
		}
	})
}

func TestWeightsNameFields(t *testing.T) {
	type deck struct {
		Players map[MemberID]*body
		Hand    Own[[]string]
	}
	r := rand.New(rand.NewPCG(1, 2))
	d := &deck{Players: map[MemberID]*body{1: {Name: "Ann"}}, Hand: Own[[]string]{1: {"ace"}}}
	p := planOf[deck](t)
	s, w, m := NewShadow(p, nil), NewWeights(p), Member{ID: 1}
	compare(t, s, d)
	s.AppendAlone(nil, &m, Eye{})
	for range 10 {
		d.Players[1].move(r, 4)
		d.Hand[1][0] += "!"
		compare(t, s, d)
		w.Add(s.Changes(), 3*float64(len(s.Changes())))
		w.Add(s.AppendAlone(nil, &m, Eye{}), 1)
	}
	got := map[string]float64{}
	for _, x := range w.List() {
		got[x.Field] = x.Share
	}
	if len(got) != 5 || got["players.x"] < 0.1 || got["players.y"] < 0.1 || got["players"] < 0.1 || got["hand"] == 0 || got["hand"] > 0.1 {
		t.Errorf("%v", got)
	}
}

// TestJSON: the text is what Tree has, in the order of the fields.
func TestJSON(t *testing.T) {
	type row struct {
		Name string `share:"key"`
		Odd  float64
	}
	type state struct {
		Z    int
		Rows []row
		By   map[int]*row
		Gone *row
		Face []byte
		Hand Own[[]bool]
		At   time.Time
	}
	x := &state{
		Z: 1, Rows: []row{{"b", math.NaN()}, {"<a>", 0.5}}, By: map[int]*row{10: {}, 2: {Name: "\u2028\"é\u009b\U000e0001"}},
		Face: []byte("x"), Hand: Own[[]bool]{7: {true}},
	}
	s, c, m := NewShadow(planOf[state](t), nil), Client{}, Member{ID: 7}
	compare(t, s, x)
	take(t, &c, append(s.AppendAlone(nil, &m, Eye{}), s.Whole()...))
	got := string(c.AppendJSON(nil))
	want := `{"z":1,"rows":[{"name":"b","odd":null},{"name":"\u003ca\u003e","odd":0.5}],` +
		`"by":{"2":{"name":"\u2028\"é\u009b\udb40\udc01","odd":0},"10":{"name":"","odd":0}},"gone":null,"face":"eA==","at":0,"hand":[true]}`
	if got != want || !json.Valid([]byte(got)) {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}
