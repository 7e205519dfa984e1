package roomtest

import (
	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/wire"
)

// gateway is a fake gateway that delivers the room's frames to players.
type gateway struct {
	rt     *Room
	handle wire.Handle
}

// Handle returns the gateway's handle for the room.
func (g *gateway) Handle() wire.Handle { return g.handle }

// Send handles a frame from the room.
func (g *gateway) Send(kind peer.Kind, head, tail []byte) {
	body := append(append([]byte(nil), head...), tail...)
	if err := g.take(kind, body); err != nil {
		g.rt.t.Fatalf("frame %#x from the room: %v", kind, err)
	}
}

func (g *gateway) take(kind peer.Kind, body []byte) error {
	switch kind {
	case peer.KindAttached:
		who, a, err := peer.DecodeAttached(body)
		if p := g.asking(who.Member); p != nil {
			p.attached(who.Generation, a)
		}
		return err
	case peer.KindRefused:
		who, e, err := peer.DecodeRefused(body)
		if p := g.asking(who.Member); p != nil && !p.redirected(kind, body) {
			p.refused(e)
		}
		return err
	case peer.KindLeft:
		who, code, text, err := peer.DecodeLeft(body)
		if p := g.player(who.Member); p != nil && p.gen == who.Generation && !p.redirected(kind, body) {
			p.end(code, text)
		}
		return err
	case peer.KindTell:
		who, frame, err := peer.DecodeTell(body)
		if p := g.player(who.Member); p != nil && p.gen == who.Generation {
			p.gotFrame(frame)
		}
		return err
	case peer.KindOutput:
		return g.output(body)
	case peer.KindAcks:
		return peer.DecodeAcks(body, func(_ wire.Handle, _ wire.Epoch, a peer.MemberAck) {
			if p := g.player(a.Member); p != nil {
				p.acked(a)
			}
		})
	case peer.KindGone:
		f, err := peer.DecodeGone(body)
		for _, p := range g.rt.players {
			if p.conn == g {
				p.end(f.Code, f.Text)
			}
		}
		return err
	}
	return nil
}

func (g *gateway) output(body []byte) error {
	o, err := peer.DecodeOutput(body)
	if err != nil {
		return err
	}
	listed := map[wire.MemberID]bool{}
	for i := range o.Listed() {
		listed[o.Member(i)] = true
	}
	for _, p := range g.rt.players {
		if p.conn == g && !p.asking && p.receives(o.Audience, listed[p.id]) {
			p.gotFrame(o.Frame)
		}
	}
	return nil
}

// player returns the connected player with the given ID, or nil.
func (g *gateway) player(id wire.MemberID) *Player {
	for _, p := range g.rt.players {
		if p.id == id && p.conn == g && !p.asking {
			return p
		}
	}
	return nil
}

// asking returns the player with the given ID if it is waiting to be attached,
// or nil.
func (g *gateway) asking(id wire.MemberID) *Player {
	for _, p := range g.rt.players {
		if p.id == id && p.conn == g && p.asking {
			return p
		}
	}
	return nil
}
