package main

import (
	"fmt"

	"github.com/limpet-games/limpet/rooms"
)

// colony is a large shared state whose rows have lists and maps. A move changes a few of them, as a tick would.
type colony struct {
	rooms.Base
	town struct{ Houses map[int]*House }
}

// House is a row of a colony.
type House struct {
	Name    string
	X, Y    int
	Tenants []int
	Stock   map[string]int
}

// changedHouses is the number of rows that a move changes.
const changedHouses = 30

func colonyKind() rooms.Kind {
	return rooms.Kind{
		Name: "colony", New: func() rooms.Handler { return new(colony) },
		Routes: []rooms.Route{rooms.OnRequest((*colony).fill), rooms.OnRequest((*colony).tend)},
	}
}

func (c *colony) State() any         { return &c.town }
func (c *colony) Shared() rooms.View { return &c.town }

func (c *colony) fill(r rooms.Room, _ rooms.Member, in Fill) (int, error) {
	c.town.Houses = map[int]*House{}
	random := r.Rand()
	for i := range in.Rows {
		c.town.Houses[i] = &House{
			Name: fmt.Sprint("house ", i), X: random.IntN(4000), Y: random.IntN(4000),
			Tenants: random.Perm(1 + random.IntN(4)), Stock: map[string]int{"wood": random.IntN(100), "grain": random.IntN(100)},
		}
	}
	return len(c.town.Houses), nil
}

func (c *colony) tend(r rooms.Room, _ rooms.Member, _ Tend) (int, error) {
	if len(c.town.Houses) == 0 {
		return 0, rooms.Refuse("the colony has no houses")
	}
	for range changedHouses {
		h := c.town.Houses[r.Rand().IntN(len(c.town.Houses))]
		h.Tenants[0]++
		h.Stock["grain"]++
	}
	return changedHouses, nil
}
