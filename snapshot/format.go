package snapshot

import (
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/cespare/xxhash/v2"

	"github.com/limpet-games/limpet/wire"
)

// A stored checkpoint has this layout, with big-endian integers:
//
//	4B magic "LMPT" | u8 format version | u8 flags | u32 state version |
//	u64 incarnation | u64 epoch | u64 save seq | str8 kind |
//	u32 size of the state | u32 size of the body |
//	u64 xxhash64 of the preceding fields and the body | body
//
// The body is the state, or one or more zstd frames of it if flagCompressed is set.
const (
	formatVersion  = 1
	flagCompressed = 1 << 0
	fixedHeader    = 4 + 1 + 1 + 4 + 8 + 8 + 8 + 1 + 4 + 4 + 8
)

var magic = [4]byte{'L', 'M', 'P', 'T'}

// MaxState is the maximum size of a room's state, in bytes.
const MaxState = 64 << 20

// Errors that Decode returns, wrapped with details.
var (
	ErrNotCheckpoint = errors.New("not a checkpoint")
	ErrNewerFormat   = errors.New("checkpoint has a newer format")
	ErrTruncated     = errors.New("checkpoint is truncated")
	ErrDamaged       = errors.New("checkpoint is damaged")
	ErrOtherKind     = errors.New("checkpoint belongs to another kind")
	ErrStateTooBig   = errors.New("checkpoint state is too big")
)

// Header describes a checkpoint.
type Header struct {
	Kind         string // the room's kind, 1 to wire.MaxKindLen bytes
	StateVersion uint32 // the kind's state version
	Incarnation  wire.Incarnation
	Epoch        wire.Epoch
	Seq          uint64 // SaveRequest.Seq
}

// Encode encodes a room's state as a checkpoint. It does not retain state. A state of 512 bytes or more is compressed
// if that saves at least 10%. Encode is safe for concurrent use.
func Encode(h Header, state []byte) ([]byte, error) { return AppendEncoded(nil, h, state) }

// AppendEncoded is like Encode, but appends the checkpoint to b.
func AppendEncoded(b []byte, h Header, state []byte) ([]byte, error) {
	return appendEncoded(b, h, state, appendCompressed)
}

// AppendUncompressed is like AppendEncoded, but never compresses the state.
func AppendUncompressed(b []byte, h Header, state []byte) ([]byte, error) {
	return appendEncoded(b, h, state, func(b, state []byte) ([]byte, uint8) { return append(b, state...), 0 })
}

func appendEncoded(b []byte, h Header, state []byte, appendBody func(b, state []byte) ([]byte, uint8)) ([]byte, error) {
	if err := wire.CheckKind(h.Kind); err != nil {
		return nil, fmt.Errorf("encode checkpoint: %w", err)
	}
	if len(state) > MaxState {
		return nil, fmt.Errorf("encode checkpoint: %w: %d bytes, at most %d", ErrStateTooBig, len(state), MaxState)
	}
	at := len(b)
	b = append(b, magic[:]...)
	b = append(b, formatVersion, 0)
	b = binary.BigEndian.AppendUint32(b, h.StateVersion)
	b = binary.BigEndian.AppendUint64(b, uint64(h.Incarnation))
	b = binary.BigEndian.AppendUint64(b, uint64(h.Epoch))
	b = binary.BigEndian.AppendUint64(b, h.Seq)
	b = wire.AppendStr8(b, h.Kind)
	b = binary.BigEndian.AppendUint32(b, uint32(len(state)))
	sizes := len(b)
	b = append(b, make([]byte, 4+8)...) // body size and checksum, filled in below
	body := len(b)
	b, flags := appendBody(b, state)
	b[at+5] = flags
	binary.BigEndian.PutUint32(b[sizes:], uint32(len(b)-body))
	binary.BigEndian.PutUint64(b[sizes+4:], checksum(b[at:sizes+4], b[body:]))
	return b, nil
}

// Decode decodes a checkpoint of the given kind. It rejects a state larger than limit bytes, or MaxState if limit is 0,
// and never allocates more than that. The state may alias data. Decode is safe for concurrent use.
func Decode(data []byte, kind string, limit int) (Header, []byte, error) {
	e, err := open(data)
	if err != nil {
		return Header{}, nil, fmt.Errorf("decode checkpoint: %w", err)
	}
	if e.Kind != kind {
		return e.Header, nil, fmt.Errorf("decode checkpoint: %w: want %q, have %q", ErrOtherKind, kind, e.Kind)
	}
	if limit <= 0 || limit > MaxState {
		limit = MaxState
	}
	if e.size > limit {
		return e.Header, nil, fmt.Errorf("decode checkpoint: %w: %d bytes, at most %d", ErrStateTooBig, e.size, limit)
	}
	state, err := e.state()
	if err != nil {
		return e.Header, nil, fmt.Errorf("decode checkpoint: %w", err)
	}
	return e.Header, state, nil
}

