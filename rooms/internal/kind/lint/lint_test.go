package lint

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
func (g *good) credit(rooms.Room, string, Press) (int, error)      { return 0, nil }
func (g *good) credited(rooms.Room, string, Press, float64, error) {}
func (g *good) misread(rooms.Room, string, Press, string, error)   {}

type (
	Press struct{}

	onJoin struct{ good }
	update struct{ good }
)

func (*onJoin) OnJoin(rooms.Room, rooms.Member, []byte) error { return nil }
func (*update) Update(rooms.Room, time.Duration)              {}

func kind[H any, P interface {
	*H
	rooms.Handler
}](routes ...rooms.Route) rooms.Kind {
	return rooms.Kind{Name: "k", New: func() rooms.Handler { return P(new(H)) }, Routes: routes}
}

func TestFind(t *testing.T) {
	for _, c := range []struct {
		kind rooms.Kind
		want string
	}{
		{kind[good](rooms.OnInput((*good).press), rooms.OnMessage((*good).credit), rooms.OnReply((*good).credited)), ""},
		{kind[onJoin](rooms.OnJoin((*onJoin).OnJoin)), ""},
		{rooms.Kind{New: func() rooms.Handler { panic("later") }}, ""},
		{kind[onJoin](), "OnJoin: add it to Routes"},
		{kind[update](), "Update: name it Tick"},
		{kind[good](rooms.OnMessage((*good).credit), rooms.OnReply((*good).misread)), "does not fit the string"},
	} {
		got := Find(c.kind, []rooms.Kind{c.kind})
		if c.want == "" && len(got) > 0 || c.want != "" && (len(got) != 1 || !strings.Contains(got[0], c.want)) {
			t.Errorf("got %q, want %q", got, c.want)
		}
	}
}
