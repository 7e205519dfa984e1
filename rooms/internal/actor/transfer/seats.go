package transfer

import (
	"time"

	"github.com/limpet-games/limpet/rooms/internal/actor/membership"
	"github.com/limpet-games/limpet/rooms/internal/kind/compat"
	"github.com/limpet-games/limpet/wire"
)

// SeatRequest asks another room to reserve seats for members.
type SeatRequest struct {
	// ID is the same for all requests that one event causes for one target. A
	// stored request may lack it.
	ID       wire.Instance
	Room     wire.RoomID
	Labels   map[string]string // Labels and Settings apply if the target is created
	Settings []byte
	// Incarnation is 0 until the target has responded. After that, only this
	// incarnation may respond, and the request reserves no new seats.
	Incarnation wire.Incarnation
	Epoch       wire.Epoch    // of the latest response; earlier instances are stale
	Hold        time.Duration // minimum time to hold the seats
	Renew       bool          // the redirect is not open yet, so Hold restarts
	Joined      bool          // the members have joined with an offer, so the request only asks who has followed
	Members     []Member
	Author      compat.ID // of Settings and the members' data
	ForOwner    bool      // Room has the name of a member's own room, which matters if its kind is per user

	redirect *Redirect
}

// SeatResponse is the target's response to a seat request.
type SeatResponse struct {
	Incarnation wire.Incarnation  `cbor:"1,keyasint"`
	Epoch       wire.Epoch        `cbor:"2,keyasint"`
	Come        []wire.MemberID   `cbor:"3,keyasint,omitempty"` // members that have arrived, or whose seats have expired
	Refused     []Refusal         `cbor:"4,keyasint,omitempty"`
	Stay        membership.Number `cbor:"5,keyasint,omitempty"` // lowest number for the other members' stays
}

// Refusal identifies a member that the target rejects.
type Refusal struct {
	_    struct{} `cbor:",toarray"`
	ID   wire.MemberID
	Text string
}

// seatRequestPrefix starts the ID of a seat request, to distinguish it from a
// backend's request to create a room.
const seatRequestPrefix = "\xfforder\xff\xff"

// IsRequestID reports whether id is that of a SeatRequest or a TargetRequest.
func IsRequestID(id wire.Instance) bool {
	return string(id[:len(seatRequestPrefix)]) == seatRequestPrefix || IsGroupID(id)
}
