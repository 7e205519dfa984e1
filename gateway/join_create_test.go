package gateway

import (
	"testing"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/wire"
)

var createJoin = wire.Join{Ref: 1, Mode: wire.ModeCreate, Kind: "chat"}

func TestRepeatedCreationIsTheSameMember(t *testing.T) {
	protocolTest(t, func(t testing.TB) {
		n, h := start(t), startHost(t, "h#1")
		n.dir.put(h.at(room, 10))
		create := func(id byte) peer.Attach {
			p := n.connectCurrent()
			for _, part := range []string{"[1,", "2]"} {
				p.send(wire.Settings{Ref: 1, ID: wire.Instance{id}, Name: "r1", Part: []byte(part)})
			}
			p.send(createJoin)
			a := h.nextAttach()
			a.refuse(wire.Refuse(wire.CodeRoomExists, "room exists"))
			p.nextError(wire.CodeRoomExists)
			return a.Attach
		}
		first, again, other := create(1), create(1), create(2)
		if !first.Creates || again.Member != first.Member || other.Member == first.Member {
			t.Errorf("attached %+v, then %d, and for another creation %d", first, again.Member, other.Member)
		}
		if made := n.dir.requests()[0].Make; string(made.Settings) != "[1,2]" || made.Creator.Member != first.Member || !made.Creator.Named {
			t.Errorf("the room is created with %+v", made)
		}
	})
}

func TestInvalidCreationsAreRefused(t *testing.T) {
	protocolTest(t, func(t testing.TB) {
		p := start(t).connectCurrent()
		for _, settings := range []wire.Settings{{Ref: 2}, {Ref: 1, Name: "a b"}} {
			p.send(settings)
			p.send(createJoin)
			p.nextError(wire.CodeBadRequest)
		}
		for range 5 {
			p.send(wire.Settings{Ref: 1, Part: make([]byte, 16_000)})
		}
		p.send(createJoin)
		p.nextError(wire.CodeTooBig)
	})
}

func TestDefaultRateAllowsAnInputPerPointerEvent(t *testing.T) {
	protocolTest(t, func(t testing.TB) {
		p := start(t).dial()
		p.send(hello())
		if f, err := wire.DecodeWelcome(p.next(wire.TypeWelcome)); err != nil || f.FrameRate < 2*240 {
			t.Errorf("%d frames per second leave a 240 Hz display no margin to catch up: %v", f.FrameRate, err)
		}
	})
}
