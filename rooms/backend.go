package rooms

// Configurer takes the settings with which a room is made, such as those that a backend sends through the HTTP API.
// Configure is called once in the room's life, right after Start and before anybody joins; a room that is made without
// settings does not get the call. settings are at most 64 KiB, JSON from a backend, and valid only during the call. What
// Configure sets in the state is saved before anybody hears of the room.
//
// An error ends the room. Return Refuse("reason") to tell whoever makes it why.
type Configurer interface {
	Configure(r Room, settings []byte) error
}

// Commander handles what a backend sends the room through the HTTP API. data is at most 64 KiB, and is valid only during
// the call. The backend gets answer, at most 64 KiB, once all that the call has changed is saved.
//
// Return Refuse("reason") to tell the backend why a command is turned down. A command that comes again under the same
// Idempotency-Key within 15 minutes gets its first answer, without another call.
type Commander interface {
	Command(r Room, data []byte) (answer []byte, err error)
}
