package lantern

import (
	"encoding/json"

	"github.com/limpet-games/limpet/rooms"
)

// This file serves older pages, whose inputs do not name their type. A new game needs none of it.

func (g *game) untyped(r rooms.Room, m rooms.Member, data []byte) error {
	var way Way
	if json.Unmarshal(data, &way) != nil {
		return nil // it harms only the sender
	}
	return g.steer(r, m, way)
}
