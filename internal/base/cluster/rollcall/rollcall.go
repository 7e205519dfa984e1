// Package rollcall lets a host ask all gateways which members of its rooms are still connected.
package rollcall

import (
	"encoding/binary"
	"fmt"

	"github.com/limpet-games/limpet/wire"
)

// Kind is the kind of the call on a link.
const Kind uint8 = 0x6e

// Limits of one call.
const (
	maxRooms   = 1024     // further rooms wait for the next call
	maxMembers = 32 << 10 // further members are omitted from the response
)

// Request is a host's question:
//
//	str8 address | each: str8 room | u64 epoch | u64 incarnation | u8 restored
type Request struct {
	Addr  string // at which gateways dial the host
	Rooms []Room
}

// Room is an instance of a room on the calling host.
type Room struct {
	ID          wire.RoomID
	Epoch       wire.Epoch
	Incarnation wire.Incarnation
	Restored    bool // it has started from the store, so no earlier instance redirects the gateways
}

// Member is a gateway's report on a member. A response is a list of them:
//
//	each: u16 room | u64 member | u32 generation | u8 left | u8 quit
type Member struct {
	Room       int // index in Request.Rooms
	ID         wire.MemberID
	Generation wire.Generation
	Left       bool // that connection has ended; otherwise it is open, and has yet to be attached to the instance
	Quit       bool // with Left: the player has ended the membership
}

var be = binary.BigEndian

func appendBool(b []byte, v bool) []byte {
	if v {
		return append(b, 1)
	}
	return append(b, 0)
}

// Append encodes the request onto b.
func (q Request) Append(b []byte) []byte {
	b = wire.AppendStr8(b, q.Addr)
	for _, r := range q.Rooms {
		b = be.AppendUint64(wire.AppendStr8(b, string(r.ID)), uint64(r.Epoch))
		b = appendBool(be.AppendUint64(b, uint64(r.Incarnation)), r.Restored)
	}
	return b
}

// DecodeRequest decodes the result of Request.Append.
func DecodeRequest(b []byte) (Request, error) {
	r := wire.NewReader(b)
	q := Request{Addr: r.Str8("address", 255)}
	for r.Err() == nil && r.Len() > 0 {
		q.Rooms = append(q.Rooms, Room{
			ID: wire.RoomID(r.Str8("room", 255)), Epoch: wire.Epoch(r.U64("epoch")),
			Incarnation: wire.Incarnation(r.U64("incarnation")), Restored: r.U8("restored") == 1,
		})
	}
	if len(q.Rooms) > maxRooms {
		return q, fmt.Errorf("roll call for %d rooms: the limit is %d", len(q.Rooms), maxRooms)
	}
	return q, r.Err()
}

// AppendResponse encodes a response onto b.
func AppendResponse(b []byte, members []Member) []byte {
	for _, m := range members[:min(len(members), maxMembers)] {
		b = be.AppendUint64(be.AppendUint16(b, uint16(m.Room)), uint64(m.ID))
		b = appendBool(be.AppendUint32(b, uint32(m.Generation)), m.Left)
		b = appendBool(b, m.Quit)
	}
	return b
}

// DecodeResponse decodes the response to a request for the given number of rooms.
func DecodeResponse(b []byte, rooms int) (members []Member, err error) {
	for r := wire.NewReader(b); r.Len() > 0; {
		m := Member{
			Room: int(r.U16("room")), ID: wire.MemberID(r.U64("member")),
			Generation: wire.Generation(r.U32("generation")), Left: r.U8("left") == 1, Quit: r.U8("quit") == 1,
		}
		if err := r.Err(); err != nil {
			return nil, err
		}
		if m.Room >= rooms {
			return nil, fmt.Errorf("roll call for %d rooms: response for room %d", rooms, m.Room)
		}
		members = append(members, m)
	}
	return members, nil
}
