package roomtest

import (
	"errors"
	"slices"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/creator"
	"github.com/limpet-games/limpet/rooms/internal/actor/seating"
	"github.com/limpet-games/limpet/rooms/internal/actor/transfer"
	"github.com/limpet-games/limpet/wire"
)

// This file finds the targets of rooms.Transfer. The members follow in a message.

// FailTransfers makes later calls of [rooms.Transfer] in a room from [New] fail
// with err, such as [rooms.ErrFull] or a result of [rooms.Refuse]. If err is
// nil, which is the default, they succeed; see [Player.Led].
func (rt *Room) FailTransfers(err error) {
	rt.t.Helper()
	if !rt.w.lone() {
		rt.t.Fatalf("FailTransfers is for a room from New; in a World, the target decides")
	}
	switch refusal, refused := errors.AsType[*rooms.Refusal](err); {
	case err == nil, errors.Is(err, rooms.ErrFull), errors.Is(err, rooms.ErrLocked):
		rt.transferErr = err
	case refused:
		rt.transferErr = wire.Refuse(wire.CodeRefused, refusal.Text)
	case errors.Is(err, rooms.ErrNoRoom):
		rt.transferErr = wire.Refuse(wire.CodeNoRoom, err.Error())
	default:
		rt.transferErr = wire.Refuse(wire.CodeBadRequest, err.Error())
	}
}

func (rt *Room) findTarget(q transfer.TargetRequest) (wire.RoomID, error) {
	w := rt.w
	w.t.Helper()
	if w.lone() {
		return q.Room, rt.playTarget(q)
	}
	if w.kinds[q.Room.Kind()].PerUser && !q.ForOwner() {
		return "", seating.ErrStrangers
	}
	if q.Find {
		if found := w.findOpen(q); found != nil {
			return found.id(), nil
		}
	}
	if q.NewCode && w.byID[q.Room] != nil {
		q.Room = w.newCode(q.Room.Kind())
	}
	before := w.byID[q.Room]
	var create *creation
	if !q.Existing {
		create = &creation{Request: creator.Request{By: creator.Transfer, Settings: q.Settings, Public: !q.Private}, labels: q.Labels, request: q.ID}
	}
	target, err := w.open(q.Room, create)
	if err != nil {
		return "", err
	}
	if target != before {
		target.unused, target.unloadAt = true, time.Time{}
		target.noteIdle()
	}
	return q.Room, nil
}

// findOpen returns the fullest open room that qualifies for q, or nil.
func (w *World) findOpen(q transfer.TargetRequest) (best *Room) {
	filter := wire.Filter{Labels: q.Labels}
	for _, rt := range w.Rooms(q.Room.Kind()) {
		l := rt.actor.Listing()
		qualifies := !rt.unloaded && l.Open && filter.Matches(l.Labels) && l.Members+l.Expected+len(q.Members) <= l.Max
		if qualifies && !slices.Contains(q.Skip, rt.id()) && (best == nil || rt.Len() > best.Len()) {
			best = rt
		}
	}
	return best
}

// playTarget decides a lone room's transfer. A peerRoom accepts its offer.
func (rt *Room) playTarget(q transfer.TargetRequest) error {
	if rt.transferErr != nil {
		return rt.transferErr
	}
	if rt.led == nil {
		rt.led = map[wire.MemberID]Led{}
	}
	for _, m := range q.Members {
		rt.led[m.ID] = Led{Room: string(q.Room), Data: m.Data, Labels: q.Labels, Settings: q.Settings}
	}
	return nil
}
