package travel

import (
	"slices"

	"github.com/limpet-games/limpet/rooms/internal/actor/env"
	"github.com/limpet-games/limpet/rooms/internal/actor/stream"
	"github.com/limpet-games/limpet/rooms/internal/actor/transfer"
	"github.com/limpet-games/limpet/rooms/internal/mail"
	"github.com/limpet-games/limpet/rooms/internal/save/commit"
	"github.com/limpet-games/limpet/wire"
)

// ReserveSeats reserves seats for the members of another room's request. For a
// repeated request, it reports which are no longer expected. The response is valid
// once the promise is durable. closed returns the error of a closed room.
func (p *Part) ReserveSeats(from wire.RoomID, o transfer.SeatRequest, closed func() *wire.Error,
) (a transfer.SeatResponse, saved commit.Promise, err error) {
	switch {
	case p.env.Failure != nil:
		return a, saved, wire.Refuse(wire.CodeBusy, "the room has failed")
	case o.Incarnation != 0 && o.Incarnation != p.env.Incarnation:
		return a, saved, wire.Refuse(wire.CodeEnded, "the room has ended")
	case o.Joined: // report the members that the source no longer needs to redirect
		for _, x := range o.Members {
			if !p.transit.In.IsNewcomer(x.ID) && !p.transit.Out.SendsOn(x) && (!p.env.Closed() || p.env.Life == env.Announced) {
				a.Come = append(a.Come, x.ID)
			}
		}
	case o.Incarnation == 0 && slices.ContainsFunc(o.Members, func(x transfer.Member) bool { return p.transit.Out.InTransit(x.ID) }):
		return a, saved, wire.Refuse(wire.CodeBusy, errNotYet.Error())
	case p.env.Closed() && o.Incarnation != 0:
		return a, saved, closed()
	case p.env.Closed() && p.transit.Out.AwaitsTarget(): // which may be the source
		return a, saved, wire.Refuse(wire.CodeRoomClosed, "the room is closed")
	case p.env.Closed(): // the source retries until its request creates the next room with this name
		return a, saved, stream.Busy("the room is closing")
	default:
		a, saved = p.transit.In.Reserve(p.env.Clock.Wall, from, &o)
		p.cfg.SendHeld()
	}
	a.Incarnation, a.Epoch = p.env.Incarnation, p.env.Epoch
	return a, saved, nil
}

// CreatedBy records the request of the transfer that has created the room.
func (p *Part) CreatedBy(request wire.Instance) {
	p.transit.In.Activate()
	p.transit.In.CreatedBy = request
}

// forgetEarlierStay drops the records that would reject a returning member.
func (p *Part) forgetEarlierStay(id wire.MemberID) {
	if t := p.transit.Out.Of(id); t != nil && !t.Joined { // otherwise its client may still have to follow that transfer
		p.transit.Out.Forget(id)
	}
	p.transit.In.ForgetExpired(id)
	p.members.ForgetPast(id)
}

// target implements transfer.Target.
type target struct{ *Part }

func (p target) EventEpoch() wire.Epoch { return p.env.EventEpoch }

func (p target) HasAdmitted(x transfer.Member) bool {
	return p.transit.Out.SendsOn(x) || p.members.Has(x.ID)
}

func (p target) CheckSeat(named string, ignoreLock bool) *wire.Error {
	if e := p.cfg.Seating.CheckNamedSeatFree(named); e != nil {
		return e
	}
	if ignoreLock {
		return p.cfg.Seating.CheckSeatFree()
	}
	return p.cfg.Seating.CheckOpen()
}

func (p target) Unconfirmed(from mail.Address, n uint64) bool {
	return p.cfg.Messages().Box().Unconfirmed(from, n)
}

func (p target) HasReceipt(id wire.Instance) bool { return p.cfg.Receipts.HasReceipt(id) }
func (p target) ExtendGrace(id wire.MemberID)     { p.members.ExtendGrace(p.members.Get(id)) }

func (p target) SeatReserved(id wire.MemberID) {
	p.forgetEarlierStay(id)
	p.cfg.Seating.Relist()
}

func (p target) SeatExpired(id wire.MemberID) {
	p.members.NoteDeparted(id, wire.CodeGraceOver, commit.Promise{})
	p.cfg.Seating.Relist()
	p.env.Commit.Changed()
}
