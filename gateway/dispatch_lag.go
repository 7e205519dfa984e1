package gateway

import (
	"github.com/limpet-games/limpet/gateway/internal/routing"
	"github.com/limpet-games/limpet/gateway/internal/socket"
	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/wire"
)

// Rooms measure round trips and limit view times and ages themselves. The gateway only forwards.

func (c *conn) handleTimed(msg []byte) error {
	t, err := wire.DecodeTimed(msg)
	if err != nil {
		return badFrame(err)
	}
	var buf [routing.MaxHead]byte
	switch wire.TypeOf(t.Input) {
	case wire.TypeInput:
		f, err := wire.DecodeInput(t.Input)
		head := peer.AppendInput(buf[:0], peer.Who{}, f.N, nil)
		return c.forward(f.Handle, f.N, err, peer.KindTimedInput, peer.AppendView(head, t.View), f.Payload)
	case wire.TypeRequest:
		f, err := wire.DecodeRequest(t.Input)
		head := peer.AppendRequest(buf[:0], peer.Who{}, f.N, f.Answered, nil)
		return c.forward(f.Handle, f.N, err, peer.KindTimedRequest, peer.AppendView(head, t.View), f.Payload)
	}
	return socket.CloseWith(wire.CloseBadFrame, "timed frame: want an input or a request in it")
}

func (c *conn) handleEcho(msg []byte) error {
	f, err := wire.DecodeEcho(msg)
	if err != nil {
		return badFrame(err)
	}
	var head [routing.MaxHead]byte
	_ = c.Forward(f.Handle, peer.KindEcho, peer.AppendEcho(head[:0], peer.Who{}, f.Nonce), nil) // the room probes again
	return nil
}

func (c *conn) handleAges(msg []byte) error {
	f, err := wire.DecodeAges(msg)
	if err != nil {
		return badFrame(err)
	}
	var head [routing.MaxHead]byte
	_ = c.Forward(f.Handle, peer.KindAges, peer.AppendAges(head[:0], peer.Who{}, nil), f.List) // the inputs that follow get any error
	return nil
}
