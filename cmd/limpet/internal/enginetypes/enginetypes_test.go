package enginetypes_test

import (
	"bytes"
	"encoding/json"
	"flag"
	"os"
	"testing"
	"time"

	"github.com/limpet-games/limpet/cmd/limpet/internal/typescript"
	"github.com/limpet-games/limpet/internal/base/state/schema"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/host"
)

var update = flag.Bool("update", false, "write the generated files of the engines' tests")

// These types have every form, and names that collide with keywords, built-in classes and each other.
type (
	Board struct {
		Players map[rooms.MemberID]*Player
		Queue   []Node
		Grid    [][]int
		Ranks   map[uint64]map[string]float32
		Hand    rooms.Own[[]string]
		Boss    *Node
		Limit   *int
		Blob    []byte
		Ends    time.Time
		Board   struct{ Class, Script, System, Item, Set, Slots, Layout, Form string }
	}
	Player struct {
		X       float64    `share:"smooth,1/8"`
		Heading float64    `share:"smooth,1/8"`
		Aim     [2]float64 `share:"smooth,1/8"`
		Step    rooms.Applied
		MaxHP   int
	}
	Node struct {
		ID    string `share:"key"`
		Count int
	}
	Move struct {
		DX    float64 `json:"dx"`
		Steps int     `json:"steps"`
	}
	Order struct {
		Items  []Item           `json:"items"`
		Table  map[string][]int `json:"table"`
		Tip    *int             `json:"tip,omitempty"`
		Note   string           `json:"1st-note,omitempty"`
		Next   *Order           `json:"next,omitempty"`
		Extra  any              `json:"extra"`
		Nested [][]*bool        `json:"in"`
	}
	Item struct {
		Item string
		JSON bool
	}
	Claim struct {
		ID    uint64
		Seeds map[string][]uint64
		Debt  int64
		Gold  float64
		Any   any
		At    time.Time
		Code  int `json:",string"`
		Left  int `json:",omitempty"`
	}
	Count   struct{}
	Message struct{ Text string }
	Say     struct{ Text string }
)

type handler struct {
	rooms.Base
	state Board
}

func (h *handler) State() any         { return &h.state }
func (h *handler) Shared() rooms.View { return &h.state }

// The engines' suites compile the generated files, and test what they do.
func TestGeneratedFilesAreCurrent(t *testing.T) {
	board := rooms.Kind{
		Name: "board", New: func() rooms.Handler { return &handler{} },
		Routes: []rooms.Route{
			rooms.OnInput(func(*handler, rooms.Room, rooms.Member, Move) error { return nil }),
			rooms.OnRequest(func(*handler, rooms.Room, rooms.Member, Order) ([]Item, error) { return nil, nil }),
			rooms.OnRequest(func(*handler, rooms.Room, rooms.Member, Count) (int, error) { return 0, nil }),
			rooms.OnRequest(func(*handler, rooms.Room, rooms.Member, Claim) (Claim, error) { return Claim{}, nil }),
		},
		Tells: []any{Message{}},
		Constants: map[string]any{
			"size": 600, "speed": 1.5, "far": 1 << 40, "huge": 1e19, "board": "a \"b\"\n</c>", "round": time.Minute, "none": nil,
			"whole": 250.0, "exact": 1<<60 + 1, "masks": []uint64{1, 1 << 40, 1 << 63}, "pace": struct{ Run []float32 }{[]float32{3}},
			"steps": []float64{1, 2.5}, "mixed": []any{1, "a", Item{}}, "items": map[string]Item{"oar": {Item: "wood"}},
		},
	}
	chat := rooms.Kind{
		Name: "2-chat", New: func() rooms.Handler { return &rooms.Base{} },
		Tells: []any{Say{}},
	}
	var out, errOut bytes.Buffer
	if host.Command([]string{"describe"}, &out, &errOut, board, chat) != 0 {
		t.Fatal(errOut.String())
	}
	var d schema.Program
	if err := json.Unmarshal(out.Bytes(), &d); err != nil {
		t.Fatal(err)
	}
	d.Path, d.Clients.Current = "the tests of package enginetypes", "1.4.0"
	for _, file := range []string{"csharp/tests/LimpetKinds.cs", "godot/tests/limpet_kinds.gd"} {
		o := typescript.Outputs(&d, "../../../../engines/"+file)[0]
		if *update {
			if _, err := typescript.Update(o.Path, o.Text); err != nil {
				t.Fatal(err)
			}
		}
		if have, err := os.ReadFile(o.Path); err != nil || string(have) != o.Text {
			t.Errorf("%s is outdated (%v): run this test with -update, and then make test-csharp test-godot", file, err)
		}
	}
}
