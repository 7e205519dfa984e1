package actor

import (
	"testing"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/wire"
)

func TestClientBytesCountsEachRecipient(t *testing.T) {
	st := open(t, &script{}, nil)
	st.joins(st.a, 1, 2, 3)
	st.joins(st.b, 4)
	for _, c := range []struct {
		to     peer.Audience
		listed []wire.MemberID
		want   int
	}{
		{peer.ToAll, nil, 300},
		{peer.ToAllBut, []wire.MemberID{1, 9}, 200},
		{peer.ToOnly, []wire.MemberID{2}, 100},
		{peer.ToSpectators, nil, 0},
	} {
		body := append(peer.AppendOutputHead(nil, 1, 1, c.to, c.listed), make([]byte, 100)...)
		if got := st.Roster().Out.ClientBytes(st.a, peer.KindOutput, body); got != c.want {
			t.Errorf("audience %v with %v: %d bytes, want %d", c.to, c.listed, got, c.want)
		}
	}
}
