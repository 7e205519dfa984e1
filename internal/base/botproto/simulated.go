package botproto

// Simulated is a bot's membership in package roomtest. It connects that package to client/bot, since neither imports
// the other.
type Simulated interface {
	// Room returns the ID of the player's room.
	Room() string
	// Join joins another room as the same user, and returns that player.
	Join(room string, data any) any
}

// Simulate returns player as a Simulated, or nil if it is not a player of roomtest. That package sets it.
var Simulate = func(player any) Simulated { return nil }
