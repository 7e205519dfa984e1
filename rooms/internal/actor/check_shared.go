package actor

import (
	"reflect"

	"github.com/limpet-games/limpet/internal/base/state/statesync"
	"github.com/limpet-games/limpet/rooms"
)

// SharedPlan returns the state sync plan of a kind, or nil if it shares no
// state. The kind must have passed Check.
func SharedPlan(k rooms.Kind) (*statesync.Plan, error) {
	var g game
	s, err := g.makeShared(k)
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
	var g game
	if g.make(k) != nil {
		return nil
	}
	t := reflect.TypeOf(g.handler)
	// Use constants; see optionalMethods.
	if _, has := t.MethodByName("Shared"); has && !is[rooms.Sharer](g.handler) {
		methods = append(methods, "Shared() rooms.View")
	}
	if _, has := t.MethodByName("Eye"); has && !is[rooms.Looker](g.handler) {
		methods = append(methods, "Eye(rooms.Member) (x, y, reach float64)")
	}
	if _, has := t.MethodByName("Recovered"); has && !is[rooms.Recoverer](g.handler) {
		methods = append(methods, "Recovered(rooms.Room, time.Duration)")
	}
	return methods
}