// ReadHeader verifies a checkpoint of any kind and returns its header, without decompressing the state.
func ReadHeader(data []byte) (Header, error) {
	e, err := open(data)
	if err != nil {
		return Header{}, fmt.Errorf("read checkpoint header: %w", err)
	}
	return e.Header, nil
}

// SavedAs returns the epoch and the number with which a checkpoint was saved, as it is stored. It needs no key, so it cannot
// verify a sealed one.
func SavedAs(stored []byte) (epoch wire.Epoch, seq uint64, err error) {
	if KeyOf(stored) != "" {
		return wire.Epoch(binary.BigEndian.Uint64(stored[18:])), binary.BigEndian.Uint64(stored[26:]), nil
	}
	h, err := ReadHeader(stored)
	return h.Epoch, h.Seq, err
}

// StateBytes returns the uncompressed size of a checkpoint's state, or 0 if data is not a valid checkpoint.
func StateBytes(data []byte) int {
	e, _ := open(data) // Decode reports the error
	return e.size
}

type envelope struct {
	Header
	flags uint8
	size  int // of the state
	body  []byte
}

// open parses an envelope and verifies everything except the kind. It checks the version before the checksum, because
// another version may compute the checksum differently.
func open(data []byte) (envelope, error) {
	if len(data) < len(magic)+1 {
		return envelope{}, fmt.Errorf("%w: %d bytes", ErrTruncated, len(data))
	}
	if isSealed(data) {
		return envelope{}, fmt.Errorf("%w: no checkpoint keys are configured", ErrNoKey)
	}
	if [4]byte(data[:4]) != magic {
		return envelope{}, fmt.Errorf("%w: starts with %x, want %x", ErrNotCheckpoint, data[:4], magic)
	}
	if v := data[4]; v > formatVersion {
		return envelope{}, fmt.Errorf("%w: version %d, this build reads up to %d", ErrNewerFormat, v, formatVersion)
	} else if v == 0 {
		return envelope{}, fmt.Errorf("%w: version 0", ErrDamaged)
	}
	e, sum, r := fields(data)
	switch err := r.Err(); {
	case errors.Is(err, wire.ErrShort):
		return envelope{}, fmt.Errorf("%w: %w", ErrTruncated, err)
	case err != nil:
		return envelope{}, fmt.Errorf("%w: %w", ErrDamaged, err)
	}
	if r.Len() != 0 {
		return envelope{}, fmt.Errorf("%w: %d trailing bytes", ErrDamaged, r.Len())
	}
	if have := checksum(data[:len(data)-len(e.body)-8], e.body); have != sum {
		return envelope{}, fmt.Errorf("%w: checksum %016x, want %016x", ErrDamaged, have, sum)
	}
	if e.flags&^flagCompressed != 0 {
		return envelope{}, fmt.Errorf("%w: unknown flags %#x", ErrDamaged, e.flags)
	}
	return e, nil
}

func fields(data []byte) (envelope, uint64, wire.Reader) {
	r := wire.NewReader(data[5:])
	var e envelope
	e.flags = r.U8("flags")
	e.StateVersion = r.U32("state version")
	e.Incarnation = wire.Incarnation(r.U64("incarnation"))
	e.Epoch = wire.Epoch(r.U64("epoch"))
	e.Seq = r.U64("seq")
	e.Kind = r.Str8("kind", 255)
	size, n := r.U32("state size"), r.U32("body size")
	if max(size, n) > MaxState {
		r.Fail(fmt.Errorf("sizes of %d and %d bytes: want at most %d", size, n, MaxState))
		return e, 0, r
	}
	sum := r.U64("checksum")
	e.size, e.body = int(size), r.Fixed("body", int(n))
	return e, sum, r
}

func (e *envelope) state() ([]byte, error) {
	if e.flags&flagCompressed == 0 {
		if len(e.body) != e.size {
			return nil, fmt.Errorf("%w: state of %d bytes, want %d", ErrDamaged, len(e.body), e.size)
		}
		return e.body, nil
	}
	return decompress(e.body, e.size)
}

func checksum(header, body []byte) uint64 {
	d := xxhash.New()
	d.Write(header)
	d.Write(body)
	return d.Sum64()
}
