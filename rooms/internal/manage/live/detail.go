package live

import (
	"context"
	"errors"
	"time"

	"github.com/limpet-games/limpet/internal/base/sys/version"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/rooms/internal/actor"
	"github.com/limpet-games/limpet/rooms/internal/engine"
	"github.com/limpet-games/limpet/wire"
)

// Limits of a room's description.
const (
	maxMembersListed  = 500
	maxBacklogsListed = 50
	maxCallsListed    = 50
)

// Room implements api.Host.
func (cs *Commands) Room(ctx context.Context, o api.RoomOrder) (api.RoomDetail, error) {
	var r engine.Instance
	var listed engine.Listed
	d, err := ask(ctx, cs, o.Room, func(now time.Time, l engine.Loop, d *api.RoomDetail) (engine.Await, error) {
		a := l.Actor()
		listing := a.Listing()
		r, listed = l.Instance, engine.Listed{Labels: listing.Labels, Members: listing.Members, Connected: a.Roster().Connected(), Open: listing.Open}
		describe(now, a, d)
		return engine.Await{}, nil
	})
	if err != nil {
		return d, err
	}
	var s engine.Status
	r.Read(time.Now(), &s)
	s.Listed = listed // so that it agrees with the members
	d.RoomInfo, d.Build, d.Cost = cs.infoOf(r, &s), version.Program(), costOf(&s).Rounded()
	d.Inputs, d.Ticks, d.Skipped, d.Lateness, d.Waiting = s.Inputs, s.Ticks, s.Skipped, inMS(s.Lateness), r.Queued()
	d.Outbox, d.Deferred, d.Numbers = s.Messages.Outbox, s.Messages.Deferred, map[string]float64{}
	for _, n := range s.Numbers {
		d.Numbers[n.Name] = n.Value
	}
	return d, nil
}

// describe sets the parts of a description that a room does not publish.
func describe(now time.Time, a *actor.Room, d *api.RoomDetail) {
	members := a.Roster().Infos(maxMembersListed)
	d.Roll = make([]api.MemberInfo, len(members))
	for i, m := range members {
		d.Roll[i] = api.MemberInfo(m)
	}
	backlogs := a.Mail().Backlogs()
	for _, b := range backlogs[:min(len(backlogs), maxBacklogsListed)] {
		d.Backlogs = append(d.Backlogs, api.Backlog{
			Room: b.Room, Pending: b.Pending, Deferred: b.Deferred, Stalled: a.Clock(now).Sub(b.Since).Seconds(), Why: b.Why,
		})
	}
	for n, m := range a.Mail().History {
		d.Messages = append(d.Messages, api.MessageStep{N: n, Step: m.Step.String(), Room: m.Peer, Type: m.Type()})
	}
	failed := failedCalls(a)
	d.Alarm, d.Failed = a.Needs().Alarm.UTC(), failed[:min(len(failed), maxCallsListed)]
}

// ShownState implements api.Host. In a room with a journal it waits until that state is durable.
func (cs *Commands) ShownState(ctx context.Context, o api.RoomOrder) (api.ShownState, error) {
	return ask(ctx, cs, o.Room, func(now time.Time, l engine.Loop, shown *api.ShownState) (engine.Await, error) {
		a := l.Actor()
		if a.Commit().Journaling() && !l.Kind().Durability.Degrades() && !cs.cfg.Engine.Health.Lease.Granted() {
			return engine.Await{}, engine.ErrWaitsForStore // another host may have the room by now
		}
		state, err := a.SharedState(now, wire.MemberID(o.Member))
		switch {
		case errors.Is(err, actor.ErrNoMember):
			return engine.Await{}, wire.Refuse(wire.CodeBadRequest, err.Error())
		case err != nil:
			return engine.Await{}, wire.Refuse(wire.CodeUnavailable, err.Error())
		}
		*shown = api.ShownState{State: state, Sent: l.Sent(), Epoch: l.Claim().Epoch}
		if shown.Sent > 0 {
			share := min(1, float64(a.Sync().Stats().Bytes)/float64(shown.Sent))
			for _, f := range a.Sync().Weights() {
				shown.Fields = append(shown.Fields, api.FieldShare{Field: f.Field, Share: f.Share * share})
			}
		}
		return engine.Journaled(a.Commit().Depends()), nil
	})
}
