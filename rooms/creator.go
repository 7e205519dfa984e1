package rooms

// Creator specifies who may create the rooms of a kind, besides the game's backend
// and [Transfer], which always may. Combine values with |. By default, clients may
// create rooms too; but see [Kind.OptionalSettings].
//
// A client that may not create a room gets "no_room", or "unauthorized" if it has
// explicitly asked to create it. A new restriction holds once all hosts run the
// build.
type Creator uint8

// Values of [Kind.CreatedBy].
const (
	// Clients lets any client create a room, by joining it or through quick play.
	Clients Creator = 1 << iota
	// Backend adds nobody. Clients can join existing rooms, and create them only
	// through [OnCreate].
	Backend
	// Rooms lets a message from another room create its target, even in place of a
	// room that has ended. The new room is deleted again if it rejects the message.
	Rooms
)
