package gateway

import (
	"testing"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/wire"
)

var spectate = wire.Join{Ref: 1, Mode: wire.ModeSpectate, Kind: "chat", Name: "r1"}

// connectCurrent connects a client of the current minor version.
func (n *node) connectCurrent() *player {
	n.t.Helper()
	p := n.dial()
	p.send(wire.Hello{Minor: wire.Minor, Instance: wire.Instance{2}})
	p.next(wire.TypeWelcome)
	return p
}

func TestSpectatorsGetOnlyTheirOwnOutput(t *testing.T) {
	protocolTest(t, func(t testing.TB) {
		n, h := start(t), startHost(t, "h#1")
		n.dir.put(h.at(room, 10))
		member, fan := n.connect(), n.connectCurrent()
		fan.send(spectate)
		a := h.nextAttach()
		a.accept(1, 10, wire.HowJoined, 0)
		j := fan.nextJoined()
		member.join(h, 10)
		if asked := n.dir.requests(); !peer.IsSpectator(a.Member) || j.Member > wire.MaxMemberID || asked[0].Mode != wire.ModeJoin {
			t.Errorf("attached as %d, joined as %d, after the lookups %+v", a.Member, j.Member, asked)
		}
		for i, to := range []peer.Audience{peer.ToAll, peer.ToAllBut, peer.ToSpectators} {
			a.output(10, to, nil, wire.Message{Type: wire.TypeMessage, Seq: wire.Seq(i + 1)})
		}
		member.nextMessage(1)
		member.nextMessage(2)
		fan.nextMessage(3)
		member.nothingMore()
		fan.send(input{Handle: j.Handle, N: 1})
		fan.nextError(wire.CodeUnauthorized)

		n.connectCurrent().send(wire.Resume{Ref: 1, Token: j.Token})
		if resumed := h.nextAttach(); resumed.Member != a.Member {
			t.Errorf("resumed as %d, want %d", resumed.Member, a.Member)
		}
		must(t, a.link.Send(peer.KindGone, peer.Gone{Handle: a.Handle, Epoch: 10, Code: wire.CodeRoomClosed, Text: "ann wins"}.Append(nil), nil))
		if f, err := wire.DecodeLeft(fan.next(wire.TypeLeft)); err != nil || f.Text != "" {
			t.Errorf("the spectator left with %+v, %v", f, err)
		}
	})
}
