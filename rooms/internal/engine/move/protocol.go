// Package move has the protocol by which a room migrates to another host, and the source's side of it.
//
// A migration has these steps. Either host may crash after any of them.
//
//  1. The source pauses the room, encodes it and sends it (CallArrive). The target prepares an instance without
//     running it, and returns its lease.
//  2. The source hands off the claim in the store, together with the checkpoint, to the target's lease under a nonce
//     that both hosts know.
//  3. The source sends CallBegin, and the target's instance starts.
//  4. The source's instance ends, and redirects its gateways to the target.
//
// Before the hand-off the source owns the room. If anything fails, the room continues there, and a target that
// receives nothing more discards its instance. After the hand-off the target owns it. If CallBegin is lost, the target
// finds its nonce in the store and starts anyway. So the store alone decides between the two.
package move

import (
	"errors"
	"fmt"

	"github.com/limpet-games/limpet/rooms/internal/engine/builds"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

// The calls of a source to its target.
const (
	CallArrive uint8 = 0x30 // ArriveCall -> ArriveReply after the last part
	CallBegin  uint8 = 0x31 // BeginCall -> nothing: the instance runs
	CallForget uint8 = 0x32 // ForgetCall -> nothing: the instance will never run
	CallSpace  uint8 = 0x33 // nothing -> SpaceReply
)

// MaxRoomBytes is the most that a migrating room may have: state and resume log.
const MaxRoomBytes = 64 << 20

// ArriveCall carries one part of a migrating room. All fields but Off and Data are the same in all parts.
type ArriveCall struct {
	Nonce uint64      `cbor:"1,keyasint"` // of the future claim
	Room  wire.RoomID `cbor:"2,keyasint"`
	Claim [2]uint64   `cbor:"3,keyasint"` // the current one: incarnation and epoch
	Saves uint64      `cbor:"4,keyasint"` // of the room so far
	Size  int         `cbor:"5,keyasint"` // of all parts
	Body  int         `cbor:"6,keyasint"` // bytes of the checkpoint's body; the migration state follows
	Off   int         `cbor:"7,keyasint"`
	Data  []byte      `cbor:"8,keyasint"`
	// Journal is the number of the last entry that the room has recorded.
	Journal uint64 `cbor:"9,keyasint,omitempty"`
	// State is the room's state version.
	State uint32 `cbor:"10,keyasint"`
	// Terms is set if the room must lose nothing.
	Terms *builds.Terms `cbor:"11,keyasint,omitempty"`
}

// Check returns an error if the call is malformed.
func (c *ArriveCall) Check() error {
	if _, err := wire.ParseRoom(string(c.Room)); err != nil {
		return err
	}
	switch {
	case c.Nonce == 0 || c.Claim[0] == 0 || c.Claim[1] == 0:
		return errors.New("nonce, incarnation and epoch must not be 0")
	case c.Size <= 0 || c.Size > MaxRoomBytes || c.Body < 0 || c.Body > c.Size:
		return fmt.Errorf("room of %d bytes with a body of %d: want at most %d", c.Size, c.Body, MaxRoomBytes)
	case c.Journal > snapshot.MaxFloor:
		return fmt.Errorf("journal entry %d is out of range", c.Journal)
	case c.Off < 0 || len(c.Data) == 0 || c.Off > c.Size-len(c.Data):
		return fmt.Errorf("%d bytes at %d of %d", len(c.Data), c.Off, c.Size)
	}
	return nil
}

// Current returns the claim under which the room runs at its source.
func (c *ArriveCall) Current() snapshot.Claim {
	return snapshot.Claim{Room: c.Room, Incarnation: wire.Incarnation(c.Claim[0]), Epoch: wire.Epoch(c.Claim[1])}
}

// ArriveReply is empty until the last part has arrived.
type ArriveReply struct {
	Holder snapshot.Holder `cbor:"1,keyasint,omitempty"` // the lease to hand the claim to
}

// BeginCall starts the prepared instance at an epoch.
type BeginCall struct {
	Nonce uint64     `cbor:"1,keyasint"`
	Epoch wire.Epoch `cbor:"2,keyasint"`
}

// ForgetCall discards the prepared instance.
type ForgetCall struct {
	Nonce uint64 `cbor:"1,keyasint"`
}

// SpaceReply reports how many more rooms a host accepts.
type SpaceReply struct {
	Free     int      `cbor:"1,keyasint"`
	Kinds    []string `cbor:"2,keyasint"`
	Draining bool     `cbor:"3,keyasint"`
}

// NotStarted reports whether the target itself responded that its instance has not run and never will.
func NotStarted(err error) bool {
	var e *wire.Error
	return errors.As(err, &e) && e.Code == CodeNotStarted
}

// CodeNotStarted is the target's own rejection. Other codes, such as link errors, prove nothing about the instance.
const CodeNotStarted = wire.CodeRefused
