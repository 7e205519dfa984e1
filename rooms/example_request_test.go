package rooms_test

import (
	"fmt"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/roomtest"
)

// shop sells items from a limited stock.
type shop struct {
	rooms.Base
	stock map[string]int
}

func (s *shop) State() any { return &s.stock }

type (
	Buy     struct{ Item string }
	Receipt struct{ Left int }
)

func (s *shop) buy(_ rooms.Room, _ rooms.Member, in Buy) (Receipt, error) {
	if s.stock[in.Item] == 0 {
		return Receipt{}, rooms.Refuse("sold out")
	}
	s.stock[in.Item]--
	return Receipt{s.stock[in.Item]}, nil
}

// A request returns a response or an error to its sender.
func ExampleOnRequest() {
	rt := roomtest.New(t, rooms.Kind{
		Name:   "shop",
		New:    func() rooms.Handler { return &shop{stock: map[string]int{"sword": 1}} },
		Routes: []rooms.Route{rooms.OnRequest((*shop).buy)},
	})
	ann, bob := rt.Join("ann", nil), rt.Join("bob", nil)

	response, err := ann.Request(Buy{"sword"})
	fmt.Println(response, err)
	_, err = bob.Request(Buy{"sword"})
	fmt.Println(err)
	// Output:
	// {"Left":0} <nil>
	// refused: sold out
}
