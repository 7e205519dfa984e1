package roomtest_test

import (
	"maps"
	"strings"
	"testing"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/roomtest"
)

// outfitter fills its bag when its room is created.
type outfitter struct {
	rooms.Base
	starter func() map[string]int `cbor:"-"`
	state   struct{ Bag map[string]int }
}

func (o *outfitter) State() any                    { return &o.state }
func (o *outfitter) Start(rooms.Room, rooms.Start) { o.state.Bag = o.starter() }

func TestStarterThatStartSharesIsReported(t *testing.T) {
	starter := map[string]int{"oar": 1}
	for want, give := range map[string]func() map[string]int{
		"rooms kit/a and kit/b share State.Bag": func() map[string]int { return starter },
		"":                                      func() map[string]int { return maps.Clone(starter) },
	} {
		got := record(t, func(t roomtest.T) {
			w := roomtest.NewWorld(t, rooms.Kind{Name: "kit", New: func() rooms.Handler { return &outfitter{starter: give} }})
			w.Join("kit/a", "ann", nil)
			w.Join("kit/b", "bob", nil)
		}).failure
		if !strings.HasPrefix(got, want) || (got == "") != (want == "") {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
