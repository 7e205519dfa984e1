package cards

import (
	"encoding/json"

	"github.com/limpet-games/limpet/rooms"
)

// This file serves older pages, whose inputs do not name their type. A new game needs none of it.

// Move is an input of such a page.
type Move struct {
	Do   string `json:"do"` // "play" or "draw"
	Card Card   `json:"card,omitempty"`
	Suit string `json:"suit,omitempty"` // the next suit, when playing an eight
}

// Problem is the message that explains why a Move was rejected.
type Problem struct {
	Error string `json:"error"`
}

func (g *game) untyped(r rooms.Room, m rooms.Member, data []byte) error {
	var in Move
	var err error
	switch {
	case json.Unmarshal(data, &in) != nil:
		err = rooms.Refuse(`send a move, like {"do":"draw"}`)
	case g.state.Table.Turn != m.ID():
		err = errTurn
	case in.Do == "draw":
		err = g.drawCard(r, m, Draw{})
	case in.Do == "play":
		err = g.playCard(r, m, Play{in.Card, in.Suit})
	default:
		err = rooms.Refuse(`do must be "play" or "draw"`)
	}
	if err != nil {
		b, _ := json.Marshal(Problem{err.Error()}) // cannot fail for a string
		m.Send(b)
	}
	return nil
}
