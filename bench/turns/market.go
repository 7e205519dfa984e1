package main

import (
	"fmt"

	"github.com/limpet-games/limpet/rooms"
)

// market is a state of medium size, in which a move replaces a row with text. The formulas of docs/operations/scaling.md
// are not fitted to it, so that it can check them.
type market struct {
	rooms.Base
	stalls Stalls
}

const lots = 300

// Stalls is the state of a market, all of which is shared.
type Stalls struct {
	Lots  map[int]*Lot
	Moves int
}

// Lot is for sale.
type Lot struct {
	Seller rooms.MemberID
	Price  int
	Text   string
}

// Offer replaces a random lot.
type Offer struct {
	Price int    `json:"price"`
	Text  string `json:"text"`
}

func marketKind() rooms.Kind {
	return rooms.Kind{
		Name: "market", New: func() rooms.Handler { return new(market) },
		Routes: []rooms.Route{rooms.OnInput((*market).offer)},
	}
}

func (m *market) State() any         { return &m.stalls }
func (m *market) Shared() rooms.View { return &m.stalls }

func (m *market) Start(r rooms.Room, _ rooms.Start) {
	if m.stalls.Lots != nil {
		return
	}
	m.stalls.Lots = map[int]*Lot{}
	for i := range lots {
		m.stalls.Lots[i] = &Lot{Price: r.Rand().IntN(10_000), Text: fmt.Sprintf("%040x", r.Rand().Uint64())}
	}
}

func (m *market) offer(r rooms.Room, seller rooms.Member, o Offer) error {
	m.stalls.Lots[r.Rand().IntN(lots)] = &Lot{Seller: seller.ID(), Price: o.Price, Text: o.Text}
	m.stalls.Moves++
	return nil
}
