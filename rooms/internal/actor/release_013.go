package actor

import (
	"log/slog"
	"slices"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/compat"
	"github.com/limpet-games/limpet/rooms/internal/effect"
	"github.com/limpet-games/limpet/rooms/internal/stream"
	"github.com/limpet-games/limpet/rooms/internal/transfer"
	"github.com/limpet-games/limpet/wire"
)

// This file is for the leads of 0.13.0, which package transfer describes. No game starts one, but hosts finish those that
// they meet in a rollout or in the store.

// LeadAs013 starts a lead, and returns the name of its target. With it, tests and the simulation play a host of 0.13.0.
func (r *Room) LeadAs013(to rooms.To, who []rooms.Member) (string, error) {
	t, members, err := r.planTransfer(to, who)
	if err != nil {
		return "", err
	}
	issued, err := effectPart{r}.issue(effect.Effect{Kind: effect.Redirect, To: listIDs(members), Data: mustEncode(t)})
	if err == nil {
		err = decMode.Unmarshal(issued.Data, t) // a replay keeps the original target
	}
	if err != nil {
		return "", err
	}
	return t.Room.Name(), nil
}

// lead carries out an effect.Redirect.
func (r source) lead(e *effect.Effect) error {
	t := new(transfer.Redirect)
	if err := decMode.Unmarshal(e.Data, t); err != nil {
		return err
	}
	t.Author = r.author()
	t.Members = slices.DeleteFunc(t.Members, func(x transfer.Member) bool { return !r.canLeave(x.ID) })
	var members []*member
	for _, x := range t.Members {
		members = append(members, r.members[x.ID])
	}
	r.depart(t, members)
	for _, m := range members {
		r.onLeave(m, rooms.Led, 0)
	}
	return nil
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
