// Package travel moves members between rooms. Package transfer decides each step, and this package carries it out: it takes
// members out of the source, calls the handlers, and redirects the clients.
//
// Invariant: a target admits all members of an offer, or none.
package travel

import (
	"errors"
	"fmt"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/admit"
	"github.com/limpet-games/limpet/rooms/internal/actor/call"
	"github.com/limpet-games/limpet/rooms/internal/actor/checkpoint"
	"github.com/limpet-games/limpet/rooms/internal/actor/deadline"
	"github.com/limpet-games/limpet/rooms/internal/actor/env"
	"github.com/limpet-games/limpet/rooms/internal/actor/member"
	"github.com/limpet-games/limpet/rooms/internal/actor/messaging"
	"github.com/limpet-games/limpet/rooms/internal/actor/part"
	"github.com/limpet-games/limpet/rooms/internal/actor/request"
	"github.com/limpet-games/limpet/rooms/internal/actor/retry"
	"github.com/limpet-games/limpet/rooms/internal/actor/seating"
	"github.com/limpet-games/limpet/rooms/internal/actor/transfer"
	"github.com/limpet-games/limpet/rooms/internal/save/commit"
	"github.com/limpet-games/limpet/wire"
)

// Config has what a Part needs of its room and the other parts.
type Config struct {
	Remove   func(*member.Member) // without calling the handler
	SetAway  func(*member.Member) // starts the grace period of a member that is not bound
	Kick     func(m rooms.Member, reason string)
	SendHeld func() // sends what has waited for the store, or for a transfer

	Seating    *seating.Seating
	Responses  *request.Responses
	Retry      *retry.Part // gets the results of transfers
	Receipts   interface{ HasReceipt(wire.Instance) bool }
	Messages   func() *messaging.Part
	Admissions func() *admit.Queue // called only if the kind has an admit function
	LoadedAt   time.Time           // the room time at which the room is restored, if it is
}

// Part is the part for transfers.
type Part struct {
	part.Base
	env     *env.Env
	calls   *call.Caller
	members *member.Roster
	cfg     Config

	transit  member.Transit
	group    *joiningGroup            // nil unless an offer is being handled
	admitted map[wire.MemberID][]byte // the admit function's results for the next offer
}

// New returns the part of a room that has had no transfer, and lets the roster know of those to come.
func New(e *env.Env, calls *call.Caller, members *member.Roster, cfg Config) *Part {
	p := &Part{env: e, calls: calls, members: members, cfg: cfg}
	p.transit.Out = transfer.NewOutgoing(source{p}, &e.Commit, e.Address(), e.Kind.Grace)
	p.transit.In = transfer.NewIncoming(target{p}, &e.Commit, e.Kind.Grace)
	members.Transit = &p.transit
	return p
}

// Needs implements part.Part. The room must stay loaded to redirect members until all have arrived.
func (p *Part) Needs() part.Needs {
	redirects := (part.InUse | part.Lingers | part.Due).When(p.transit.Out.Redirects() > 0)
	return part.Needs{Flags: redirects | part.InUse.When(p.transit.In.Seats() > 0)}
}

// StoredNeeds is Needs for a room that is not loaded.
func StoredNeeds(b *checkpoint.Body, _ [][]byte) part.Needs {
	return part.Needs{Flags: part.Due.When(b.InFlight())}
}

// Next returns when a request is due or a reservation expires.
func (p *Part) Next() time.Time { return deadline.Earlier(p.transit.Out.Next(), p.transit.In.Next()) }

// Tick implements part.Part.
func (p *Part) Tick() { p.transit.In.Expire(p.env.Clock.Wall) }

// Flush fails the abandoned groups, and redirects the members of those whose success has become durable.
func (p *Part) Flush() {
	for p.env.Failure == nil && p.transit.Out.FailAbandoned() {
	}
	if p.transit.Out.Confirmed() {
		p.cfg.SendHeld()
	}
}

// Dispatch implements part.Part.
func (p *Part) Dispatch(o part.Outside) {
	if prober, ok := o.(part.Prober); ok {
		p.transit.Out.Probes(prober.Probe)
	}
	p.transit.Out.TargetRequests(o.FindTarget)
	p.transit.Out.SeatRequests(o.RequestSeats)
}

// Forget implements part.Part.
func (p *Part) Forget(id wire.MemberID) {
	p.transit.Out.Abandon(id)
	p.transit.In.ForgetNewcomer(id)
}

// Save implements part.Part. The messages of a group mark the journal.
func (p *Part) Save(b *checkpoint.Body) {
	b.Saved = transfer.Save(&p.transit.Out, &p.transit.In)
	switch {
	case b.HasGroups():
		b.Require(checkpoint.ExtendedFormat)
	case b.InFlight():
		b.Require(checkpoint.TasksFormat)
	}
}

// IsIn reports whether a checkpoint has anything for Restore.
func IsIn(b *checkpoint.Body) bool { return b.InFlight() || b.Incoming != nil }

// Restore implements part.Part. Reservations get their full time again, from the room's start.
func (p *Part) Restore(b *checkpoint.Body) error {
	if len(b.Groups) > 0 && b.Messages == nil {
		return errors.New("restore transfers: groups are incomplete without messages")
	}
	var stored commit.Promise
	if p.env.Origin.Migrated() && b.InFlight() { // the store may not have this checkpoint
		stored = p.env.Commit.Unjournaled()
	}
	if err := b.Restore(p.cfg.LoadedAt, &p.transit.Out, &p.transit.In, p.members.Has, stored); err != nil {
		return fmt.Errorf("restore transfers: %w", err)
	}
	return nil
}
