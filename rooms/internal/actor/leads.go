package actor

import (
	"log/slog"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/stream"
	"github.com/limpet-games/limpet/rooms/internal/actor/transfer"
	"github.com/limpet-games/limpet/rooms/internal/kind/compat"
	"github.com/limpet-games/limpet/wire"
)

// This file is for leads, which releases up to 0.13.0 have stored; see package transfer. Hosts finish them, and no game starts one.

// StartLead starts a lead, and returns the name of its target. With it, tests and the simulation make what those releases have stored.
func (r *Room) StartLead(to rooms.To, who []rooms.Member) (string, error) {
	t, members, err := r.planTransfer(to, who)
	if err != nil {
		return "", err
	}
	t.Author = r.author()
	source{partRoom{r}}.depart(t, members)
	for _, m := range members {
		r.onLeave(m, rooms.Led, 0)
	}
	return t.Room.Name(), nil
}

// checkSeat returns an error while the member of a lead must wait for another build. It has no room to return to,
// so if none is left it joins with what this build reads.
func (r *Room) checkSeat(from wire.RoomID, x transfer.Member, author compat.ID) *wire.Error {
	if !r.isForeign(author) {
		return nil
	}
	switch v := r.cfg.Builds.Check(compat.Payload{Role: compat.Join, Room: r.cfg.Room, Peer: from, Data: x.Data, Author: author}); v.Action {
	case compat.Hold:
		return stream.Busy(v.Why)
	case compat.Reject:
		r.log.Error("member of a Lead arrives without a part of its data; rooms.Transfer would have kept it in its room",
			slog.Uint64("member", uint64(x.ID)), slog.String("from", string(from)), slog.String("why", v.Why))
	}
	return nil
}
