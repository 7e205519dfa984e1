// Package game holds a kind's handler with its state. It checks kinds, encodes states, and converts them between their
// versions. It knows no running room: package call makes the calls of one.
package game

import (
	"cmp"
	"fmt"
	"reflect"
	"sync"

	"github.com/limpet-games/limpet/internal/base/state/mirror"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/panics"
	"github.com/limpet-games/limpet/rooms/internal/actor/share"
	"github.com/limpet-games/limpet/rooms/internal/kind/route"
	"github.com/limpet-games/limpet/rooms/internal/save/codec"
)

// Game is a handler, with its frequently used optional methods.
type Game struct {
	Handler rooms.Handler
	Ticker  rooms.Ticker
	State   any           // pointer to the handler's state, or nil
	Form    *codec.Cache  // of State
	Moment  mirror.Moment // counts the calls of the handler

	kind       *rooms.Kind
	downgrades *downgradeNotes // nil until Downgrade is called
}

// Make fills g with a new handler of a kind.
func (g *Game) Make(kind *rooms.Kind) (err error) {
	defer func() {
		if v := recover(); v != nil {
			err = panics.New(v)
		}
	}()
	h := kind.New()
	g.Handler, g.kind = h, kind
	g.Ticker, _ = h.(rooms.Ticker)
	if h == nil {
		return fmt.Errorf("kind %s: New returned nil", kind.Name)
	}
	if err := checkOnce(&checkedHandlers, h, checkOptionalMethods); err != nil {
		return fmt.Errorf("kind %s: %w", kind.Name, err)
	}
	if err := cmp.Or(route.CheckHandler(kind.Routes, h), checkUnrouted(kind.Routes, h)); err != nil {
		return fmt.Errorf("kind %s: %w", kind.Name, err)
	}
	if s, ok := h.(rooms.Stateful); ok {
		g.State = s.State()
		if v := reflect.ValueOf(g.State); v.Kind() != reflect.Pointer || v.IsNil() {
			return fmt.Errorf("kind %s: handler's State returned %T, want a non-nil pointer", kind.Name, g.State)
		}
		g.Form = &codec.Cache{Form: codec.FormOf(g.State), Often: kind.Durability.Journaled()}
	}
	return nil
}

// MakeShared is like Make, and also returns the handler's state sync, or nil.
func (g *Game) MakeShared(kind *rooms.Kind) (*share.Sync, error) {
	if err := g.Make(kind); err != nil {
		return nil, err
	}
	s, err := share.New(*kind, g.Handler)
	if err != nil {
		return nil, fmt.Errorf("kind %s: %w", kind.Name, err)
	}
	return s, nil
}

// checkedHandlers has the types that have passed their check, as keys. A program has a fixed number of types.
var checkedHandlers sync.Map

// checkOnce calls check, which must depend only on the type of v, unless that
// type has passed it before. A failover starts thousands of rooms of one kind.
func checkOnce[T any](passed *sync.Map, v T, check func(T) error) error {
	t := reflect.TypeOf(v)
	if _, ok := passed.Load(t); ok {
		return nil
	}
	err := check(v)
	if err == nil {
		passed.Store(t, nil)
	}
	return err
}

// Is reports whether a handler implements T.
func Is[T any](h rooms.Handler) bool {
	_, ok := h.(T)
	return ok
}

// catch converts a panic in the state's own methods to an error.
func catch(err *error) {
	if v := recover(); v != nil {
		*err = panics.New(v)
	}
}

// EndsUnloaded reports whether unloading a room would end it, although its handler may have a last word.
func (g *Game) EndsUnloaded() bool {
	return Is[rooms.Stopper](g.Handler) && g.kind.Durability == rooms.None()
}
