// Package compat decides whether one build of a game reads all of what another has
// written for a room. It performs no I/O.
//
// Everything that rooms exchange has an author: the build that wrote it. A part of it
// is lost if the author's own route for it would read that part, and the reader's does
// not. So a build loses nothing of its own, and a field that both ignore is not lost.
//
// The author's route is unknown for a lookup's reply, for a kind that the author does not serve, and for data from 0.10.0.
// The receiver then compares the data with the type that its own build would send. If it has none, it ignores unknown
// fields.
//
// A lookup changes nothing, so its caller can do without a field of the reply, unless that looks renamed or has another type.
package compat

import (
	"reflect"

	"github.com/limpet-games/limpet/wire"
)

// ID identifies a build by its name and its routes. It is part of the checkpoint and journal formats.
type ID = uint64

// Unknown is the author of what a release before 0.11.0 has written or stored.
const Unknown ID = 0

// Outsider is the author of what clients, backends and HTTP routes send. They may have been written for any build, so package
// declared judges their data.
const Outsider ID = 1<<64 - 1

// Role is the way in which a payload reaches a handler. Roles are stored.
type Role string

// The roles.
const (
	Message     Role = "message"  // also a lookup
	Sent        Role = "sent"     // a room's own message, which OnReply gets back
	Reply       Role = "reply"    // to a message
	LookupReply Role = "lookup"   // as a route, the result of OnMessage
	Join        Role = "join"     // the data of a member
	Settings    Role = "settings" // of a room that a transfer or the backend creates

	// Only an Outsider sends these.
	Input   Role = "input"
	Request Role = "request"
	Command Role = "command"
	Create  Role = "create" // the settings of a room that a player creates
)

// Payload is data for a room.
type Payload struct {
	Role   Role
	Room   wire.RoomID // that is to read it
	Peer   wire.RoomID // the other room of the exchange
	Type   string      // the name of the message's type, also for its reply
	Data   []byte
	Author ID

	Fresh bool         // it has just come from a host that runs the author
	Into  reflect.Type // of a LookupReply: what the caller decodes it into
}

// Name returns the name of p as in rooms.Kind.Obsolete.
func (p *Payload) Name() string {
	role := p.Role
	switch role {
	case Sent:
		role = Message
	case LookupReply:
		role = Reply
	}
	if p.Type == "" {
		return string(role)
	}
	return string(role) + " " + p.Type
}

// Action is what a room does with a payload.
type Action uint8

// The actions.
const (
	Read   Action = iota // nothing is lost
	Hold                 // ask again soon; a rollout may change the build meanwhile
	Reject               // the room will not get to a build that reads it
)

// Verdict is an action with its reason, which is empty for Read.
type Verdict struct {
	Action Action
	Why    string
}

// Checker decides about the payloads of other builds and of outsiders.
type Checker interface {
	// ID identifies the build that reads.
	ID() ID
	// Check must not block, and must not retain p.Data.
	Check(p Payload) Verdict
}

// CheckAll returns the verdict on payloads that must be read together: the first that is not Read.
func CheckAll(all []Payload, check func(Payload) Verdict) Verdict {
	for _, p := range all {
		if v := check(p); v.Action != Read {
			return v
		}
	}
	return Verdict{}
}
