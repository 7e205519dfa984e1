package snapshot

import (
	"bytes"
	"testing"
)

// Releases up to 0.12.0 have compressed a large state in several frames.
func TestDecodeReadsSeveralFrames(t *testing.T) {
	state := bytes.Repeat([]byte("a row of the state"), 1000)
	data, err := appendEncoded(nil, Header{Kind: "k"}, state, func(b, state []byte) ([]byte, uint8) {
		for _, part := range [][]byte{state[:7000], state[7000:]} {
			var err error
			if b, err = compress(b, part); err != nil {
				t.Fatal(err)
			}
		}
		return b, flagCompressed
	})
	if err != nil {
		t.Fatal(err)
	}
	if _, got, err := Decode(data, "k", 0); err != nil || !bytes.Equal(got, state) {
		t.Errorf("decoded %d of %d bytes: %v", len(got), len(state), err)
	}
}
