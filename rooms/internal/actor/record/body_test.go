package record

import (
	"bytes"
	"testing"

	"github.com/limpet-games/limpet/rooms/internal/save/codec"
)

// TestLongBody: a checkpoint may have more entries than a short map counts.
func TestLongBody(t *testing.T) {
	for n := range 40 {
		var b bytes.Buffer
		b.WriteByte(0)
		entries := map[int]int{}
		for i := range n {
			entries[i] = i
		}
		if err := codec.Encoding.MarshalToBuffer(entries, &b); err != nil {
			t.Fatal(err)
		}
		b.Write([]byte{0x18, 100, 1, 0x18, 101, 2})
		countMore(&b, 2)
		var got map[int]int
		if err := codec.Decoding.Unmarshal(b.Bytes(), &got); err != nil || len(got) != n+2 || got[101] != 2 {
			t.Errorf("%d entries and 2 more: %v, %v", n, got, err)
		}
	}
}
