package arena

import (
	"encoding/json"

	"github.com/limpet-games/limpet/rooms"
)

// This file serves older pages, whose inputs do not name their type. A new game needs none of it.

func (g *pool) untyped(r rooms.Room, m rooms.Member, data []byte) error {
	var s Step
	if json.Unmarshal(data, &s) != nil {
		return nil // it harms only the sender
	}
	return g.step(r, m, s)
}
