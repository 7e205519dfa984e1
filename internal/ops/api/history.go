package api

import (
	"time"

	"github.com/limpet-games/limpet/internal/base/cluster/history"
)

// MergeWindow is the maximum time between two nodes' records of the same event.
const MergeWindow = 15 * time.Second

// DefaultPeriod is the length of a Period without a start.
const DefaultPeriod = time.Hour

// Period is a time range of the history.
type Period struct {
	Within float64   `json:"since,omitempty,string"` // maximum age in seconds
	From   time.Time `json:"from,omitzero"`          // takes precedence over Within
	Until  time.Time `json:"until,omitzero"`         // exclusive; zero means now
}

// EventsOrder filters the history. Empty fields match everything.
type EventsOrder struct {
	Period
	Node    string `json:"node,omitempty"` // node name
	Room    string `json:"room,omitempty"` // KIND/NAME
	User    string `json:"user,omitempty"`
	Conn    string `json:"conn,omitempty"`           // connection ID
	Players bool   `json:"players,omitempty,string"` // include player events; implied by Room, User and Conn
	Most    int    `json:"limit,omitempty,string"`   // maximum events, keeping the newest; default 500
}

// Events is the merged history of the nodes that responded.
type Events struct {
	Events []Event `json:"events"` // oldest first
	Coverage
	Asked    int         `json:"asked"`
	Answered int         `json:"answered"`
	Missing  []Unreached `json:"missing"`
}

// Coverage states what a response lacks of the requested period.
type Coverage struct {
	LeftOff  int         `json:"left_off"`               // older events beyond the request's limit
	From     time.Time   `json:"complete_from,omitzero"` // some node has discarded events before this time
	KeptFrom time.Time   `json:"kept_from,omitzero"`     // the period begins before this time, but older events have expired
	Started  []NodeStart `json:"started,omitempty"`      // nodes that started after the period began, and know nothing earlier

	// LastRoundTrip is a player's last round trip before the period, on a connection that lasted into it.
	LastRoundTrip *Event `json:"last_round_trip,omitempty"`
}

// NodeStart is the time at which a node started. A restart in place does not count.
type NodeStart struct {
	Node string    `json:"node"`
	Time time.Time `json:"time"`
}

// Event is an entry of the history. Its text describes everything but the time, the node and the user.
type Event struct {
	history.Event
	Detail string   `json:"detail,omitempty"`  // of lag: the part of Text that no other field has
	SeenBy []string `json:"seen_by,omitempty"` // the nodes that observed it, if it happened to another node
}
