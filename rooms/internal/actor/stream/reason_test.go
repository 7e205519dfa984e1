package stream

import (
	"testing"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/wire"
)

func TestReasonFollowsTheReleasedFrame(t *testing.T) {
	w := peer.Who{Member: 7}
	want := string(peer.AppendLeft(nil, w, wire.CodeReplaced, peer.ReplacedByItself)) + "\x0bsame_client"
	if got := AppendLeft(nil, w, ErrReplacedByItself); string(got) != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
