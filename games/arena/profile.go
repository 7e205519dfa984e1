package arena

import (
	"cmp"

	"github.com/limpet-games/limpet/games/internal/text"
	"github.com/limpet-games/limpet/rooms"
)

// maxName is the maximum length of a name, in characters.
const maxName = 16

// Profile is the join data, which is optional.
type Profile struct {
	Name string  `json:"name,omitempty"`
	Hue  *uint16 `json:"hue,omitempty"`
}

// Rename is an input: the player takes another profile.
type Rename Profile

// wear gives a player a profile. Without a hue, it keeps its own.
func (p *Player) wear(f Profile) {
	p.Name = cmp.Or(text.Name(f.Name, maxName), "limpet")
	if f.Hue != nil {
		p.Hue = *f.Hue % 360
	}
}

func (g *pool) rename(_ rooms.Room, m rooms.Member, in Rename) error {
	if p := g.state.Pool.Players[m.ID()]; p != nil {
		p.wear(Profile(in))
	}
	return nil
}
