// Package result records what a journaled room's events have led to, so that no
// build has to handle them again. A large room without a journal records its
// changes in the same way, in place of most checkpoints.
//
// A result is the difference between two checkpoints of a room that were never
// written: the one at the end of a journal write, and the one at the previous
// result. So it has all that a checkpoint has, and a [Chain] rebuilds the room's
// last checkpoint without the game's code.
//
// Invariant: every checkpoint of a recording room equals the room's last result.
// The results that follow it therefore apply whether the store has that checkpoint
// or an earlier one.
//
// A result is encoded as follows. Numbers are uvarints, and "bytes" begin with
// their length.
//
//	u8 flags | u32 checksum of the sections | state version |
//	each section: bytes delta, empty if it is unchanged |
//	each queue: length | bytes CBOR array of its new items, empty if there are none
//
// # Cost and exceptions
//
// To find a result, the room keeps a copy of its encoded state, and encodes the state again for each write, except for
// unchanged rows. If that is slow, several events share a write, so that results take at most about a quarter of the room's
// time. This prints the cost:
//
//	go test -run=^$ -bench=Result ./rooms/internal/actor
//
// Pending functions of Room.Durable cannot be stored, so a recovery replays the events that made them. If that leads to
// another result, the room takes the recorded one and drops the functions. It also loses them if an operator archives or
// closes it before it has recovered.
package result

import (
	"encoding/binary"
	"errors"
)

// Flags says what a room had that its checkpoint cannot express. The values are
// part of the journal format.
type Flags uint8

const (
	// Whole marks a result that does not depend on earlier ones, or on a checkpoint.
	Whole Flags = 1 << iota
	// Callbacks means that functions of Room.Durable were pending.
	Callbacks
	// Closing means that the room had closed, and its Stop had not been called.
	Closing
	// Delta marks the result of a room without a journal, which stands for a checkpoint.
	Delta
)

// FlagsOf returns the flags of a result, which must not be empty.
func FlagsOf(result []byte) Flags { return Flags(result[0]) }

// Section is a part of a checkpoint whose changes are found by comparison.
type Section int

// The sections. Runtime is a CBOR map of all fields that are in no other section or queue.
const (
	Runtime Section = iota
	State
	Marks
	sections
)

// Queue is a list in a checkpoint that only gains items at its end and loses them at
// its start, so that it need not be copied or compared.
type Queue int

// The queues.
const (
	Log Queue = iota
	Receipts
	queues
)

// hashes holds a hash of each section.
type hashes [sections]uint32

func (h hashes) checksum() (sum uint32) {
	for _, x := range h {
		sum = sum*31 + x
	}
	return sum
}

var errMalformed = errors.New("result is malformed, or follows another checkpoint")

func appendBytes(b, p []byte) []byte { return append(binary.AppendUvarint(b, uint64(len(p))), p...) }

// reader decodes a result. After an error it is empty, and returns zero values.
type reader struct {
	b   []byte
	err error
}

func (r *reader) fail() { r.b, r.err = nil, errMalformed }

// number reads a number that must not exceed limit.
func (r *reader) number(limit uint64) uint64 {
	v, n := binary.Uvarint(r.b)
	if n <= 0 || v > limit {
		r.fail()
		return 0
	}
	r.b = r.b[n:]
	return v
}

func (r *reader) bytes() []byte {
	n := r.number(maxSection)
	if n > uint64(len(r.b)) {
		r.fail()
		return nil
	}
	p := r.b[:n]
	r.b = r.b[n:]
	return p
}
