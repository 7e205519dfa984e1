package route

import (
	"context"
	"sync"
)

// This file lets a library, such as a leaderboard, read many rooms without a write to the store. Messages would be stored at
// both of their ends.

// ReadOnly returns r for a function that changes nothing that its room saves or shares. A lookup or a command that takes such a
// route is no event of the room: it is not journaled, and the state is not compared.
func (r Route) ReadOnly() Route {
	r.readOnly = true
	return r
}

// IsReadOnly reports whether r is a result of ReadOnly.
func (r Route) IsReadOnly() bool { return r.readOnly }

// Lookup holds the arguments and the result of a call of rooms.Applicant.Lookup.
type Lookup struct {
	To         string
	Msg, Reply any
	Err        error
}

// LookUpAll makes lookups in any order, and returns when all have ended.
type LookUpAll func(context.Context, []Lookup)

// Concurrently returns a LookUpAll that calls lookUp for all lookups at once.
func Concurrently(lookUp func(ctx context.Context, to string, msg, reply any) error) LookUpAll {
	return func(ctx context.Context, all []Lookup) {
		var wg sync.WaitGroup
		for i := range all {
			l := &all[i]
			wg.Go(func() { l.Err = lookUp(ctx, l.To, l.Msg, l.Reply) })
		}
		wg.Wait()
	}
}

// A Reading runs outside a room, and passes its result to that room in a lookup. It is not saved: it ends with the room's
// instance, or may never begin, so the room needs a timer to repeat it.
type Reading func(context.Context, LookUpAll)

// Reader is implemented by the rooms.Room that a handler gets.
type Reader interface {
	// StartReading runs a Reading after the current events, without waiting for the store. It replaces one that has not begun.
	StartReading(Reading)
}
