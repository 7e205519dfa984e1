package actor

import (
	"strings"
	"testing"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/wire"
)

func TestNoLatestMessagePrecedesTheSyncAfterARewind(t *testing.T) {
	st := openTurn(t, true).failsOver()
	st.API().All().Latest(7, []byte("early"))
	st.attach(st.a, 1, st.members.Get(1).Gen, peer.WhyReattach, wire.Position{Epoch: 5, Seq: 3})
	st.members.Out.ResendMissed()
	if got := st.a.took(); !strings.HasPrefix(got, "rewound") || strings.Contains(got, "early") {
		t.Errorf("got %q, want a rewind without the earlier message", got)
	}
}
