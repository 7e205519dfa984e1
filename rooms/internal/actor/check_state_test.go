package actor

import (
	"strings"
	"testing"

	"github.com/limpet-games/limpet/internal/testkit/methods"
	"github.com/limpet-games/limpet/rooms"
)

type (
	stateless struct {
		rooms.Base
		Gold int
	}
	configured struct {
		rooms.Base
		price  int `cbor:"-"`
		notify func()
	}
	decorated    struct{ *stateless }
	copiesState  struct{ stateless }
	holds[S any] struct {
		rooms.Base
		setting int
		state   S
	}
	lowerCase struct {
		Name string
		gold int
	}
)

func (c copiesState) State() any { return &c.Gold }
func (h *holds[S]) State() any   { return &h.state }

func TestKindThatWouldLoseDataIsRefused(t *testing.T) {
	for _, c := range []struct {
		handler    rooms.Handler
		durability rooms.Durability
		want       string
	}{
		{handler: &stateless{}, want: "no method State, so a restart would lose Gold"},
		{handler: decorated{}, want: "would lose stateless.Gold"},
		{handler: &stateless{}, durability: rooms.None()},
		{handler: &configured{price: 3, notify: func() {}}},
		{handler: copiesState{}, want: "a new pointer in each call"},
		{handler: &holds[int]{setting: 1}},
		{handler: &holds[[]lowerCase]{}, want: "State.gold is unexported: export it"},
		{handler: &holds[lowerCase]{}, durability: rooms.None(), want: "State.gold"}, // a migration would lose it
		{handler: &holds[any]{state: 1}},
		{handler: &holds[any]{state: lowerCase{gold: 1}}, want: "State.(actor.lowerCase).gold"},
	} {
		err := Check(methods.Routed(rooms.Kind{Name: "k", Durability: c.durability, New: func() rooms.Handler { return c.handler }}))
		if (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("%T: got %v, want %q", c.handler, err, c.want)
		}
	}
}
