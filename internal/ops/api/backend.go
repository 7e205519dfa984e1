package api

import "github.com/limpet-games/limpet/wire"

// CommandOrder delivers a backend's command to a room's code.
type CommandOrder struct {
	Room  string `json:"room"` // KIND/NAME
	ID    []byte `json:"id"`
	Keyed bool   `json:"keyed,omitempty"` // ID derives from an idempotency key, so the command may be repeated
	Data  []byte `json:"data"`
}

// Recalled is the stored response for an idempotency key.
type Recalled struct {
	Found bool      `json:"found"`
	Data  []byte    `json:"data,omitempty"`
	Code  wire.Code `json:"code,omitempty"` // set if the response was an error
	Text  string    `json:"text,omitempty"`
}

// MadeByOrder asks whether a given request created a room.
type MadeByOrder struct {
	Room    string `json:"room"`
	Request []byte `json:"request"`
	// Compare makes it an error if the request created the room with different settings.
	Compare  bool   `json:"compare,omitempty"`
	Settings []byte `json:"settings,omitempty"`
}

// Incarnation identifies one of the successive rooms with the same name. It is zero if the name was never used.
type Incarnation struct {
	Incarnation wire.Incarnation `json:"incarnation"`
	Ended       bool             `json:"ended"`
}

// ListOrder asks a host for its part of a page of rooms.
type ListOrder struct {
	Kind   string            `json:"kind,omitempty"`
	Labels map[string]string `json:"labels,omitempty"`
	After  string            `json:"after,omitempty"`
	Most   int               `json:"most"`
}

// Wants reports whether a room may be on the page.
func (o *ListOrder) Wants(room wire.RoomID, labels map[string]string) bool {
	if o.Kind != "" && room.Kind() != o.Kind || string(room) <= o.After {
		return false
	}
	for k, v := range o.Labels {
		if labels[k] != v {
			return false
		}
	}
	return true
}

// RoomList is one host's part of a page of rooms.
type RoomList struct {
	Rooms []RoomInfo `json:"rooms"`
	More  bool       `json:"more,omitempty"`
	Has   uint64     `json:"has"` // total rooms on the host
}
