package claim

import (
	"errors"
	"sync/atomic"

	"github.com/limpet-games/limpet/wire"
)

// Tracker holds the state of one instance's claim. The zero value is Held. The room's loop changes it, except that a new
// lease can contest the claim, and the watchdog can end the instance.
//
// Its methods take the room's ID for their reports to the simulation.
type Tracker struct {
	state    atomic.Uint32 // a State
	requests int32         // in flight in the background; owned by the loop, and read only by Check
}

// State returns the current state. It is safe for concurrent use.
func (t *Tracker) State() State { return State(t.state.Load()) }

// On applies an event, and returns what the caller must do. It panics if the event cannot occur, so that the room restarts
// from the store instead of running in an unknown state. It is safe for concurrent use.
func (t *Tracker) On(room wire.RoomID, e Event) Action {
	for {
		from := t.State()
		next, action, err := from.On(e)
		observe(room, from, e, err)
		if err != nil {
			panic(err)
		}
		if t.state.CompareAndSwap(uint32(from), uint32(next)) {
			return action
		}
	}
}

// Fence is like On(Fenced), for goroutines other than the loop. If the caller must stop the instance, the state stays,
// because the loop may be about to act on it.
func (t *Tracker) Fence(room wire.RoomID) (stop bool) {
	for {
		from := t.State()
		next, action, err := from.On(Fenced)
		observe(room, from, Fenced, err)
		if action == Stop || t.state.CompareAndSwap(uint32(from), uint32(next)) {
			return action == Stop
		}
	}
}

// Requested records that a request which changes the claim runs in the background.
func (t *Tracker) Requested() { t.requests++ }

// Responded records that the loop has the response to that request.
func (t *Tracker) Responded() { t.requests-- }

// Check returns an error if the claim breaks an invariant at the end of a step. closed is whether the room has closed.
func (t *Tracker) Check(closed bool) error {
	switch s := t.State(); {
	case s.HasEnded():
	case s.HandsOff() || s == Spent:
		return errors.New("the instance outlives a step that had to decide its claim")
	case t.requests > 1:
		return errors.New("several requests for the claim are in flight")
	case (t.requests > 0) != s.Pending():
		return errors.New("the claim's state disagrees with the requests in flight")
	case closed != s.Closes():
		return errors.New("the claim's state disagrees with the room's close")
	}
	return nil
}
