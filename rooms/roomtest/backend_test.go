package roomtest_test

import (
	"encoding/json"
	"fmt"
	"testing"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/roomtest"
)

// match is a room that a backend makes and asks.
type match struct {
	state struct {
		Map  string
		Gold int
	}
}

var matchRoutes = []rooms.Route{
	rooms.OnJoin((*match).Join),
	rooms.OnInput((*match).Input),
	rooms.OnCommand((*match).Command),
	rooms.OnConfigure((*match).Configure),
}

func (m *match) State() any                                   { return &m.state }
func (m *match) Start(r rooms.Room, _ rooms.Start)            {}
func (m *match) Join(rooms.Room, rooms.Member, []byte) error  { return nil }
func (m *match) Input(rooms.Room, rooms.Member, []byte) error { return nil }
func (m *match) Leave(rooms.Room, rooms.Member, rooms.Reason) {
}

func (m *match) Configure(r rooms.Room, settings []byte) error {
	var want struct{ Map string }
	if err := json.Unmarshal(settings, &want); err != nil || want.Map == "" {
		return rooms.Refuse("no such map")
	}
	m.state.Map = want.Map
	r.SetLabels(map[string]string{"map": want.Map})
	return nil
}

func (m *match) Command(r rooms.Room, data []byte) ([]byte, error) {
	if string(data) == "steal" {
		return nil, rooms.Refuse("there are rules")
	}
	m.state.Gold++
	r.All().Send([]byte("gold"))
	return fmt.Appendf(nil, "%s: %d", m.state.Map, m.state.Gold), nil
}

// TestBackend: settings and commands are in the state whatever happens to the host.
func TestBackend(t *testing.T) {
	for name, durability := range map[string]rooms.Durability{
		"checkpoint": rooms.Checkpoint(time.Minute), "journal": rooms.Journal(), "none": rooms.None(),
	} {
		t.Run(name, func(t *testing.T) {
			kind := rooms.Kind{Name: "match", New: func() rooms.Handler { return &match{} }, Routes: matchRoutes, Durability: durability}
			if _, err := roomtest.Create(t, kind, `{"map":""}`); err == nil || err.Error() != "refused: no such map" {
				t.Errorf("bad settings: %v", err)
			}
			rt, err := roomtest.Create(t, kind, map[string]string{"map": "reef"})
			if err != nil {
				t.Fatal(err)
			}
			if got := rt.Labels()["map"]; got != "reef" {
				t.Errorf("label map is %q", got)
			}
			ann := rt.Join("ann", nil)
			if durability != rooms.None() {
				rt.Crash()
			}
			for n := 1; n <= 3; n++ {
				answer, err := rt.Command("pay")
				if want := fmt.Sprint("reef: ", n); err != nil || string(answer) != want {
					t.Errorf("command %d: %q, %v, want %q", n, answer, err, want)
				}
				if got := ann.Next().String(); got != "gold" {
					t.Errorf("ann got %q", got)
				}
				if durability != rooms.None() {
					rt.Crash()
				}
			}
			if _, err := rt.Command("steal"); err == nil || err.Error() != "refused: there are rules" {
				t.Errorf("refused command: %v", err)
			}
		})
	}
}

// TestNoBackend: a room says so if it takes neither settings nor commands.
func TestNoBackend(t *testing.T) {
	kind := rooms.Kind{Name: "plain", New: func() rooms.Handler { return rooms.Base{} }}
	if _, err := roomtest.Create(t, kind, "{}"); err == nil || err.Error() != "refused: rooms of kind plain do not accept settings" {
		t.Errorf("settings: %v", err)
	}
	if _, err := roomtest.New(t, kind).Command("pay"); err == nil || err.Error() != "bad_request: rooms of kind plain do not accept commands" {
		t.Errorf("command: %v", err)
	}
}
