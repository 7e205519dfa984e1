package claim

import (
	"fmt"

	"github.com/limpet-games/limpet/internal/base/sys/invariant"
	"github.com/limpet-games/limpet/wire"
)

// This file reports to the simulation which transitions rooms reach.

func init() {
	for s := range States {
		for e := range Events {
			if isCase(s, e) {
				invariant.Declare(caseName(s, e))
			}
		}
	}
}

// isCase reports whether an event can occur in a state, other than one that an ended instance ignores.
func isCase(s State, e Event) bool {
	next, _, err := s.On(e)
	ignored := s.HasEnded() && next == s
	return err == nil && !ignored
}

func caseName(s State, e Event) string { return fmt.Sprintf("claim: %v in %v", e, s) }

// observe reports an event, and the error of State.On.
func observe(room wire.RoomID, s State, e Event, err error) {
	switch {
	case !invariant.Observed():
	case err != nil:
		invariant.Violated(string(room), "%v", err)
	case isCase(s, e):
		invariant.Reached(caseName(s, e))
	}
}
