package game

import (
	"maps"
	"math/big"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/limpet-games/limpet/rooms"
)

type (
	stateless struct {
		rooms.Base
		Gold int
	}
	configured struct {
		rooms.Base
		price  int    `cbor:"-"`
		notify func() `cbor:"-"`
	}
	decorated    struct{ *stateless }
	copiesState  struct{ stateless }
	holds[S any] struct {
		rooms.Base
		setting int `cbor:"-"`
		state   S
	}
	beside[F any] struct {
		holds[int]
		deck F
	}
	wrapper   struct{ rooms.Handler }
	forwarder struct {
		rooms.Base
		table *beside[[]int]
	}
	family struct {
		Parent *family `json:"-"`
	}
	lowerCase struct {
		Name string
		gold int
	}
)

func (c copiesState) State() any { return &c.Gold }
func (h *holds[S]) State() any   { return &h.state }
func (f forwarder) State() any   { return f.table.State() }

func TestKindThatWouldLoseDataIsRefused(t *testing.T) {
	for _, c := range []struct {
		handler    rooms.Handler
		durability rooms.Durability
		want       string
	}{
		{handler: &stateless{}, want: "no method State, so a restart would lose Gold"},
		{handler: decorated{&stateless{}}, want: "would lose stateless.Gold"},
		{handler: wrapper{&stateless{}}, want: "would lose Handler.Gold"},
		{handler: &stateless{}, durability: rooms.None()},
		{handler: &configured{price: 3, notify: func() {}}},
		{handler: copiesState{}, want: "a new pointer in each call"},
		{handler: &holds[int]{setting: 1}},
		{handler: &beside[[]int]{deck: []int{1}}, want: "beside its state: deck. Move"},
		{handler: &beside[func()]{}, want: "beside its state: deck."},
		{handler: &beside[sync.Mutex]{}},
		{handler: &beside[int]{}, durability: rooms.None()},
		{handler: forwarder{table: &beside[[]int]{}}, want: "beside its state: table.deck."},
		{handler: &holds[family]{}, want: `State.Parent is tagged json:"-" and may hold an interface or a cycle`},
		{handler: &holds[[]lowerCase]{}, want: "State.gold is unexported: export it"},
		{handler: &holds[lowerCase]{}, durability: rooms.None(), want: "State.gold"}, // a migration would lose it
		{handler: &holds[any]{state: 1}},
		{handler: &holds[any]{state: lowerCase{gold: 1}}, want: "State.(game.lowerCase).gold"},
	} {
		k := rooms.Kind{Name: "k", Durability: c.durability, New: func() rooms.Handler { return c.handler }}
		var g Game
		err := g.Make(&k)
		if err == nil {
			err = g.checkSaved(k)
		}
		if (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("%T: got %v, want %q", c.handler, err, c.want)
		}
	}
}

func TestKindWhoseRoomsWouldShareMemoryIsRefused(t *testing.T) {
	type (
		row  struct{ Tags []string }
		bags struct {
			Items  map[string]int
			Rows   []row
			Pet    *int
			Any    any
			Wealth big.Int
			Born   time.Time
			Name   string
			Prices map[string]int `cbor:"-"`
		}
	)
	items, tags, spare, pet, wealth := map[string]int{}, []string{"a"}, make([]row, 0, 4), new(int), big.NewInt(7)
	from := func(state func() bags) func() rooms.Handler {
		return func() rooms.Handler { return &holds[bags]{state: state()} }
	}
	one := func(h rooms.Handler) func() rooms.Handler { return func() rooms.Handler { return h } }
	for i, c := range []struct {
		new  func() rooms.Handler
		want string
	}{
		{from(func() bags { return bags{Items: items, Pet: pet} }), "share State.Items, State.Pet, because"},
		{from(func() bags { return bags{Rows: []row{{tags}}} }), "share State.Rows.Tags, because"},
		{from(func() bags { return bags{Rows: spare} }), "share State.Rows, because"},
		{from(func() bags { return bags{Any: pet, Wealth: *wealth} }), "share State.Any, State.Wealth, because"},
		{one(&holds[int]{}), "New returns one"},
		{one(&stateless{}), "New returns one"},
		{one(&configured{price: 1}), ""},
		{from(func() bags {
			return bags{Items: maps.Clone(items), Rows: []row{{[]string{}}}, Any: 1000, Born: time.Now(), Name: "Ann", Prices: items}
		}), ""},
	} {
		err := Check(rooms.Kind{Name: "k", Durability: rooms.None(), New: c.new})
		if (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("case %d: got %v, want %q", i, err, c.want)
		}
	}
}
