// Command plain has the games by which bench defaults measures kinds that do not tick, and set no durability.
//
// It uses only public API, because it is also built with the last release.
package main

import (
	"fmt"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/host"
	"github.com/limpet-games/limpet/serve"
)

func main() {
	serve.Main(serve.Game{Name: "plain"})
	board := func(name string, move func(*whiteboard, rooms.Room, rooms.Member, Cursor) error) rooms.Kind {
		return rooms.Kind{Name: name, New: newWhiteboard, Routes: []rooms.Route{rooms.OnInput(move)}}
	}
	host.Main(
		board("relayed-cursors", (*whiteboard).relay),
		board("saved-cursors", (*whiteboard).keep),
		rooms.Kind{Name: "rows", New: func() rooms.Handler { return new(farm) }, Routes: []rooms.Route{rooms.OnInput((*farm).tend)}},
	)
}

// Cursor is where a player points.
type Cursor struct{ X, Y int }

type whiteboard struct {
	rooms.Base
	state struct{ Cursors map[rooms.MemberID]Cursor }
}

func newWhiteboard() rooms.Handler {
	w := new(whiteboard)
	w.state.Cursors = map[rooms.MemberID]Cursor{}
	return w
}

func (w *whiteboard) State() any         { return &w.state }
func (w *whiteboard) Shared() rooms.View { return &w.state }

// relay changes nothing.
func (w *whiteboard) relay(r rooms.Room, m rooms.Member, c Cursor) error {
	r.AllBut(m).Latest(uint32(m.ID()), fmt.Appendf(nil, "[%d,%d,%d]", m.ID(), c.X, c.Y))
	return nil
}

// keep puts the cursor into the saved state, so that each move is a change.
func (w *whiteboard) keep(_ rooms.Room, m rooms.Member, c Cursor) error {
	w.state.Cursors[m.ID()] = c
	return nil
}

const rows = 20_000

// farm is a large state, in which an input changes one row. Players see only that row, so that only saving depends on its size.
type farm struct {
	rooms.Base
	state struct {
		Plots map[int]*Plot
		Last  Plot
	}
}

// Plot is a row of a farm.
type Plot struct {
	Crop         string
	X, Y, Growth int
}

func (f *farm) State() any         { return &f.state }
func (f *farm) Shared() rooms.View { return &f.state.Last }

func (f *farm) Start(r rooms.Room, why rooms.Start) {
	if why.Why != rooms.Created {
		return
	}
	f.state.Plots = map[int]*Plot{}
	for i := range rows {
		f.state.Plots[i] = &Plot{Crop: fmt.Sprint("crop ", r.Rand().IntN(50)), X: r.Rand().IntN(4000), Y: r.Rand().IntN(4000)}
	}
}

func (f *farm) tend(r rooms.Room, _ rooms.Member, _ Cursor) error {
	p := f.state.Plots[r.Rand().IntN(rows)]
	p.Growth++
	f.state.Last = *p
	return nil
}
