package rooms

// Configurer is the form of [OnConfigure] for raw bytes. It is implemented by
// handlers that accept settings when their room is created, for example by a
// backend through the HTTP API.
//
// Configure is called once in the life of a room, right after Start and before
// the first Join. See [Kind.OptionalSettings] for rooms without settings.
// settings holds at most 64 KiB, is JSON if it comes from a backend, and is
// valid only during the call. Changes to the state are saved before the room is
// announced.
//
// An error ends the room. Use [Refuse] to return a reason to its creator.
type Configurer interface {
	Configure(r Room, settings []byte) error
}

// Commander is the form of [OnCommand] for raw bytes. It is implemented by
// handlers that accept commands from a backend through the HTTP API.
//
// data holds at most 64 KiB and is valid only during the call. The backend
// receives the response, at most 64 KiB, once the changes made by the call are
// durable. Use [Refuse] to reject a command with a reason.
//
// A command that is retried with the same Idempotency-Key within 15 minutes
// gets the first response, and Command is not called again.
type Commander interface {
	Command(r Room, data []byte) (answer []byte, err error)
}
