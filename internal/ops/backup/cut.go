package backup

import (
	"fmt"
	"time"
)

// Cut says of which time a copy of Redis is.
type Cut struct {
	At time.Time `json:"at"`
	// Why is set if the copy is not of one instant. Its parts are then of different times, up to Spread after At.
	Why    string        `json:"why,omitempty"`
	Spread time.Duration `json:"spread_ns,omitempty"`
	// Lost names some of the rooms whose state Redis has lost. They are lost in the copy too, not absent.
	Lost   []string `json:"-"`
	Origin Origin   `json:"origin,omitzero"` // zero before release 0.14.0
}

// Origin says of which store a copy of Redis is. A Redis that loses its data, or a shard's, becomes another store.
type Origin struct {
	Store  uint32 `json:"store"`            // see storeloss.ID
	Import string `json:"import,omitempty"` // the ID of the store with which it was last filled, if any
}

// Caveat says what a restore of the copy can lose or repeat, or is "" if the copy is of one instant.
func (c Cut) Caveat() string {
	if c.Why == "" {
		return ""
	}
	within := ""
	if c.Spread > 0 {
		within = fmt.Sprint(" within ", max(c.Spread.Round(time.Millisecond), time.Millisecond))
	}
	return fmt.Sprintf("This backup is not of one instant: %s. Each room is whole, but they were read at different times%s. "+
		"What passed between two rooms in that time, such as a message with an item or a transferred player, may be in both or in "+
		"neither, and an alarm or a task of that time may run again.", c.Why, within)
}
