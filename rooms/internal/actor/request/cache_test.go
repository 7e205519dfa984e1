package request

import (
	"testing"

	"github.com/limpet-games/limpet/rooms/internal/actor/checkpoint"
	"github.com/limpet-games/limpet/wire"
)

func TestAnswersThatAreKeptAreBounded(t *testing.T) {
	var a responseCache
	for i := range wire.Input(3 * maxResponses) {
		a.add(checkpoint.Response{N: i, Data: make([]byte, 10)})
	}
	if len(a.kept) != maxResponses || a.kept[0].N != 2*maxResponses || a.bytes != 10*maxResponses {
		t.Errorf("%d answers with %d bytes, from %d", len(a.kept), a.bytes, a.kept[0].N)
	}
	a.add(checkpoint.Response{N: 1, Data: make([]byte, maxResponseBytes+1)})
	if len(a.kept) != 1 || a.bytes != maxResponseBytes+1 {
		t.Errorf("%d answers with %d bytes beside a long one", len(a.kept), a.bytes)
	}
}
