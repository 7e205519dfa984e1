package travel

import (
	"log/slog"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/member"
	"github.com/limpet-games/limpet/rooms/internal/actor/stream"
	"github.com/limpet-games/limpet/rooms/internal/actor/transfer"
	"github.com/limpet-games/limpet/rooms/internal/kind/compat"
	"github.com/limpet-games/limpet/wire"
)

// This file is for leads, which releases up to 0.13.0 have stored; see package transfer. Hosts finish them, and no game starts one.

// StartLead starts a lead, and returns the name of its target. With it, tests and the simulation make what those releases have stored.
func (p *Part) StartLead(to rooms.To, who []rooms.Member) (string, error) {
	t, members, err := p.planTransfer(to, who)
	if err != nil {
		return "", err
	}
	t.Author = p.env.Author()
	p.depart(t, members)
	for _, m := range members {
		p.calls.Leave(m, rooms.Led, 0)
	}
	return t.Room.Name(), nil
}

// CheckLead returns an error while the member of a lead must wait for another build. It has no room to return to,
// so if none is left it joins with what this build reads.
func (p *Part) CheckLead(from wire.RoomID, x transfer.Member, author compat.ID) *wire.Error {
	if !p.env.IsForeign(author) {
		return nil
	}
	switch v := p.env.Host.Builds.Check(compat.Payload{Role: compat.Join, Room: p.env.Room, Peer: from, Data: x.Data, Author: author}); v.Action {
	case compat.Hold:
		return stream.Busy(v.Why)
	case compat.Reject:
		p.env.Log.Error("member of a Lead arrives without a part of its data; rooms.Transfer would have kept it in its room",
			slog.Uint64("member", uint64(x.ID)), slog.String("from", string(from)), slog.String("why", v.Why))
	}
	return nil
}

// TakeSeat gives the arriving member of a lead its reserved seat. Call Arrived after its Join.
func (p *Part) TakeSeat(m *member.Member, from wire.RoomID) {
	m.Proved = m.Gen - 1 // older tokens belong to an earlier stay
	p.transit.In.Activate()
	p.transit.In.Release(m.WireID)
	p.transit.Joiner, p.transit.From = m, from
	p.transit.Out.Drop(m.WireID)
	if p.env.Replaying { // the checkpoint may predate the renewal of the seat
		p.forgetEarlierStay(m.WireID)
	}
}

// Arrived ends what TakeSeat has begun.
func (p *Part) Arrived() { p.transit.Joiner, p.transit.From = nil, "" }
