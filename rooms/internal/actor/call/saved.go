package call

import (
	"fmt"

	"github.com/limpet-games/limpet/rooms/internal/actor/checkpoint"
	"github.com/limpet-games/limpet/rooms/internal/actor/poison"
)

// Save adds the poison to a checkpoint.
func (c *Caller) Save(b *checkpoint.Body) {
	for _, p := range c.Poison.All() {
		b.Poison = append(b.Poison, checkpoint.Poison{Member: p.Member, Instance: p.Instance[:], N: p.N})
	}
}

// Restore loads what Save has added. The members must be restored first.
func (c *Caller) Restore(b *checkpoint.Body) error {
	if c.cooldowns != nil {
		c.cooldowns.Restored(b.Epoch)
	}
	for _, p := range b.Poison {
		id := poison.ID{Member: p.Member, N: p.N}
		if err := checkpoint.ReadInstance(&id.Instance, p.Instance); err != nil {
			return fmt.Errorf("poisoned input of member %d: %w", p.Member, err)
		}
		c.Poison.Add(id)
	}
	return nil
}
