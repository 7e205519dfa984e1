package game

import (
	"errors"
	"fmt"
	"reflect"

	"github.com/limpet-games/limpet/internal/base/state/statesync"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/panics"
	"github.com/limpet-games/limpet/rooms/internal/kind/route"
	"github.com/limpet-games/limpet/wire"
)

// Check returns an error if a kind has methods that would never be called, or
// data that would be lost or that its rooms would share. A panic in New is not reported here, but
// when a room starts.
func Check(k rooms.Kind) error {
	for _, name := range k.Names {
		if err := wire.CheckName(name); err != nil {
			return fmt.Errorf("kind %s: Names: %w", k.Name, err)
		}
	}
	var g Game
	_, err := g.MakeShared(&k)
	if p := (*panics.Error)(nil); errors.As(err, &p) {
		return nil
	}
	if err != nil {
		return err
	}
	if _, has := reflect.TypeOf(g.Handler).MethodByName("Done"); has && len(k.Tasks) > 0 && !Is[rooms.Tasked](g.Handler) {
		return fmt.Errorf("kind %s has Tasks, but the method Done of handler %T would never be called: it does not implement "+
			"rooms.Tasked, which requires Done(rooms.Room, rooms.Task, []byte, *rooms.TaskError)", k.Name, g.Handler)
	}
	if k.TickRate != 0 && g.Ticker == nil {
		return fmt.Errorf("kind %s: TickRate is %d, but handler %T has no method Tick(rooms.Room, time.Duration)",
			k.Name, k.TickRate, g.Handler)
	}
	if err := errors.Join(g.checkSaved(k), g.checkUnshared(k), checkSpectators(&k), g.checkTableKind(k)); err != nil {
		return fmt.Errorf("kind %s: %w", k.Name, err)
	}
	return nil
}

// TriesJoins reports whether spectators must pass the join.
func TriesJoins(k *rooms.Kind) bool {
	return k.MaxSpectators > 0 && route.Has(k.Routes, route.Join) && !route.Has(k.Routes, route.Spectate)
}

// checkSpectators returns an error if a kind's join cannot be tried. A room that is never restored may keep its password
// outside its state, so that a copy would lack it.
func checkSpectators(k *rooms.Kind) error {
	if k.Durability == rooms.None() && TriesJoins(k) {
		return errors.New("with the durability None, spectators cannot be checked by the join: add a route of rooms.OnSpectate")
	}
	return nil
}

// SharedPlan returns the state sync plan of a kind, or nil if it shares no
// state. The kind must have passed Check.
func SharedPlan(k rooms.Kind) (*statesync.Plan, error) {
	var g Game
	s, err := g.MakeShared(&k)
	if s == nil {
		return nil, err
	}
	return s.Plan(), nil
}

// Exposed returns a warning for each field that looks private but is shared
// with all members.
func Exposed(k rooms.Kind) []string {
	plan, err := SharedPlan(k)
	if err != nil || plan == nil {
		return nil
	}
	return plan.Exposed()
}

// Uncalled returns the expected signatures of handler methods that have the
// name of an optional method but a different type. These names are not errors,
// because games used them before they became optional methods.
func Uncalled(k rooms.Kind) (methods []string) {
	var g Game
	if g.Make(&k) != nil {
		return nil
	}
	t := reflect.TypeOf(g.Handler)
	// Use constants; see optionalMethods.
	if _, has := t.MethodByName("Shared"); has && !Is[rooms.Sharer](g.Handler) {
		methods = append(methods, "Shared() rooms.View")
	}
	if _, has := t.MethodByName("Eye"); has && !Is[rooms.Looker](g.Handler) {
		methods = append(methods, "Eye(rooms.Member) (x, y, reach float64)")
	}
	if _, has := t.MethodByName("Recovered"); has && !Is[rooms.Recoverer](g.Handler) {
		methods = append(methods, "Recovered(rooms.Room, time.Duration)")
	}
	return methods
}
