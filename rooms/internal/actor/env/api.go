package env

import (
	"log/slog"
	"math/rand/v2"
	"unsafe"
)

// Basics is the part of rooms.Room that an Env answers alone.
type Basics struct{ env *Env }

// Basics returns what the handler may ask of e.
func (e *Env) Basics() Basics { return Basics{e} }

// Kind returns the first part of the room's ID.
func (b Basics) Kind() string { return b.env.Room.Kind() }

// Name returns the second part of the room's ID.
func (b Basics) Name() string { return b.env.Room.Name() }

// Rand returns the room's random source.
func (b Basics) Rand() *rand.Rand { return b.env.Rand }

// Log returns the room's logger.
func (b Basics) Log() *slog.Logger { return b.env.Log }

// Ending implements rooms.Ending.
func (b Basics) Ending() bool { return b.env.Closed() }

// MarkRow implements rooms.Changed and rooms.ChangedAt for one row.
func (b Basics) MarkRow(rows unsafe.Pointer, number uint64, text string) {
	b.env.Share.MarkRow(rows, number, text)
}

// MarkRows implements rooms.Changed and rooms.ChangedAt for all rows.
func (b Basics) MarkRows(rows unsafe.Pointer) { b.env.Share.MarkRows(rows) }
