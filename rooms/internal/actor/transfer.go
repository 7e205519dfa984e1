package actor

import (
	"errors"
	"fmt"
	"time"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/rooms/internal/actor/deadline"
	"github.com/limpet-games/limpet/rooms/internal/actor/transfer"
	"github.com/limpet-games/limpet/rooms/internal/save/commit"
	"github.com/limpet-games/limpet/wire"
)

// This file and transfer_*.go connect package transfer to the Room.

// transfers holds both sides of a room's transfers.
type transfers struct {
	out transfer.Outgoing
	in  transfer.Incoming

	joinerFrom wire.RoomID   // the source room of the member that is joining
	group      *joiningGroup // nil unless an offer is being handled
}

// noTransfers is the shared, read-only value of rooms that have not needed
// their own, which is most rooms.
var noTransfers transfers

// ownTransfers returns the room's transfers for modification.
func (r *Room) ownTransfers() *transfers {
	if r.transfers == &noTransfers {
		r.transfers = &transfers{
			out: transfer.NewOutgoing(source{partRoom{r}}, &r.commit, r.address(), r.cfg.Kind.Grace),
			in:  transfer.NewIncoming(destination{partRoom{r}}, &r.commit, r.cfg.Kind.Grace),
		}
	}
	return r.transfers
}

// activeTransfers is like ownTransfers, and also records that the room takes
// part in a transfer.
func (r *Room) activeTransfers() *transfers {
	t := r.ownTransfers()
	t.in.Activate()
	return t
}

// HasRedirects reports whether members are on their way from this room. The room
// must stay loaded to redirect them until all have arrived.
func (r *Room) HasRedirects() bool { return r.transfers.out.Redirects() > 0 }

// transferPart is the part for transfers.
type transferPart struct{ r *Room }

func (p transferPart) needs() needs {
	return needs{flags: (needInUse | needLingers | needDue).when(p.r.HasRedirects()) | needInUse.when(p.r.transfers.in.Seats() > 0)}
}

// next returns when a request is due or a reservation expires.
func (p transferPart) next() time.Time {
	return deadline.Earlier(p.r.transfers.out.Next(), p.r.transfers.in.Next())
}

// flush fails the abandoned groups, and redirects the members of those whose success
// has become durable.
func (p transferPart) flush() {
	r := p.r
	for r.failure == nil && r.transfers.out.FailAbandoned() {
	}
	if r.transfers.out.Confirmed() {
		r.sendHeld()
	}
}

func (p transferPart) save(s *saved) {
	switch s.Saved = transfer.Save(&p.r.transfers.out, &p.r.transfers.in); {
	case s.HasGroups():
		s.require(extendedFormat)
	case s.InFlight():
		s.require(tasksFormat)
	}
}

func (p transferPart) restore(s *saved) error {
	r := p.r
	if !s.InFlight() && s.Incoming == nil {
		return nil
	}
	if len(s.Groups) > 0 && s.Messages == nil {
		return errors.New("restore transfers: groups are incomplete without messages")
	}
	var stored commit.Promise
	if r.origin.migrated() && s.InFlight() { // the store may not have this checkpoint
		stored = r.commit.Unjournaled()
	}
	t := r.ownTransfers()
	if err := s.Restore(r.from.Time, &t.out, &t.in, func(id wire.MemberID) bool { return r.members[id] != nil }, stored); err != nil {
		return fmt.Errorf("restore transfers: %w", err)
	}
	return nil
}

func (transferPart) stored(s *saved, _ [][]byte) needs {
	return needs{flags: needDue.when(s.InFlight())}
}

func (p transferPart) tick() { p.r.transfers.in.Expire(p.r.wall) }

func (p transferPart) dispatch(o Outside) {
	if prober, ok := o.(Prober); ok {
		p.r.transfers.out.Probes(prober.Probe)
	}
	p.r.transfers.out.TargetRequests(o.FindTarget)
	p.r.transfers.out.SeatRequests(o.RequestSeats)
}

func (p transferPart) forget(id wire.MemberID) {
	p.r.transfers.out.Abandon(id)
	p.r.transfers.in.ForgetNewcomer(id)
}

func (transferPart) disconnect(Port, *peer.Who) {}
func (transferPart) close()                     {} // Room.Close lets its groups depart, because that calls the handler
func (transferPart) markJournal()               {} // the messages of a group mark it
