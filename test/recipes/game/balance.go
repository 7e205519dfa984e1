package game

import (
	"errors"

	"github.com/limpet-games/limpet/rooms"
)

type Balance struct {
	StartGold int
	Prices    map[string]int
	LootOdds  float64 `share:"-"` // pages do not see it
}

var Economy = rooms.NewTable("economy", func() Balance {
	return Balance{StartGold: 100, Prices: map[string]int{"sword": 30, "shield": 20}, LootOdds: 0.1}
})

// Check is optional. It refuses a wrong edit.
func (b Balance) Check() error {
	for item, price := range b.Prices {
		if price < 1 {
			return errors.New(item + " must cost at least 1")
		}
	}
	return nil
}

func ShopKind() rooms.Kind {
	return rooms.Kind{Name: "shop", PerUser: true,
		New:    func() rooms.Handler { return &shop{} },
		Routes: []rooms.Route{rooms.OnRequest((*shop).buy)}}
}

type shop struct {
	rooms.Base
	Gold  int
	Items []string
}

func (s *shop) State() any { return s }

func (s *shop) Start(r rooms.Room, why rooms.Start) {
	if why.Why == rooms.Created {
		s.Gold = Economy.Get(r).StartGold
	}
}

// Buy has the price that the player has seen, because the table may have changed since.
type Buy struct {
	Item  string
	Price int
}

func (s *shop) buy(r rooms.Room, _ rooms.Member, in Buy) (gold int, err error) {
	price, sold := Economy.Get(r).Prices[in.Item]
	if !sold || price != in.Price || price > s.Gold {
		return 0, rooms.Refuse("you cannot buy that at this price")
	}
	s.Gold, s.Items = s.Gold-price, append(s.Items, in.Item)
	return s.Gold, nil
}
