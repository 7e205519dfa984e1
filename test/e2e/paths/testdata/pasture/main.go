// Command pasture hosts rooms that tick 20 times per second. The room "map" has a state of 320 kB that hardly changes.
// Any other has 1 kB, which changes completely.
package main

import (
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/host"
)

type pasture struct {
	rooms.Base
	view struct {
		Ticks int
		Rows  []string `cbor:"-" share:"all"`
	}
}

func (p *pasture) State() any         { return &p.view.Ticks }
func (p *pasture) Shared() rooms.View { return &p.view }

func (p *pasture) Tick(r rooms.Room, _ time.Duration) {
	p.view.Ticks++
	if r.Name() != "map" {
		p.view.Rows = randomRows(r, 1000)
	} else if p.view.Rows == nil {
		p.view.Rows = randomRows(r, 320_000)
	}
}

func randomRows(r rooms.Room, bytes int) []string {
	var row [200]byte
	rows := make([]string, bytes/len(row))
	for i := range rows {
		for k := range row {
			row[k] = 'a' + byte(r.Rand().IntN(26))
		}
		rows[i] = string(row[:])
	}
	return rows
}

func main() {
	host.Main(rooms.Kind{Name: "pasture", New: func() rooms.Handler { return new(pasture) }})
}
