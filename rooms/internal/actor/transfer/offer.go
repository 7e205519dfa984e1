package transfer

import (
	"encoding/binary"
	"fmt"
	"time"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/membership"
	"github.com/limpet-games/limpet/rooms/internal/actor/stream"
	"github.com/limpet-games/limpet/rooms/internal/mail"
	"github.com/limpet-games/limpet/rooms/internal/save/codec"
	"github.com/limpet-games/limpet/wire"
)

// Offer is the message that asks a room to admit the members of a group. Its
// reply is a SeatResponse. It is part of the checkpoint and journal formats.
type Offer struct {
	Group   uint64            `cbor:"1,keyasint"`
	Request wire.Instance     `cbor:"2,keyasint"` // as in Group
	Hold    time.Duration     `cbor:"3,keyasint"` // the source's Grace
	Members []GroupMember     `cbor:"4,keyasint"`
	Least   membership.Number `cbor:"5,keyasint,omitempty"` // for all members; added by the target, for its journal
	Claims  [][]byte          `cbor:"6,keyasint,omitempty"` // for each member, as in peer.Attach
}

// ClaimsOf returns the claims of Members[i], or nil.
func (o *Offer) ClaimsOf(i int) []byte {
	if i >= len(o.Claims) || len(o.Claims[i]) == 0 {
		return nil
	}
	return o.Claims[i]
}

// maxOfferBytes is below rooms.MaxMessageBytes, to leave space for the fields
// Group and Least.
const maxOfferBytes = 63 << 10

// offerPrefix starts the ID with which a group creates its target.
const offerPrefix = "\xffoffer\xff\xff"

// IsGroupID reports whether id is that of a TargetRequest.
func IsGroupID(id wire.Instance) bool { return string(id[:len(offerPrefix)]) == offerPrefix }

// mustEncode encodes a value of a type that always encodes.
func mustEncode(v any) []byte {
	b, err := codec.Encoding.Marshal(v)
	if err != nil {
		panic(err)
	}
	return b
}

// Reply returns the encoding of a as the reply to an offer.
func (a SeatResponse) Reply() []byte { return mustEncode(a) }

// Encode returns the message for o.
func (o Offer) Encode() []byte { return mustEncode(o) }

// DecodeOffer decodes and validates an offer.
func DecodeOffer(data []byte) (o Offer, err error) {
	if err := codec.Decoding.Unmarshal(data, &o); err != nil {
		return o, fmt.Errorf("invalid transfer: %w", err)
	}
	seen := map[wire.MemberID]bool{0: true}
	for i, x := range o.Members {
		outOfRange := x.ID > wire.MaxMemberID || x.Stay.FirstGeneration() > stream.MaxGeneration
		tooLong := len(x.User) > wire.MaxUserLen || len(o.ClaimsOf(i)) > peer.MaxClaims
		if seen[x.ID] || outOfRange || tooLong {
			return o, fmt.Errorf("invalid transfer: member %d is out of range, or listed twice", x.ID)
		}
		seen[x.ID] = true
	}
	return o, nil
}

// NameRefused adds a member to an offer's outcome, if that is a refusal.
func NameRefused(id wire.MemberID, code mail.Code, data []byte) (mail.Code, []byte) {
	if code != mail.Refused {
		return code, data
	}
	return mail.RefusedMember, append(binary.BigEndian.AppendUint64(nil, uint64(id)), data...)
}

// offerError returns the error for the outcome of a rejected offer, and the
// member that NameRefused has added, or 0.
func offerError(code mail.Code, data []byte) (wire.MemberID, error) {
	switch {
	case code != mail.RefusedMember:
		return 0, mail.ErrorOf(code, data)
	case len(data) < 8:
		return 0, rooms.Refuse("")
	}
	return wire.MemberID(binary.BigEndian.Uint64(data)), rooms.Refuse(string(data[8:]))
}
