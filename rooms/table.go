package rooms

import (
	"context"
	"fmt"

	"github.com/limpet-games/limpet/rooms/internal/kind/gametable"
)

// Table holds values that a designer changes while the game runs, such as prices and rewards. T is a struct, whose fields
// follow the rules of a state; see [Stateful]. A Table is safe for concurrent use.
//
//	var Prices = rooms.NewTable("balance", func() Balance { return Balance{WinGold: 25} })
//
//	host.Main(MatchKind(), Prices.Kind())
//	gold := Prices.Get(r).WinGold
//
// The table is the global room NAME/live, which operators edit with the console or "limpet data". That room stores only
// the values that they have changed, so all others follow the defaults in the code. A list counts as one value.
//
// If T has a method Check() error, an edit for which that returns an error is refused, and so is a deploy whose Check
// rejects the edited table. Check must only read its value.
//
// Each host has the value before it runs a room, gets an edit within two seconds, and keeps its last value while the store is
// down. It never returns to an earlier one by itself.
type Table[T any] struct {
	name     string
	defaults func() T
}

// NewTable returns a table with the name of its kind. defaults must return the same value in each call.
func NewTable[T any](name string, defaults func() T) *Table[T] { return &Table[T]{name, defaults} }

// Name returns the name of the table's kind.
func (t *Table[T]) Name() string { return t.name }

// Kind returns the table's kind, which every program that reads the table must serve. Players cannot see the table. Of the
// result's fields, only Obsolete, Constants and Placement may be changed.
func (t *Table[T]) Kind() Kind {
	return Kind{
		Name: t.name, Names: []string{gametable.RoomName}, EmptyAfter: ForEver, Durability: Checkpoint(gametable.SaveInterval),
		New:    func() Handler { return &tableRoom[T]{name: t.name, value: t.defaults()} },
		Routes: []Route{OnJoin(refuseTableJoin("this table is not public"))},
	}
}

// PublicKind is like Kind, but lets every client follow the table, as a spectator of its room. The value is that room's shared
// state, so the tag share:"-" hides a field; see [Sharer].
func (t *Table[T]) PublicKind() Kind {
	k := t.Kind()
	k.New = func() Handler { return &publicTableRoom[T]{tableRoom[T]{name: t.name, value: t.defaults()}} }
	k.MaxSpectators = maxSpectators
	k.Routes = []Route{
		OnJoin(refuseTableJoin(`a table has no members: join it with the mode "spectate"`)),
		OnSpectate(func(Handler, Room, Member, struct{}) error { return nil }),
	}
	return k
}

func refuseTableJoin(text string) func(Handler, Room, Member, struct{}) error {
	return func(Handler, Room, Member, struct{}) error { return Refuse(text) }
}

// Get returns the current value without waiting. It is the same throughout one call of the handler.
//
// All rooms of a host share the value's maps, slices and pointers. Do not change them, and do not put them into the state;
// use [Table.Copy] for that. Package roomtest fails a test that does either.
//
// Get panics if the program does not serve the table's kind, or if r is not the Room that the handler was given.
func (t *Table[T]) Get(r Room) T { return t.typed(t.in(r).Shared) }

// Copy is like Get, but returns a deep copy, which the room may keep and change. It takes time in proportion to the table's size.
func (t *Table[T]) Copy(r Room) T { return t.typed(t.in(r).Copy()) }

// FromContext is like Get, for the context of an admit function, a task or a request to an HTTP route. Two calls may return
// different values. It panics if ctx derives from none of those.
func (t *Table[T]) FromContext(ctx context.Context) T {
	source := gametable.FromContext(ctx)
	if source == nil {
		panic(fmt.Sprintf("table %s: want the context of an admit function, a task or an HTTP route", t.name))
	}
	return t.typed(source.Tables().Get(t).Shared)
}

func (t *Table[T]) in(r Room) gametable.Value {
	source, ok := r.(gametable.Source)
	if !ok {
		panic(fmt.Sprintf("table %s: %T does not support tables", t.name, r))
	}
	return source.Tables().Get(t)
}

func (t *Table[T]) typed(v any) T {
	value, ok := v.(*T)
	if !ok {
		panic(fmt.Sprintf("table %s: the program serves a table of this name with a %T, not a %T", t.name, v, value))
	}
	return *value
}

// tableRoom is the handler of a table's room. It has no route that changes it.
type tableRoom[T any] struct {
	Base
	state gametable.State
	name  string `cbor:"-"`
	value T      `cbor:"-"` // the defaults, with the state's edits once that is loaded
}

// State implements Stateful.
func (h *tableRoom[T]) State() any { return &h.state }

// Table implements gametable.Handler.
func (h *tableRoom[T]) Table() gametable.Parts {
	return gametable.Parts{Name: h.name, Value: &h.value, State: &h.state}
}

type publicTableRoom[T any] struct{ tableRoom[T] }

// Shared implements Sharer.
func (h *publicTableRoom[T]) Shared() View { return &h.value }
