package result

import (
	"errors"
	"slices"

	"github.com/limpet-games/limpet/rooms/internal/save/codec"
)

// The body of a checkpoint is a CBOR map of fewer than 256 fields. These are their keys.
var (
	sectionKeys = [sections]int{Runtime: -1, State: 13, Marks: 21}
	queueKeys   = [queues]int{Log: 16, Receipts: 22}
)

// The length of a map is in its first byte if it is below 24, and otherwise in the second.
const shortMap, longMap = 0xa0, 0xb8

var errNoBody = errors.New("checkpoint is not a map of fields")

// openMap returns the number of a map's fields, and the fields.
func openMap(b []byte) (n int, fields []byte, err error) {
	switch {
	case len(b) > 0 && b[0] >= shortMap && b[0] < longMap:
		return int(b[0] - shortMap), b[1:], nil
	case len(b) > 1 && b[0] == longMap:
		return int(b[1]), b[2:], nil
	}
	return 0, nil, errNoBody
}

func appendMap(b []byte, n int, fields []byte) []byte {
	if n < longMap-shortMap {
		return append(append(b, shortMap+byte(n)), fields...)
	}
	return append(append(b, longMap, byte(n)), fields...)
}

// item is an encoded CBOR value. After decoding, it aliases the input.
type item []byte

func (i *item) UnmarshalCBOR(b []byte) error {
	*i = b
	return nil
}

// image is a checkpoint's body in pieces. Each is encoded, and empty if the body lacks it.
type image struct {
	sections [sections][]byte
	queues   [queues][]byte
}

// split takes a body apart. The image owns its sections, and its queues alias body. stateBytes is the size of the
// state, which saves scanning it, or 0 if that is unknown.
func split(body []byte, stateBytes int) (m image, err error) {
	n, rest, err := openMap(body)
	if err != nil {
		return m, err
	}
	var others []byte
	count := 0
	for range n {
		var key int
		field := rest
		value, err := codec.Decoding.UnmarshalFirst(field, &key)
		if err == nil && key == sectionKeys[State] && stateBytes > 0 {
			rest = value[stateBytes:]
		} else if err == nil {
			rest, err = codec.Decoding.UnmarshalFirst(value, new(item))
		}
		if err != nil {
			return m, err
		}
		value = value[:len(value)-len(rest)]
		if s := slices.Index(sectionKeys[:], key); s >= 0 {
			m.sections[s] = slices.Clone(value)
		} else if q := slices.Index(queueKeys[:], key); q >= 0 {
			m.queues[q] = value
		} else {
			others, count = append(others, field[:len(field)-len(rest)]...), count+1
		}
	}
	m.sections[Runtime] = appendMap(nil, count, others)
	return m, nil
}

// appendBody is the reverse of split.
func (m *image) appendBody(b []byte) ([]byte, error) {
	n, others, err := openMap(m.sections[Runtime])
	if err != nil {
		return nil, err
	}
	keys := [...]int{queueKeys[Log], queueKeys[Receipts], sectionKeys[State], sectionKeys[Marks]}
	values := [...][]byte{m.queues[Log], m.queues[Receipts], m.sections[State], m.sections[Marks]}
	for _, v := range values {
		n += min(len(v), 1)
	}
	b = appendMap(b, n, others)
	for i, v := range values {
		if len(v) > 0 {
			b = append(codec.AppendUint(b, uint64(keys[i])), v...)
		}
	}
	return b, nil
}
