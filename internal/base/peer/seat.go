package peer

import (
	"bytes"
	"encoding/json/jsontext"
	"hash/crc32"

	"github.com/limpet-games/limpet/wire"
)

// Digest tells a join's data or settings from others of the same player. Rooms store it. Zero stands for none.
type Digest uint32

// DigestOf returns the digest of b, which is never zero. If b is a JSON object, the order of its keys does not count.
func DigestOf(b []byte) Digest {
	if bytes.HasPrefix(b, []byte("{")) && bytes.IndexByte(b, ',') >= 0 {
		if sorted, err := jsontext.AppendFormat(nil, b, jsontext.ReorderRawObjects(true)); err == nil {
			b = sorted
		}
	}
	return Digest(max(1, crc32.ChecksumIEEE(b)))
}

// SeatFlags tell a room how an attach with WhyJoin relates to a seat that its player may have already.
type SeatFlags uint8

// The flags of a join.
const (
	// SeatRepeated is set if the client has sent this join before, perhaps on another connection.
	SeatRepeated SeatFlags = 1 << iota
	// SeatReclaim asks for a seat that the room holds for the user. If there is one, the room refuses the attach, and
	// names that seat's member: see AppendHeldSeat.
	SeatReclaim
	// SeatExisting forbids the room to give the player a new seat.
	SeatExisting
	// SeatTake, with SeatExisting, takes the member that the room has named in response to SeatReclaim.
	SeatTake
	// SeatFounder is set for a join with wire.ModeCreate. A room accepts it for only one member.
	SeatFounder
)

// Has reports whether any of the given flags is set.
func (f SeatFlags) Has(flags SeatFlags) bool { return f&flags != 0 }

// AppendHeldSeat adds the member of a held seat to a body of KindRefused that ends with its reason.
func AppendHeldSeat(refused []byte, m wire.MemberID) []byte {
	return be.AppendUint64(refused, uint64(m))
}

// DecodeHeldSeat returns the member that AppendHeldSeat has added.
func DecodeHeldSeat(refused []byte) (wire.MemberID, error) {
	r := wire.NewReader(refused)
	readWho(&r)
	r.U16("code")
	r.U32("retry")
	r.Str16("text", wire.MaxReasonLen)
	r.Str8("reason", 255)
	m := wire.MemberID(r.U64("held seat"))
	return m, named(&r, "refused")
}
