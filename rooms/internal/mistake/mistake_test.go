package mistake

import (
	"strings"
	"testing"
	"time"

	"github.com/limpet-games/limpet/rooms"
)

type good struct {
	rooms.Base
	N int
}

func (g *good) State() any                                         { return &g.N }
func (g *good) press(rooms.Room, rooms.Member, Press) error        { return nil }
func (g *good) ask(rooms.Room, rooms.Member, Press) (any, error)   { return nil, nil }
func (g *good) credit(rooms.Room, string, Press) (int, error)      { return 0, nil }
func (g *good) credited(rooms.Room, string, Press, float64, error) {}
func (g *good) misread(rooms.Room, string, Press, string, error)   {}

type (
	Press struct{}

	onJoin    struct{ good }
	forwards  struct{ onJoin }
	update    struct{ good }
	twoInputs struct{ good }
	wrapped   struct{ twoInputs }
)

func (*onJoin) OnJoin(rooms.Room, rooms.Member, []byte) error         { return nil }
func (f *forwards) Join(r rooms.Room, m rooms.Member, b []byte) error { return f.OnJoin(r, m, b) }
func (*update) Update(rooms.Room, time.Duration)                      {}
func (*twoInputs) Input(rooms.Room, rooms.Member, []byte)             {}

func kind[H any, P interface {
	*H
	rooms.Handler
}](routes ...rooms.Route) rooms.Kind {
	return rooms.Kind{Name: "k", New: func() rooms.Handler { return P(new(H)) }, Routes: routes}
}

func TestFind(t *testing.T) {
	one := new(good)
	for _, c := range []struct {
		kind rooms.Kind
		want string
	}{
		{kind[good](rooms.OnInput((*good).press), rooms.OnMessage((*good).credit), rooms.OnReply((*good).credited)), ""},
		{kind[forwards](), ""},
		{rooms.Kind{New: func() rooms.Handler { panic("later") }}, ""},
		{kind[onJoin](), "OnJoin: name it Join"},
		{kind[update](), "Update: name it Tick"},
		{kind[wrapped](rooms.OnInput((*wrapped).press)), "never call the method Input"},
		{rooms.Kind{New: func() rooms.Handler { return one }}, "the same handler"},
		{kind[good](rooms.OnMessage((*good).credit), rooms.OnReply((*good).misread)), "does not fit the string"},
	} {
		got := Find(c.kind, []rooms.Kind{c.kind})
		if c.want == "" && len(got) > 0 || c.want != "" && (len(got) != 1 || !strings.Contains(got[0], c.want)) {
			t.Errorf("got %q, want %q", got, c.want)
		}
	}
}

func TestRejectsInputs(t *testing.T) {
	if !RejectsInputs(kind[good](rooms.OnRequest((*good).ask))) || RejectsInputs(kind[twoInputs](rooms.OnRequest((*twoInputs).ask))) {
		t.Error("only a kind with the Input of rooms.Base rejects inputs")
	}
}
