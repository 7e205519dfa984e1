package checkpoint

import (
	"fmt"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/rooms/internal/save/commit"
	"github.com/limpet-games/limpet/wire"
)

// Member is a membership.
type Member struct {
	_        struct{} `cbor:",toarray"`
	ID       wire.MemberID
	User     string
	Gen      wire.Generation
	Proved   wire.Generation
	Instance []byte
	Applied  wire.Input
	Count    uint64
	Joined   wire.Seq
}

// Live is the runtime state from which a journal continues.
type Live struct {
	_         struct{} `cbor:",toarray"`
	Ticks     uint64
	Reserved  uint64
	Due       int64
	Left      int64
	Connected []wire.MemberID
	Away      []Away   // in order of disconnection
	Claims    [][]byte // of the connected members
}

// Away is a disconnected member.
type Away struct {
	_     struct{} `cbor:",toarray"`
	ID    wire.MemberID
	Since int64
}

// Claims has the claims in a member's token.
type Claims struct {
	_      struct{} `cbor:",toarray"`
	ID     wire.MemberID
	Claims []byte
}

// Seat is a member's seat in a checkpoint.
type Seat struct {
	_    struct{} `cbor:",toarray"`
	ID   wire.MemberID
	Seat string
}

// Kicked records a kicked member, which may not resume.
type Kicked struct {
	_     struct{} `cbor:",toarray"`
	ID    wire.MemberID
	Text  string
	Saved commit.Promise `cbor:"-"`
}

// Departed records an ended membership, so that its token cannot resume it.
type Departed struct {
	_    struct{} `cbor:",toarray"`
	ID   wire.MemberID
	Code wire.Code

	Saved commit.Promise `cbor:"-"`
}

// PastUser is a hash of the name of a user's rooms.
type PastUser uint32

// Logged is a message in the resume log.
type Logged struct {
	_       struct{} `cbor:",toarray"`
	Aud     peer.Audience
	Listed  []wire.MemberID
	Payload []byte
}

// SyncHistory is what a room knows about the output of its handler's Sync. It is
// saved and migrated with the resume log, so its values must not change.
type SyncHistory uint8

// The values of SyncHistory.
const (
	SyncsUnknown SyncHistory = iota
	SyncsLogged              // all of it was reliable, so the resume log can repeat it
	SyncsLossy
)

// ReadInstance copies a stored client instance into i.
func ReadInstance(i *wire.Instance, b []byte) error {
	if len(b) != len(i) {
		return fmt.Errorf("client instance of %d bytes, want %d", len(b), len(i))
	}
	copy(i[:], b)
	return nil
}
