package transfer

import (
	"bytes"
	"errors"
	"testing"

	"github.com/fxamacker/cbor/v2"

	"github.com/limpet-games/limpet/wire"
)

func TestPastListKeepsItsFormat(t *testing.T) {
	var list pastList
	for i := range 300 {
		list = append(list, pastMember{ID: 1 << (i % 64), Gen: wire.Generation(i * i), TokensOnly: i%3 == 0})
		got, errGot := cbor.Marshal(list)
		want, errWant := cbor.Marshal([]pastMember(list))
		if err := errors.Join(errGot, errWant); err != nil || !bytes.Equal(got, want) {
			t.Fatalf("got %x, want %x: %v", got, want, err)
		}
	}
}
