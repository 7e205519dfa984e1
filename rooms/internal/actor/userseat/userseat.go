// Package userseat is the part for a kind whose seats belong to users; see rooms.Kind.UserSeats.
//
// Such a seat is an ordinary member that never expires, and keeps no room loaded while it is disconnected. The client that
// plays it is its holder. A join of its user takes it with the two attaches of seating's reclaim, but without a wait for the
// previous holder. This package decides which join may do so. The actor adds the members, and binds them.
//
// Invariants:
//
//  1. No join, resume or transfer adds a member for a user who has a seat.
//  2. The latest join wins: an attempt of a join that a later one has overtaken does not get the seat.
//  3. A client numbers its inputs from 1 each time that it gets the seat. So it gets the seat again only once its loss is
//     durable, or a restored room could take its new inputs for repeats.
package userseat

import (
	"fmt"
	"slices"

	"github.com/cespare/xxhash/v2"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/internal/base/sys/recent"
	"github.com/limpet-games/limpet/rooms/internal/actor/checkpoint"
	"github.com/limpet-games/limpet/rooms/internal/actor/env"
	"github.com/limpet-games/limpet/rooms/internal/actor/member"
	"github.com/limpet-games/limpet/rooms/internal/actor/membership"
	"github.com/limpet-games/limpet/rooms/internal/actor/part"
	"github.com/limpet-games/limpet/rooms/internal/save/commit"
	"github.com/limpet-games/limpet/wire"
)

// maxRecent limits the joins and the former holders that are remembered for a seat. The oldest join is forgotten. While that
// many holders are remembered, the seat does not change hands.
const maxRecent = 8

// Part holds what a room knows about its users' seats, apart from their members.
type Part struct {
	part.Base
	env     *env.Env
	members *member.Roster

	seated uint64                  // the number of members that the game has made
	seats  map[wire.MemberID]*seat // of current members; not saved
}

// seat is the recent history of a seat in this instance.
type seat struct {
	joins  []wire.MemberID // that were granted, by the ID that each would have had as a new member; the latest is last
	former []holder        // whose loss of the seat may not be durable
}

type holder struct {
	client wire.Instance
	lost   commit.Promise
}

// New returns the part of a new room.
func New(e *env.Env, members *member.Roster) *Part { return &Part{env: e, members: members} }

func (p *Part) ownSeat(m *member.Member) *seat {
	if p.seats == nil {
		p.seats = map[wire.MemberID]*seat{}
	}
	if p.seats[m.WireID] == nil {
		p.seats[m.WireID] = new(seat)
	}
	return p.seats[m.WireID]
}

// NewID returns the ID for a member that the game makes for a user. It depends on the user, so that after a rewind no token
// names somebody else's seat.
func (p *Part) NewID(user string) wire.MemberID {
	p.env.Commit.Changed()
	for {
		p.seated++
		id := wire.MemberID(xxhash.Sum64(fmt.Appendf(nil, "%s %d %d %s", p.env.Room, p.env.Incarnation, p.seated, user))) & wire.MaxMemberID
		if id != 0 && p.members.Decide(&peer.Attach{Why: peer.WhyJoin, Member: id}).Outcome == membership.Join {
			return id
		}
	}
}

// Verdict is what becomes of a join whose user has a seat.
type Verdict uint8

// The verdicts.
const (
	Granted   Verdict = iota
	Pending           // it must ask again
	Forgotten         // its client is the holder, but no longer knows that: the actor releases the seat, and the join asks again
	Overtaken
)

// Claim decides either attach of a join by m's user.
func (p *Part) Claim(m *member.Member, a *peer.Attach) Verdict {
	s := p.ownSeat(m)
	takes := a.Seat.Has(peer.SeatTake)
	isLatest := takes || len(s.joins) > 0 && s.joins[len(s.joins)-1] == a.Member
	hasPlayed := m.Instance == a.Instance && m.Applied > 0
	switch {
	case p.IsOvertaken(m, a):
		return Overtaken
	case p.isChanging(m, a.Instance):
		return Pending
	case isLatest:
		return Granted
	case hasPlayed && m.IsBound(): // its leave may be on the way
		return Pending
	case hasPlayed:
		return Forgotten
	}
	s.joins = recent.Append(s.joins, a.Member, maxRecent)
	return Granted
}

// IsOvertaken reports whether a is an attempt of a join that has been granted m, as has a later join.
func (p *Part) IsOvertaken(m *member.Member, a *peer.Attach) bool {
	joins := p.ownSeat(m).joins
	i := slices.Index(joins, a.Member)
	return i >= 0 && i < len(joins)-1
}

// isChanging reports whether a client has to wait for the store or for a transfer before it may hold m.
func (p *Part) isChanging(m *member.Member, client wire.Instance) bool {
	s := p.ownSeat(m)
	s.former = slices.DeleteFunc(s.former, func(h holder) bool { return p.env.Commit.Durable(h.lost) })
	if len(s.former) >= maxRecent || slices.ContainsFunc(s.former, func(h holder) bool { return h.client == client }) {
		p.env.Commit.Hurry(s.former[len(s.former)-1].lost)
		return true
	}
	return p.members.Out.HoldsRemovalOf(m.WireID) || p.members.Transit.In.AwaitsSource(m.WireID)
}

// Loses records that m's holder is losing it. p may be nil.
func (p *Part) Loses(m *member.Member) {
	if p == nil || m.Instance == (wire.Instance{}) || !p.members.OwnsSeat(m) {
		return
	}
	p.env.Commit.Changed()
	s := p.ownSeat(m)
	s.former = slices.DeleteFunc(s.former, func(h holder) bool { return h.client == m.Instance || p.env.Commit.Durable(h.lost) })
	s.former = recent.Append(s.former, holder{m.Instance, p.env.Commit.Current()}, maxRecent)
}

// Released reports whether a client has held m, and none does now. saved is set once that is durable. p may be nil.
func (p *Part) Released(m *member.Member) (released, saved bool) {
	if p == nil || m == nil || m.Instance != (wire.Instance{}) || !m.HasCome() || p.members.Transit.In.IsNewcomer(m.WireID) {
		return false, false
	}
	former := p.ownSeat(m).former
	return true, len(former) == 0 || p.env.Commit.Durable(former[len(former)-1].lost)
}

// Forget implements part.Part.
func (p *Part) Forget(id wire.MemberID) { delete(p.seats, id) }

// Save implements part.Part.
func (p *Part) Save(b *checkpoint.Body) {
	b.Seated = p.seated
	if b.Live == nil { // which has them otherwise
		b.Absences = p.members.AppendAbsences(nil)
	}
}

// Restore implements part.Part.
func (p *Part) Restore(b *checkpoint.Body) error {
	p.seated = b.Seated
	p.members.RestoreAbsences(b.Absences)
	return nil
}
