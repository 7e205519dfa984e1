package engine

import (
	"context"
	"hash/maphash"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/internal/base/reason"
	"github.com/limpet-games/limpet/wire"
)

// This file is the host's part in giving players the seats that they have already. The room's is in actor/reclaim.go.

// offerSeat reports whether the room has responded to a join because its user has a seat.
func (r *room) offerSeat(now time.Time, p *port, a *peer.Attach) bool {
	seeks := a.Seat.Has(peer.SeatReclaim) || r.kind.UserSeats && a.Why == peer.WhyJoin && !peer.IsSpectator(a.Member)
	if !seeks || !slices.Contains(r.host.table.names.of(a.User), r) { // the index saves a new player from visiting all members
		return false
	}
	response := r.actor.OfferSeat(now, p, a)
	if response == reason.HeldSeat {
		r.reserved.Release(a.Member)
	}
	return response != reason.None
}

// SeatsOf returns a user's seats in the live rooms of a kind. If user is empty, it returns those of the member, for which it
// visits all those rooms. It waits for rooms that are being restored, but not for any room's loop.
func (m matchmaking) SeatsOf(ctx context.Context, kind, user string, member wire.MemberID) (seats []directory.Seat) {
	for _, restored := range m.table.restoring(kind) {
		await(ctx, restored)
	}
	candidates := m.table.names.of(user)
	if user == "" {
		candidates = m.table.all()
	}
	for _, r := range candidates {
		if r.kind.Name != kind || r.hasEnded() || (user == "" && !r.members.Has(member)) {
			continue
		}
		for _, p := range r.members.Members() {
			if p.Member == member || (user != "" && p.User() == user) {
				seats = append(seats, directory.Seat{Room: r.id, Labels: r.want().Labels, Member: p.Member, Held: p.IsAway()})
			}
		}
	}
	return seats
}

// HasMoved reports whether a room is among the last maxRedirects that have migrated from this host.
func (m matchmaking) HasMoved(id wire.RoomID) bool {
	to, _ := m.redirects.find(id) // however long ago
	return to.Room != ""
}

// restoring returns the done channels of a kind's activations that cannot create their room.
func (t *roomTable) restoring(kind string) (all []chan struct{}) {
	t.mu.RLock()
	defer t.mu.RUnlock()
	for _, f := range t.pending {
		if f.id.Kind() == kind && (f.mode == wire.ModeJoin || f.mode == wire.ModeAny) { // see expectAll
			all = append(all, f.done)
		}
	}
	return all
}

// of returns the rooms that may have a member with the given name.
func (x *nameIndex) of(name string) []*room {
	x.mu.Lock()
	defer x.mu.Unlock()
	return slices.Clone(x.rooms[maphash.String(nameSeed, name)])
}

// AwayUsers yields the users of the disconnected members in the live rooms of a kind and pool.
func (m matchmaking) AwayUsers(kind, pool string, yield func(user string) bool) {
	for _, r := range m.table.holding.all() {
		if r.kind.Name != kind || r.want().Labels[wire.PoolLabel] != pool {
			continue
		}
		for _, p := range r.members.Members() {
			if p.IsAway() && p.User() != "" && !yield(p.User()) {
				return
			}
		}
	}
}

// holdingRooms is the set of live rooms that hold seats for disconnected members. It is safe for concurrent use, and its
// zero value is empty.
type holdingRooms struct {
	mu    sync.Mutex
	rooms map[*room]struct{} // guarded by mu
}

func (s *holdingRooms) set(r *room, holds bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !holds || r.hasEnded() { // an abandoned call may outlive the instance
		delete(s.rooms, r)
		return
	}
	if s.rooms == nil {
		s.rooms = map[*room]struct{}{}
	}
	s.rooms[r] = struct{}{}
}

func (s *holdingRooms) all() []*room {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Collect(maps.Keys(s.rooms))
}
