package api

import (
	"time"

	"github.com/limpet-games/limpet/wire"
)

// PlayerName is a request that only names a user.
type PlayerName struct {
	User string `json:"user"`
}

// PlayerQuery asks for a user, and for the user's events in a period.
type PlayerQuery struct {
	User string `json:"user"`
	Period
}

// Player combines what all nodes know about a user.
type Player struct {
	User        string       `json:"user"`
	Connections []Connection `json:"connections"` // oldest first
	Places      []Place      `json:"places"`      // by room
	Events      []Event      `json:"events"`      // oldest first
	Coverage
	Similar  []string    `json:"similar,omitempty"` // if the user was not found: some users whose names contain the name
	Asked    int         `json:"asked"`
	Answered int         `json:"answered"`
	Missing  []Unreached `json:"missing"`
}

// Place is a membership in a room. The gateway's fields are empty while the player is disconnected.
type Place struct {
	Room      wire.RoomID   `json:"room"`
	Host      string        `json:"host"`
	Member    wire.MemberID `json:"member"`
	User      string        `json:"user"`
	Connected bool          `json:"connected"`
	Away      float64       `json:"away,omitempty"` // seconds since the connection was lost
	Conn      string        `json:"conn,omitempty"` // ID of the current or last connection, as in logs
	Gateway   string        `json:"gateway,omitempty"`
	Address   string        `json:"address,omitempty"`
	Since     time.Time     `json:"since,omitzero"` // when the connection was opened
}

// Connection is a player's connection to a gateway.
type Connection struct {
	Conn        string           `json:"conn"` // connection ID, as in logs
	Gateway     string           `json:"gateway"`
	User        string           `json:"user"`
	Address     string           `json:"address"`
	AddressHash string           `json:"address_hash,omitempty"` // the name by which the address is banned
	Client      string           `json:"client,omitempty"`       // the client program, self-reported
	Since       time.Time        `json:"since"`
	RTTMS       float64          `json:"rtt_ms,omitempty"` // the median of the latest round trips to the gateway
	Rooms       []ConnectionRoom `json:"rooms"`
}

// ConnectionRoom is a room that a connection has joined.
type ConnectionRoom struct {
	Room     wire.RoomID   `json:"room"`
	Member   wire.MemberID `json:"member"`
	Host     string        `json:"host,omitempty"` // empty while the gateway locates the room
	Attached bool          `json:"attached"`       // false while the room has no host, or under backpressure
}
