package codec

import "iter"

// This file inspects well-formed CBOR without decoding it, which for small structs takes fifty times its size in memory.

// Strings yields the contents of all strings in b, each with whether it is text rather than bytes.
func Strings(b []byte) iter.Seq2[[]byte, bool] {
	return func(yield func([]byte, bool) bool) {
		if wellFormed.Wellformed(b) != nil {
			yield(b, false)
			return
		}
		for d := (decoder{b: b}); d.off < len(b); {
			kind := b[d.off] &^ 0x1f
			if kind != isBytes && kind != isText {
				d.head()
			} else if !yield(d.bytes(), kind == isText) {
				return
			}
		}
	}
}

// MinJSONBytes returns the least size of the JSON for Plain(b).
func MinJSONBytes(b []byte) (size int) {
	if wellFormed.Wellformed(b) != nil {
		return len(b)
	}
	for d := (decoder{b: b}); d.off < len(b); {
		switch kind, n := d.head(); kind {
		case isBytes, isText:
			d.off += int(n)
			size += int(n) + len(`""`)
		case isArray:
			size += 1 + max(int(n), 1) // brackets and commas
		case isMap:
			size += 1 + max(2*int(n), 1)
		case isTag:
		default:
			size++
		}
	}
	return size
}
