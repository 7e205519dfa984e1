package rooms

import "github.com/limpet-games/limpet/rooms/internal/kind/route"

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
	// room that has ended. If the kind takes several types of messages, [Creating] says
	// which. The new room is deleted again if it rejects the message.
	Rooms
)

// Creating marks a route of [OnMessage] whose message creates its room if that does not
// exist, in a kind whose CreatedBy has [Rooms]. Other messages then fail with [ErrNoRoom],
// so one that comes after the room has closed does not bring an empty room into being.
func Creating(message Route) Route { return Route(route.Route(message).Creating()) }
