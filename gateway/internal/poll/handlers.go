package poll

import "time"

// Handlers are called by a loop that runs.
type Handlers[T any] struct {
	// Arrived gets sockets that have something to read, each once, which it must read to the end.
	Arrived func(events []Event[T], now time.Time)
	// Woken gets a socket that Wake has named.
	Woken func(socket T)
	// Done is called after the others: before the loop waits, and before it takes more events than fit one look.
	Done func()
}

// Event says that something has arrived at a socket.
type Event[T any] struct {
	Socket T
	Ended  bool // the peer sends nothing more
}
