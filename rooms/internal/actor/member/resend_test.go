package member

import (
	"testing"

	"github.com/limpet-games/limpet/internal/base/peer"
)

func TestLatestMessagesKeptForAMoveAreBounded(t *testing.T) {
	var u unseen
	for i := range 3 * maxUnseen {
		u.add(uint32(i), peer.ToAll, nil, make([]byte, 1))
	}
	if len(u.list) != maxUnseen {
		t.Errorf("%d are kept", len(u.list))
	}
	for i := range 10 {
		u.add(uint32(i), peer.ToAll, nil, make([]byte, maxUnseenBytes/4))
	}
	if u.bytes > maxUnseenBytes {
		t.Errorf("%d bytes are kept", u.bytes)
	}
}
