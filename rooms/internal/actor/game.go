package actor

import (
	"cmp"
	"errors"
	"fmt"
	"reflect"
	"sync"

	"github.com/limpet-games/limpet/internal/base/state/mirror"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/panics"
	"github.com/limpet-games/limpet/rooms/internal/actor/share"
	"github.com/limpet-games/limpet/rooms/internal/kind/route"
	"github.com/limpet-games/limpet/rooms/internal/save/codec"
	"github.com/limpet-games/limpet/wire"
)

// game is the room's handler with its frequently called optional methods.
type game struct {
	handler rooms.Handler
	ticker  rooms.Ticker
	state   any           // pointer to the handler's state, or nil
	form    *codec.Cache  // of state
	moment  mirror.Moment // counts the calls of the handler

	lastType string // of the route that was called last

	downgrades *downgradeNotes // nil until Downgrade is called
}

func (g *game) make(kind rooms.Kind) (err error) {
	defer func() {
		if v := recover(); v != nil {
			err = panics.New(v)
		}
	}()
	h := kind.New()
	g.handler = h
	g.ticker, _ = h.(rooms.Ticker)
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
		g.state = s.State()
		if v := reflect.ValueOf(g.state); v.Kind() != reflect.Pointer || v.IsNil() {
			return fmt.Errorf("kind %s: handler's State returned %T, want a non-nil pointer", kind.Name, g.state)
		}
		g.form = &codec.Cache{Form: codec.FormOf(g.state), Often: kind.Durability.Journaled()}
	}
	return nil
}

// makeShared is like make, and also returns the handler's state sync, or nil.
func (g *game) makeShared(kind rooms.Kind) (*share.Sync, error) {
	if err := g.make(kind); err != nil {
		return nil, err
	}
	s, err := share.New(kind, g.handler)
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

// Check returns an error if a kind has methods that would never be called, or
// data that would be lost or that its rooms would share. A panic in New is not reported here, but
// when a room starts.
func Check(k rooms.Kind) error {
	for _, name := range k.Names {
		if err := wire.CheckName(name); err != nil {
			return fmt.Errorf("kind %s: Names: %w", k.Name, err)
		}
	}
	var g game
	_, err := g.makeShared(k)
	if p := (*Panic)(nil); errors.As(err, &p) {
		return nil
	}
	if err != nil {
		return err
	}
	if _, has := reflect.TypeOf(g.handler).MethodByName("Done"); has && len(k.Tasks) > 0 && !is[rooms.Tasked](g.handler) {
		return fmt.Errorf("kind %s has Tasks, but the method Done of handler %T would never be called: it does not implement "+
			"rooms.Tasked, which requires Done(rooms.Room, rooms.Task, []byte, *rooms.TaskError)", k.Name, g.handler)
	}
	if k.TickRate != 0 && g.ticker == nil {
		return fmt.Errorf("kind %s: TickRate is %d, but handler %T has no method Tick(rooms.Room, time.Duration)",
			k.Name, k.TickRate, g.handler)
	}
	if err := errors.Join(g.checkSaved(k), g.checkUnshared(k), checkSpectators(&k)); err != nil {
		return fmt.Errorf("kind %s: %w", k.Name, err)
	}
	return nil
}

// Handler returns the room's handler, for tests.
func (r *Room) Handler() rooms.Handler { return r.game.handler }
