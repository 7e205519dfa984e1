package actor

import (
	"slices"
	"time"

	"github.com/limpet-games/limpet/rooms/internal/actor/stream"
	"github.com/limpet-games/limpet/rooms/internal/actor/transfer"
	"github.com/limpet-games/limpet/rooms/internal/mail"
	"github.com/limpet-games/limpet/rooms/internal/save/commit"
	"github.com/limpet-games/limpet/wire"
)

// This file is the target side of transfers. offer.go admits groups.

// ReserveSeats reserves seats for the members of another room's request. For a
// repeated request, it reports which are no longer expected. The response is valid
// once the promise is durable.
func (r *Room) ReserveSeats(now time.Time, from wire.RoomID, o transfer.SeatRequest) (a transfer.SeatResponse, p commit.Promise, err error) {
	switch {
	case !r.beginEvent(now):
		return a, p, wire.Refuse(wire.CodeBusy, "the room has failed")
	case o.Incarnation != 0 && o.Incarnation != r.cfg.Incarnation:
		return a, p, wire.Refuse(wire.CodeEnded, "the room has ended")
	case o.Joined: // report the members that the source no longer needs to redirect
		for _, x := range o.Members {
			if !r.IsNewcomer(x.ID) && !r.transfers.out.SendsOn(x) && (!r.ending.on || r.ending.announced) {
				a.Come = append(a.Come, x.ID)
			}
		}
	case o.Incarnation == 0 && slices.ContainsFunc(o.Members, func(x transfer.Member) bool { return r.InTransit(x.ID) }):
		return a, p, wire.Refuse(wire.CodeBusy, errNotYet.Error())
	case r.ending.on && o.Incarnation != 0:
		return a, p, r.closedRefusal()
	case r.ending.on && r.transfers.out.AwaitsTarget(): // which may be the source
		return a, p, wire.Refuse(wire.CodeRoomClosed, "the room is closed")
	case r.ending.on: // the source retries until its request creates the next room with this name
		return a, p, stream.Busy("the room is closing")
	default:
		a, p = r.ownTransfers().in.Reserve(r.wall, from, &o)
		r.sendHeld()
	}
	a.Incarnation, a.Epoch = r.cfg.Incarnation, r.cfg.Epoch
	return a, p, nil
}

// IsNewcomer reports whether a member was transferred here by rooms.Transfer,
// and its client has not followed yet.
func (r *Room) IsNewcomer(id wire.MemberID) bool { return r.transfers.in.IsNewcomer(id) }

// LedFrom implements rooms.LedFrom.
func (m *member) LedFrom() string {
	if m.room.out.joiner == m {
		return string(m.room.transfers.joinerFrom)
	}
	if g := m.room.transfers.group; g != nil && g.joiner == m {
		return string(g.from)
	}
	return ""
}

// destination implements transfer.Target.
type destination struct{ partRoom }

func (r destination) EventEpoch() wire.Epoch { return r.lineage.epoch }

func (r destination) HasAdmitted(x transfer.Member) bool {
	return r.transfers.out.SendsOn(x) || r.members[x.ID] != nil
}

func (r destination) CheckSeat(named string, ignoreLock bool) *wire.Error {
	if e := r.checkNamedSeatFree(named); e != nil {
		return e
	}
	if ignoreLock {
		return r.checkSeatFree()
	}
	return r.checkOpen()
}

func (r destination) SeatReserved(id wire.MemberID) {
	r.forgetEarlierStay(id)
	r.listingNew = true
}

func (r destination) SeatExpired(id wire.MemberID) {
	r.noteDeparted(id, wire.CodeGraceOver)
	r.listingChanged()
}

func (r destination) Unconfirmed(from mail.Address, n uint64) bool {
	return r.messaging().box.Unconfirmed(from, n)
}
func (r destination) ExtendGrace(id wire.MemberID) { r.extendGrace(r.members[id]) }

// forgetEarlierStay drops the records that would reject a returning member.
func (r destination) forgetEarlierStay(id wire.MemberID) {
	if t := r.transfers.out.Of(id); t != nil && !t.Joined { // otherwise its client may still have to follow that transfer
		r.transfers.out.Forget(id)
	}
	r.transfers.in.ForgetExpired(id)
	r.kicked = slices.DeleteFunc(r.kicked, func(k kickedID) bool { return k.ID == id })
	r.departed = slices.DeleteFunc(r.departed, func(d departedID) bool { return d.ID == id })
}

// takeSeat gives an arriving transferred member its reserved seat.
func (r destination) takeSeat(id wire.MemberID, from wire.RoomID) {
	r.activeTransfers().in.Release(id)
	r.transfers.joinerFrom = from
	r.transfers.out.Drop(id)
	if r.journal.replaying { // the checkpoint may predate the renewal of the seat
		r.forgetEarlierStay(id)
	}
}
