package api

// BanOrder bans a user.
type BanOrder struct {
	User   string  `json:"user"`
	For    float64 `json:"for"`              // seconds
	Reason string  `json:"reason,omitempty"` // shown to the player; at most access.MaxReason bytes
}

// UnbanOrder lifts a user's ban.
type UnbanOrder struct {
	User string `json:"user"`
}

// PlayerOrder removes a user from all rooms and gateways.
type PlayerOrder struct {
	User   string `json:"user"`
	Reason string `json:"reason,omitempty"` // shown to the player
}

// Expelled reports where a user was removed.
type Expelled struct {
	Rooms       []string `json:"rooms"`       // KIND/NAME
	Connections int      `json:"connections"` // closed
	Reached
}

// Reached reports how many nodes executed a command.
type Reached struct {
	Asked    int         `json:"asked"`
	Answered int         `json:"answered"`
	Missing  []Unreached `json:"missing"`
}
