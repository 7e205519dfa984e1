package game

import (
	"fmt"

	"github.com/limpet-games/limpet/rooms"
)

const chunkSide, worldSide = 100, 1000 // in tiles and in chunks

// ChunkKind is a square of the world. The room "3_7" has the tiles from (300, 700) to (399, 799).
func ChunkKind() rooms.Kind {
	return rooms.Kind{
		Name: "chunk", MaxMembers: 1000,
		New:    func() rooms.Handler { return &chunk{Tiles: map[int]uint8{}} },
		Routes: []rooms.Route{rooms.OnJoin((*chunk).join), rooms.OnInput((*chunk).paint)},
	}
}

type chunk struct {
	rooms.Base
	Tiles map[int]uint8 // colors, by y*chunkSide + x
}

func (c *chunk) State() any         { return c }
func (c *chunk) Shared() rooms.View { return c }

// join keeps clients from filling the store with chunks outside the world.
func (c *chunk) join(r rooms.Room, _ rooms.Member, _ struct{}) error {
	var x, y uint
	_, err := fmt.Sscanf(r.Name(), "%d_%d", &x, &y)
	if err != nil || max(x, y) >= worldSide || r.Name() != fmt.Sprintf("%d_%d", x, y) {
		return rooms.Refuse("no such chunk")
	}
	return nil
}

// Paint has coordinates within the chunk.
type Paint struct {
	X, Y  int
	Color uint8
}

func (c *chunk) paint(_ rooms.Room, _ rooms.Member, in Paint) error {
	if min(in.X, in.Y) < 0 || max(in.X, in.Y) >= chunkSide {
		return rooms.Refuse("that is outside this chunk")
	}
	c.Tiles[in.Y*chunkSide+in.X] = in.Color
	return nil
}
