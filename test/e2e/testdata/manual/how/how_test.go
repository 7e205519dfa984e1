package how

import (
	"context"
	"testing"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/roomtest"
)

// What the answers leave out.
type match struct {
	motto string
	state struct {
		Rules   struct{ Rounds int }
		Score   []int
		Page    int
		Players []rooms.MemberID
		Active  map[rooms.MemberID]time.Time
	}
}

func (g *match) State() any         { return &g.state }
func (g *match) Shared() rooms.View { return &g.state }

func (g *match) Input(r rooms.Room, m rooms.Member, data []byte) {
	if string(data) == "win" {
		g.state.Score = []int{1, 0}
		g.end(r)
	}
	g.state.Active = map[rooms.MemberID]time.Time{m.ID(): r.Now()}
}
func (g *match) Leave(r rooms.Room, m rooms.Member, why rooms.Reason) {}

func TestMatch(t *testing.T) {
	var results []string
	kind := rooms.Kind{
		Name: "match", TickRate: 1, New: func() rooms.Handler { return &match{motto: "fair play"} },
		Tasks: map[string]rooms.TaskFunc{"result": func(_ context.Context, task rooms.Task) ([]byte, error) {
			results = append(results, string(task.Payload))
			return nil, nil
		}},
	}
	if _, err := roomtest.Create(t, kind, "many"); err == nil {
		t.Error("settings that are no JSON are taken")
	}
	rt, err := roomtest.Create(t, kind, map[string]int{"rounds": 3})
	if err != nil {
		t.Fatal(err)
	}
	if answer, err := rt.Command("score"); err != nil || string(answer) != "null" {
		t.Errorf("the score is %s: %v", answer, err)
	}
	ann := rt.Join("ann", nil)
	rt.Join("bob", nil)
	rt.Join("cyd", "watch")
	if _, err := rt.TryJoin("dan", nil); err == nil {
		t.Error("a third player got in")
	}
	rt.Crash()
	if s := rt.Handler().(*match).state; s.Rules.Rounds != 3 || s.Page != newest || len(s.Players) != 2 {
		t.Errorf("the state is %+v", s)
	}
	ann.Input("move")
	rt.Advance(time.Minute)
	if n := rt.Len(); n != 3 {
		t.Errorf("%d members after a minute", n)
	}
	rt.Advance(2 * time.Minute)
	if n := rt.Len(); n != 2 {
		t.Errorf("%d members after three minutes", n)
	}
	rt.Join("eve", "watch").Input("win")
	if code, _ := ann.Ended(); code == "" || len(results) != 1 || results[0] != "[1,0]" {
		t.Errorf("after the end ann is told %q, and the service %q", code, results)
	}
}

type lobby struct{}

func (l *lobby) Join(r rooms.Room, m rooms.Member, data []byte) error { return nil }
func (l *lobby) Input(r rooms.Room, m rooms.Member, data []byte)      {}
func (l *lobby) Leave(r rooms.Room, m rooms.Member, why rooms.Reason) {}

func TestLobby(t *testing.T) {
	rt := roomtest.New(t, rooms.Kind{Name: "lobby", TickRate: 1, New: func() rooms.Handler { return &lobby{} }})
	ann, _, cyd := rt.Join("ann", nil), rt.Join("bob", nil), rt.Join("cyd", nil)
	rt.Advance(5 * time.Second)
	if _, led := ann.Led(); !led {
		t.Error("ann still waits")
	}
	if _, led := cyd.Led(); led {
		t.Error("cyd plays alone")
	}
}

func TestSnap(t *testing.T) {
	rt := roomtest.New(t, rooms.Kind{Name: "snap", New: func() rooms.Handler { return &Snap{} }})
	ann, bob := rt.Join("ann", nil), rt.Join("bob", nil)
	ann.Input("seven")
	rt.Crash()
	ann.Leave()
	var seen Snap
	if bob.Sees(&seen); len(seen.Seats) != 1 || len(seen.Pile) != 1 {
		t.Errorf("bob sees %+v", seen)
	}
}
