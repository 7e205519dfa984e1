package checkpoint

import (
	"fmt"
	"math"

	"github.com/limpet-games/limpet/rooms/internal/save/codec"
)

// RawState is a state encoded as CBOR. After decoding, it aliases the input.
type RawState []byte

// MarshalCBOR implements cbor.Marshaler.
func (s RawState) MarshalCBOR() ([]byte, error) { return s, nil }

// UnmarshalCBOR implements cbor.Unmarshaler.
func (s *RawState) UnmarshalCBOR(b []byte) error {
	*s = b
	return nil
}

// Until a state version is confirmed, Body.State is in the previous one, so that the previous build can read it.
//
// Invariant: if Upgrade would not turn that into the room's state again, the checkpoint also has the state itself. So does a
// journal's result. A build that has its version reads it instead, and any other reports what it loses.

// NewerState is a state whose version is not confirmed.
type NewerState struct {
	Version uint32       `cbor:"1,keyasint"`
	State   RawState     `cbor:"2,keyasint"`
	Marks   *codec.Marks `cbor:"3,keyasint"`
	Only    []string     `cbor:"4,keyasint,omitempty"` // names what the way to Body.State and back changes
}

// WithState returns a body with another state.
func WithState(body, state []byte, marks codec.Marks) (_ []byte, err error) {
	var fields map[int]RawState
	if err := codec.Decoding.Unmarshal(body, &fields); err != nil {
		return nil, fmt.Errorf("decode checkpoint: %w", err)
	}
	if fields[MarksKey], err = codec.Encoding.Marshal(marks); err != nil {
		return nil, err
	}
	fields[StateKey] = state
	delete(fields, newerKey)
	return codec.Encoding.Marshal(fields)
}

// PlainJSON makes a decoded CBOR value encodable as JSON. It converts map keys,
// byte slices, NaN and infinities to strings.
func PlainJSON(v any) any {
	switch v := v.(type) {
	case map[any]any:
		m := make(map[string]any, len(v))
		for k, x := range v {
			m[fmt.Sprint(k)] = PlainJSON(x)
		}
		return m
	case []any:
		for i := range v {
			v[i] = PlainJSON(v[i])
		}
		return v
	case []byte:
		return string(v)
	case float64:
		if math.IsNaN(v) || math.IsInf(v, 0) {
			return fmt.Sprint(v)
		}
	}
	return v
}
