// Package gametable connects a rooms.Table to the runtime, which knows its type only by reflection.
//
// A table is a global room whose saved state is a list of edits. Package game applies those to the defaults, and shows the result
// to operators in place of the state. Package tablecache keeps a host's copy of that.
package gametable

import (
	"context"
	"fmt"
	"time"

	"github.com/limpet-games/limpet/internal/base/state/document"
)

// RoomName is the name of each table's room.
const RoomName = "live"

// SaveInterval is the checkpoint interval of a table's room. It has no journal, so that hosts read it without a replay.
const SaveInterval = time.Second

// State is what a table's room saves.
type State struct{ Edits []document.Override }

// Handler is the handler of a table's room.
type Handler interface{ Table() Parts }

// Parts are the fields of a Handler.
type Parts struct {
	Name  string
	Value any // a pointer to a struct of the game
	State *State
}

// Value is one version of a table.
type Value struct {
	Shared any        // like Parts.Value; nobody may change it
	Copy   func() any // returns a deep copy of Shared
}

// Declaration is a rooms.Table.
type Declaration interface{ Name() string }

// Set holds one version of each table of a program.
type Set interface {
	// Get returns a table's value. It panics if there is none.
	Get(Declaration) Value
}

// Source has the current Set.
type Source interface{ Tables() Set }

// Values is a Set by the tables' names, and a Source that never changes.
type Values map[string]Value

// Tables implements Source.
func (all Values) Tables() Set { return all }

// Get implements Set.
func (all Values) Get(d Declaration) Value {
	v, served := all[d.Name()]
	switch {
	case !served:
		panic(fmt.Sprintf("table %s is not served: add its Kind to the program's kinds", d.Name()))
	case v.Shared == nil:
		panic(fmt.Sprintf("table %s cannot be read from the store", d.Name()))
	}
	return v
}

type sourceKey struct{}

// NewContext returns a context in which rooms.Table.FromContext reads from s.
func NewContext(ctx context.Context, s Source) context.Context {
	return context.WithValue(ctx, sourceKey{}, s)
}

// FromContext returns the source of NewContext, or nil.
func FromContext(ctx context.Context) Source {
	s, _ := ctx.Value(sourceKey{}).(Source)
	return s
}
