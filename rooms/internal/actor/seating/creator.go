package seating

import (
	"cmp"
	"time"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/internal/base/reason"
	"github.com/limpet-games/limpet/rooms/internal/actor/deadline"
	"github.com/limpet-games/limpet/rooms/internal/actor/membership"
	"github.com/limpet-games/limpet/wire"
)

// This file is for rooms that a player creates with settings; see rooms.OnCreate.

// creatorWait is how long a new room admits only its creator.
const creatorWait = 30 * time.Second

// SetCreator records who is creating the room, and with which settings.
func (s *Seating) SetCreator(id wire.MemberID, settings []byte) {
	x := s.ownRare()
	x.Creator, x.FirstUntil, x.Settings = id, deadline.InstantOf(s.env.Clock.Now.Add(creatorWait)), peer.DigestOf(settings)
}

// IsCreator reports whether a member has created the room.
func (s *Seating) IsCreator(id wire.MemberID) bool { return id == s.rare.get().Creator }

// AwaitsCreator reports whether a player has created the room, and nobody has joined.
func (s *Seating) AwaitsCreator() bool { return s.rare.get().FirstUntil != 0 }

// ErrCreatorFirst refuses a join that YieldsToCreator.
var ErrCreatorFirst = reason.With(&wire.Error{Code: wire.CodeBusy, RetryMS: 100, Text: "the room is waiting for its creator"}, reason.CreatorFirst)

// creatorLead is how long other members wait for the creator in a room that was
// restored to before all their joins.
const creatorLead = 2 * time.Second

// YieldsToCreator reports whether a new member has to wait until the creator has joined.
func (s *Seating) YieldsToCreator(id wire.MemberID, how membership.Outcome) bool {
	if !s.AwaitsCreator() || s.IsCreator(id) {
		return false
	}
	x := s.rare
	if how == membership.Join {
		return s.env.Clock.Wall.Before(x.FirstUntil.Time())
	}
	x.rejoinFrom = cmp.Or(x.rejoinFrom, deadline.InstantOf(s.env.Clock.Wall.Add(creatorLead)))
	return s.env.Clock.Wall.Before(x.rejoinFrom.Time())
}

// EndCreation opens a room that has its first member to all players.
func (s *Seating) EndCreation() {
	if s.AwaitsCreator() {
		s.rare.FirstUntil = 0
		s.noteChange()
	}
}

// MayBeFor reports whether a may be the join for which a new room was created.
func (s *Seating) MayBeFor(a *peer.Attach) bool {
	if a.Seat.Has(peer.SeatExisting) {
		return false
	}
	if a.Creates || s.AwaitsCreator() {
		return s.IsCreator(a.Member)
	}
	return a.Why == peer.WhyJoin && !peer.IsSpectator(a.Member)
}

// AwaitMessage notes that a message has asked for the new room, and that other messages must not overtake it.
func (s *Seating) AwaitMessage() { s.awaitsMessage = true }

// AwaitsMessage reports whether AwaitMessage was called.
func (s *Seating) AwaitsMessage() bool { return s.awaitsMessage }
