package route

// This file lets a library, such as a leaderboard, have many global rooms that cost nothing while it does not need them.

// OnDemand marks the handler of a kind with Names whose rooms are not created when hosts start. A lookup that takes a ReadOnly
// route does not create one either, and may fail with rooms.ErrNoRoom. Any other use does.
type OnDemand interface{ CreatedOnDemand() }

// IsOnDemand reports whether the New of a kind returns an OnDemand.
func IsOnDemand[H any](newHandler func() H) (is bool) {
	defer func() { _ = recover() }() // the room reports a panic in New when it starts
	_, is = any(newHandler()).(OnDemand)
	return is
}

// OnlyReads reports whether a message takes a ReadOnly route.
func OnlyReads[R Any](routes []R, data []byte) bool {
	to, err := Find(routes, Message, data)
	return err == nil && to.readOnly
}

// Frugal is implemented by the rooms.Room that a handler gets.
type Frugal interface {
	// UnloadSoon shortens the room's EmptyAfter to a few seconds, or restores it. That is not saved.
	UnloadSoon(bool)
	// InLookup reports whether the message that is being handled is a lookup, whose reply cannot be deferred.
	InLookup() bool
}
