package actor

import (
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/fxamacker/cbor/v2"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/checkpoint"
	"github.com/limpet-games/limpet/rooms/internal/actor/game"
	"github.com/limpet-games/limpet/rooms/internal/save/codec"
)

// round is a state whose zeros JSON leaves out, and whose handler's New gives
// other values than that.
type round struct {
	Lives int            `json:"lives,omitempty"`
	Boss  bool           `cbor:"boss,omitempty"`
	Ends  time.Time      `json:"ends,omitzero"`
	Shop  map[string]int `json:"shop,omitempty"`
	Rules struct {
		Speed float64 `json:"speed,omitempty"`
		Walls []int   `json:"walls,omitempty"`
	} `json:"rules,omitempty"`
	Best  *score    `json:"best,omitempty"`
	Teams [2]score  `json:"teams,omitempty"`
	Turn  *score    `json:"turn,omitempty"`
	Log   []score   `json:"log,omitempty"`
	By    []*score  `json:"by,omitempty"`
	Last  any       `json:"last,omitempty"`
	Prize [3]string `json:"prize,omitzero"`
}

type score struct {
	Points int    `json:"points,omitempty"`
	Of     string `json:"of,omitempty"`
}

func begun() *round {
	r := &round{Lives: 3, Boss: true, Ends: start, Shop: map[string]int{"sword": 5}, Best: &score{9, "ann"}, Turn: &score{1, "x"}}
	r.Rules.Speed, r.Rules.Walls = 1.5, []int{1, 2}
	r.Teams, r.Prize = [2]score{{7, "red"}, {8, "blue"}}, [3]string{"cup"}
	r.Log, r.By, r.Last = []score{{1, "log"}}, []*score{{2, "by"}}, "x"
	return r
}

type rounds struct {
	still
	state *round
}

func (r *rounds) State() any { return r.state }

// saveRound saves a room whose state is s.
func saveRound(t *testing.T, s *round) ([]byte, Config) {
	kind, err := rooms.Kind{Name: "k", New: func() rooms.Handler { return &rounds{state: begun()} }, Routes: playRoutes}.Checked()
	if err != nil {
		t.Fatal(err)
	}
	cfg := Config{Kind: &kind, Room: "k/x", Epoch: 1}
	r, err := New(cfg, start)
	if err != nil {
		t.Fatal(err)
	}
	*r.Game().Handler.(*rounds).state = *s
	body, _, err := r.Encoder().Encode()
	if err != nil {
		t.Fatal(err)
	}
	return body, cfg
}

func TestZerosStayZeros(t *testing.T) {
	partly := begun()
	partly.Lives, partly.Rules.Speed, partly.Best.Points, partly.Teams[1].Points, partly.Log[0].Points = 0, 0, 0, 0, 0
	for name, want := range map[string]*round{
		"all": {}, "some": partly, "empty": {Shop: map[string]int{}, Best: &score{}, Log: []score{{}}, By: []*score{nil, {}}, Last: 0},
	} {
		body, cfg := saveRound(t, want)
		cfg.Saved, cfg.Epoch = body, 2
		r, err := New(cfg, start)
		if err != nil {
			t.Fatal(err)
		}
		got := r.Game().Handler.(*rounds).state
		if got.Ends.Equal(want.Ends) {
			got.Ends = want.Ends // whose place may be another
		}
		if !reflect.DeepEqual(got, want) {
			t.Errorf("%s: %+v came back as %+v", name, want, got)
		}
		// The first release reads the same with its library alone.
		var s struct {
			State cbor.RawMessage `cbor:"13,keyasint"`
		}
		older := begun()
		if err := cbor.Unmarshal(body, &s); err != nil {
			t.Fatal(err)
		}
		if err := cbor.Unmarshal(s.State, older); err != nil {
			t.Fatal(err)
		}
		if older.Lives != want.Lives || older.Boss != want.Boss || older.Rules.Speed != want.Rules.Speed || older.Teams != want.Teams ||
			!older.Ends.Equal(want.Ends) || (older.Best == nil) != (want.Best == nil) {
			t.Errorf("%s: %+v came back as %+v in an older build", name, want, older)
		}
	}
}

// TestStatesOfTheFirstRelease loads what was saved when zeros were left out: what is
// not there is as New gives it.
func TestStatesOfTheFirstRelease(t *testing.T) {
	body, cfg := saveRound(t, &round{})
	var s checkpoint.Body
	if err := codec.Decoding.Unmarshal(body, &s); err != nil {
		t.Fatal(err)
	}
	var err error
	s.Marks = nil
	if s.State, err = codec.Encoding.Marshal(&round{Boss: true, Shop: map[string]int{"bow": 1}}); err != nil {
		t.Fatal(err)
	}
	if cfg.Saved, err = codec.Encoding.Marshal(s); err != nil {
		t.Fatal(err)
	}
	r, err := New(cfg, start)
	if err != nil {
		t.Fatal(err)
	}
	got := r.Game().Handler.(*rounds).state
	if got.Lives != 3 || !got.Boss || len(got.Shop) != 1 || got.Shop["bow"] != 1 || got.Best.Points != 9 {
		t.Errorf("%+v", got)
	}
}

func TestStateThatCantComeBackIsRefused(t *testing.T) {
	st := open(t, &script{}, nil)
	type secret struct{ N int }
	h := &loose{}
	kind, err := rooms.Kind{Name: "k", New: func() rooms.Handler { return h }, Routes: playRoutes}.Checked()
	if err != nil {
		t.Fatal(err)
	}
	if st.Room, err = New(Config{Kind: &kind, Room: "k/x"}, start); err != nil {
		t.Fatal(err)
	}
	h.state.Cards = map[string]any{"ann": secret{1}}
	want := `room k/x: State.Cards["ann"]: unsupported type actor.secret in an interface: a restored room could not determine its type; ` +
		`store it in a field of that type, or add any exported field of that type to the state`
	if _, _, err := st.Encoder().Encode(); err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("error is %v", err)
	}
	h.state.Cards["ann"] = []int{1}
	if body, _, err := st.Encoder().Encode(); err != nil || game.CheckState(kind, body) != nil {
		t.Errorf("the room did not go on: %v", err)
	}
	if _, ok := h.state.Cards["ann"].([]int); !ok || st.Failure() != nil {
		t.Errorf("%#v came back, %v", h.state.Cards, st.Failure())
	}
	for _, wayOut := range []any{
		&struct{ Ann secret }{secret{1}},
		&struct {
			Cards map[string]any
			Known *secret
		}{Cards: map[string]any{"ann": secret{1}}},
	} {
		if _, _, err := codec.FormOf(reflect.New(reflect.TypeOf(wayOut).Elem()).Interface()).Append(nil, wayOut); err != nil {
			t.Errorf("the error's advice does not help: %v", err)
		}
	}
}

type loose struct {
	still
	state struct{ Cards map[string]any }
}

func (l *loose) State() any { return &l.state }
