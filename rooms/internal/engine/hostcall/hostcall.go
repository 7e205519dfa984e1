// Package hostcall encodes what hosts tell each other, in calls over their links and in notes in the store. It is CBOR, with
// limits on what is decoded.
package hostcall

import (
	"fmt"

	"github.com/fxamacker/cbor/v2"

	"github.com/limpet-games/limpet/wire"
)

// MaxData is the most bytes that a call can carry in one field, besides a few small ones.
const MaxData = 1 << 20

const maxBody = MaxData + 4096

var (
	encoding = must(cbor.EncOptions{}.EncMode())
	decoding = must(cbor.DecOptions{
		DupMapKey: cbor.DupMapKeyEnforcedAPF, IndefLength: cbor.IndefLengthForbidden,
		TagsMd: cbor.TagsForbidden, MaxNestedLevels: 4, MaxArrayElements: 1024, MaxMapPairs: 16, UTF8: cbor.UTF8DecodeInvalid,
	}.DecMode())
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// Encode encodes v. It panics if CBOR cannot represent its type.
func Encode(v any) []byte { return must(encoding.Marshal(v)) }

// Unmarshal decodes data into v.
func Unmarshal(data []byte, v any) error { return decoding.Unmarshal(data, v) }

// Decode decodes the body of a call or of its reply. Its errors are responses for the caller.
func Decode(body []byte, v any) error {
	if len(body) > maxBody {
		return wire.Refuse(wire.CodeTooBig, fmt.Sprintf("call of %d bytes: want at most %d", len(body), maxBody))
	}
	if err := Unmarshal(body, v); err != nil {
		return wire.Refuse(wire.CodeBadRequest, fmt.Sprintf("%T: %v", v, err))
	}
	return nil
}
