package actor

import (
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/admit"
	"github.com/limpet-games/limpet/rooms/internal/actor/call"
	"github.com/limpet-games/limpet/rooms/internal/actor/command"
	"github.com/limpet-games/limpet/rooms/internal/actor/journal"
	"github.com/limpet-games/limpet/rooms/internal/actor/stream"
	"github.com/limpet-games/limpet/rooms/internal/actor/transfer"
	"github.com/limpet-games/limpet/rooms/internal/save/commit"
	"github.com/limpet-games/limpet/wire"
)

// This file has the events that a part handles. Each method of a part deals with a room that has failed.

// Command handles a command; see command.Part.Handle.
func (r *Room) Command(now time.Time, c command.Command) (command.Answer, commit.Promise) {
	r.beginEvent(now)
	return r.commands.Handle(c)
}

// HandleLookup passes a lookup to the handler; see command.Part.HandleLookup.
func (r *Room) HandleLookup(now time.Time, l admit.Lookup) (admit.LookupReply, error) {
	r.beginEvent(now)
	return r.commands.HandleLookup(l)
}

// RecordLookup is like HandleLookup, but adds a journal entry for a read-only route too.
func (r *Room) RecordLookup(now time.Time, l admit.Lookup) (admit.LookupReply, error) {
	r.beginEvent(now)
	return r.commands.RecordLookup(l)
}

// ReserveSeats reserves seats for the members of another room's request; see travel.Part.ReserveSeats.
func (r *Room) ReserveSeats(now time.Time, from wire.RoomID, o transfer.SeatRequest) (transfer.SeatResponse, commit.Promise, error) {
	r.beginEvent(now)
	return r.ownTravel().ReserveSeats(from, o, r.ending.Refusal)
}

// TicketIssued tells the room that the backend is about to hand out a ticket for it; see seating.Seating.TicketIssued.
func (r *Room) TicketIssued(now time.Time) commit.Promise {
	r.beginEvent(now)
	return r.seating.TicketIssued()
}

// SetRTT sets a member's round-trip time, as a measurement does.
func (r *Room) SetRTT(now time.Time, id wire.MemberID, rtt time.Duration) {
	if r.beginEvent(now) && r.lag != nil {
		r.lag.Set(id, rtt)
	}
}

// Measure appends the handler's metrics to b; see call.Caller.Measure.
func (r *Room) Measure(now time.Time, b []call.Number) []call.Number {
	if h, ok := r.calls.Game.Handler.(rooms.Measured); ok && r.beginEvent(now) && r.env.Runs() {
		return r.calls.Measure(h, b)
	}
	return b
}

// ResolveFailed makes a failed call due or discards it, on behalf of an operator; see retry.Part.Resolve.
func (r *Room) ResolveFailed(now time.Time, id uint64, discard bool) commit.Promise {
	r.beginEvent(now)
	return r.retry.Resolve(id, discard)
}

// ForceFailed lets a call that waits for another build run, on behalf of an operator; see retry.Part.Force.
func (r *Room) ForceFailed(now time.Time, id uint64) error {
	r.beginEvent(now)
	return r.retry.Force(id)
}

// AdminKick kicks a member on behalf of an operator. ok is false if there is no such member or the room has ended.
func (r *Room) AdminKick(now time.Time, id wire.MemberID, reason string) (p commit.Promise, ok bool) {
	m := r.members.Get(id)
	if !r.beginEvent(now) || !r.env.Runs() || m == nil {
		return p, false
	}
	reason = stream.Reason(reason)
	r.env.Record(journal.Entry{Kind: journal.Kick, Member: id, Data: []byte(reason)})
	p = r.env.Commit.Current()
	r.api.Kick(m, reason)
	return p, true
}

// AdminClose closes the room on behalf of an operator; see Ended.
func (r *Room) AdminClose(now time.Time, reason string) {
	if r.beginEvent(now) && r.env.Runs() {
		reason = stream.Reason(reason)
		r.env.Record(journal.Entry{Kind: journal.Close, Data: []byte(reason)})
		r.api.Close(reason)
	}
}

// CloseAs closes the room like AdminClose, as part of a change that can be undone unless that is "".
func (r *Room) CloseAs(now time.Time, reason, change string) {
	if r.env.Runs() {
		r.ending.Order(change)
	}
	r.AdminClose(now, reason)
}

// Expire closes an empty room.
//
// A room never ends without its game's last word. One that expires is loaded once more, so that its timers fire. Then it
// closes instead of being unloaded, as does an empty room that has no durability, so that Stop can send what it holds.
func (r *Room) Expire(now time.Time) { r.AdminClose(now, "the room has expired") }

// AdminStop ends a lasting room's run on behalf of an operator. The next member starts another.
func (r *Room) AdminStop(now time.Time) (commit.Promise, *wire.Error) {
	if r.members.Active() > 0 {
		return commit.Promise{}, wire.Refuse(wire.CodeBadRequest, "the room has members: kick them first, or close it")
	}
	if r.beginEvent(now) {
		r.lifetime.Stop()
	}
	return r.env.Commit.Unjournaled(), nil
}
