package actor

import (
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/call"
	"github.com/limpet-games/limpet/wire"
)

// results notes what handlers return.
type results []string

func (*results) Begin()    {}
func (*results) End() bool { return true }

func (r *results) Returned(h call.Handler, _ string, err error) { *r = append(*r, fmt.Sprint(h, err)) }

func TestCallsSeeWhatHandlersReturn(t *testing.T) {
	var got results
	s := &script{}
	st := open(t, s, func(c *Config) { c.Calls = &got })
	st.joins(st.a, 1)
	st.input(st.a, 1, 1, 1, "x")
	s.join = func(rooms.Room, rooms.Member, []byte) error { return errors.New("no column") }
	st.attach(st.a, 7, 1, peer.WhyJoin, wire.Position{})
	if want := (results{fmt.Sprint(call.OnJoin, nil), fmt.Sprint(call.OnInput, nil), fmt.Sprint(call.OnJoin, " no column")}); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
