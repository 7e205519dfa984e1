package actor

import (
	"cmp"
	"encoding/binary"
	"errors"
	"time"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/internal/base/reason"
	"github.com/limpet-games/limpet/rooms/internal/actor/membership"
	"github.com/limpet-games/limpet/rooms/internal/kind/route"
	"github.com/limpet-games/limpet/wire"
)

// This file is for rooms that a player creates with settings; see rooms.OnCreate.

// Creator is the player who creates a room.
type Creator struct {
	Member wire.MemberID // as which it will join; 0 if there is no such player
	Player string        // see Player.PlayerKey
}

// create applies a player's settings to a new room. Any failure is that player's
// alone, and must not count against the kind, so the error always wraps a *wire.Error.
func (r *Room) create(by Creator, settings []byte) error {
	m := r.newMember(by.Member, newIdentity(by.Player, nil, ""))
	if err := r.checkFields(OnConfigure, m, settings); err != nil {
		return r.commandRefusal(err)
	}
	r.serving(m)
	e := Entry{Kind: EntryCommand, Count: playerSettings, Data: settings}
	binary.BigEndian.PutUint64(e.Instance[:], uint64(by.Member))
	r.record(e)
	err := r.applyCreation(&e)
	if p, ok := errors.AsType[*Panic](r.failure); ok {
		r.log.Error("the handler panicked on a player's settings", "err", p, "stack", string(p.Stack))
	}
	switch err := r.returned(OnConfigure, "", cmp.Or(r.failure, err)); {
	case err != nil:
		return errors.Join(r.commandRefusal(err), r.failure)
	case r.ending.on:
		return wire.Refuse(wire.CodeRefused, r.closeReason())
	}
	return nil
}

// creatorWait is how long a new room admits only its creator.
const creatorWait = 30 * time.Second

// applyCreation applies an EntryCommand with playerSettings.
func (r *Room) applyCreation(e *Entry) error {
	s := r.ownSeating()
	s.Creator, s.FirstUntil = wire.MemberID(binary.BigEndian.Uint64(e.Instance[:])), instantOf(r.now.Add(creatorWait))
	s.Settings = peer.DigestOf(e.Data)
	r.enter(nil, 0)
	defer r.guard()
	to, _ := route.First(r.cfg.Kind.Routes, route.Create) // see maker.Rule
	_, err := r.callRoute(to, route.Event{Data: e.Data})
	return err
}

func (r *Room) isCreator(id wire.MemberID) bool { return id == r.seating.get().Creator }

// awaitsCreator reports whether a player has created the room, and nobody has joined.
func (r *Room) awaitsCreator() bool { return r.seating.get().FirstUntil != 0 }

var errCreatorFirst = reason.With(&wire.Error{Code: wire.CodeBusy, RetryMS: 100, Text: "the room is waiting for its creator"}, reason.CreatorFirst)

// creatorLead is how long other members wait for the creator in a room that was
// restored to before all their joins.
const creatorLead = 2 * time.Second

// yieldsToCreator reports whether a new member has to wait until the creator has joined.
func (r *Room) yieldsToCreator(id wire.MemberID, how membership.Outcome) bool {
	if !r.awaitsCreator() || r.isCreator(id) {
		return false
	}
	s := r.seating
	if how == membership.Join {
		return r.wall.Before(s.FirstUntil.time())
	}
	s.rejoinFrom = cmp.Or(s.rejoinFrom, instantOf(r.wall.Add(creatorLead)))
	return r.wall.Before(s.rejoinFrom.time())
}

// endCreation opens a room that has its first member to all players.
func (r *Room) endCreation() {
	if r.awaitsCreator() {
		r.seating.FirstUntil = 0
		r.listingChanged()
	}
}

// MayBeFor reports whether a may be the join for which a new room was created.
func (r *Room) MayBeFor(a *peer.Attach) bool {
	if a.Seat.Has(peer.SeatExisting) {
		return false
	}
	if a.Creates || r.awaitsCreator() {
		return r.isCreator(a.Member)
	}
	return a.Why == peer.WhyJoin && !peer.IsSpectator(a.Member)
}
