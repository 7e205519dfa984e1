package remote

import (
	"slices"
	"time"
)

const (
	// maxBaseAge limits the length of a chain, and how long deleted data stays in it.
	maxBaseAge = 7 * day
	// maxDamaged is the number of unreadable rooms that are named.
	maxDamaged = 100
)

// chain is the layers of a store's last backup: a base with all rows, a summary of the changes in each later period, and
// the changes of each backup since. It is kept in the store's change log, so a store that loses its last transactions
// also returns to the chain that fits it.
type chain struct {
	Layers []blob `json:"layers"`
	Round  int64  `json:"round"` // the layers have all changes up to this round of the change log

	// The first Settled layers stay until the next base. A summary replaces the others.
	Settled      int       `json:"settled"`
	SettledRound int64     `json:"settled_round"`
	SettledAt    time.Time `json:"settled_at"`

	BaseAt     time.Time `json:"base_at"` // of the last attempt to upload a base
	BaseFailed bool      `json:"base_failed,omitempty"`
	Damaged    []string  `json:"damaged,omitempty"` // what has been unreadable since the base began
}

func (c chain) isEmpty() bool { return len(c.Layers) == 0 }

// settledPart returns the chain without the layers that a summary replaces.
func (c chain) settledPart() chain {
	c.Layers, c.Round = c.Layers[:c.Settled], c.SettledRound
	return c
}

// with returns the chain with another layer, which ends with the given round.
func (c chain) with(layer blob, round int64) chain {
	c.Layers, c.Round = append(slices.Clip(c.Layers), layer), round
	return c
}

// settled returns the chain with all layers settled.
func (c chain) settled(now time.Time) chain {
	c.Settled, c.SettledRound, c.SettledAt = len(c.Layers), c.Round, now
	return c
}

// addDamaged records names, and reports whether any was new.
func (c *chain) addDamaged(names []string) (added bool) {
	for _, name := range names {
		if len(c.Damaged) < maxDamaged && !slices.Contains(c.Damaged, name) {
			c.Damaged, added = append(c.Damaged, name), true
		}
	}
	return added
}

// partIn returns as much of the chain as can be continued, given the objects of the bucket.
func (c chain) partIn(objects map[string]int64) chain {
	for _, part := range []chain{c, c.settledPart()} {
		if wholeIn(objects, part.Layers...) {
			return part
		}
	}
	return chain{}
}

// wantsBase reports whether a new base is due. Waiting until the summaries are as large as the base keeps the cost of bases
// in proportion to the changes.
func (c chain) wantsBase(now time.Time, r retention) bool {
	age := now.Sub(c.BaseAt).Abs()
	if age < r.period() {
		return false
	}
	summaries := sizeOf(c.Layers[1:c.Settled])
	retry := c.BaseFailed || len(c.Damaged) > 0
	return summaries >= c.Layers[0].Size || age >= min(r.keep, maxBaseAge) || retry
}
