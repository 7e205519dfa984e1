package gateway

import (
	"crypto/rand"
	"encoding/binary"
	"fmt"
	"sync"
	"time"

	"github.com/limpet-games/limpet/gateway/internal/join"
	"github.com/limpet-games/limpet/gateway/internal/ratelimit"
	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/wire"
)

// This file decides which member a join is, and whether it may have a new seat or only one that is its player's already.
//
// Invariant: the member's ID is a function of the client's request, so a room recognizes every attempt, through any gateway.

const (
	// repeatedGeneration is above that of a first attempt, so that the host tells their connections apart.
	repeatedGeneration wire.Generation = 2
	// barredSearchRate limits the searches for joins that may not have a new seat, per second.
	barredSearchRate = 50
)

// identify gives a join its member ID and the flags of its key.
func (q *request) identify(key wire.JoinKey) {
	c := q.c
	if q.Repeatable = key.ID != (wire.Instance{}); q.Repeatable {
		q.Member = c.g.deriveMember(fmt.Appendf(nil, "join %x %x %q %s", c.Instance[:], key.ID[:], c.id.User, q.Lookup.Room))
	} else {
		q.Member, key.Flags = newMember(), key.Flags&^wire.JoinRepeated
	}
	q.setFlags(key.Flags)
}

func (q *request) setFlags(f wire.JoinFlags) {
	if f&wire.JoinRepeated != 0 {
		q.Seat, q.Generation = q.Seat|peer.SeatRepeated, repeatedGeneration
	}
	if f&wire.JoinReclaim != 0 && q.c.id.User != "" {
		q.Seat |= peer.SeatReclaim
	}
}

// deriveMember returns the member ID for a request. Without the key, a client could search for a request that gives it the
// ID of another player.
func (g *Gateway) deriveMember(request []byte) wire.MemberID {
	return max(1, wire.MemberID(binary.BigEndian.Uint64(g.auth.keys.Load().Digest(request)))&wire.MaxMemberID)
}

// authorize returns an error if the client may not join a room, or with an empty name any room of a kind.
func (q *request) authorize(kind, name string) *wire.Error {
	if e := q.c.id.mayJoin(kind, name); e != nil {
		if q.c.id.mayBeIn(kind, name) != nil {
			return e
		}
		q.Seat &^= peer.SeatReclaim // an expired ticket only completes the join that it has begun
		return q.bar(e)
	}
	return q.bar(q.c.g.closedKind(kind))
}

// bar handles a reason, which may be nil, why a join cannot have a new seat. It returns nil if the request goes on.
func (q *request) bar(e *wire.Error) *wire.Error {
	if e == nil || q.Barred != nil {
		return nil
	}
	if !q.MaySearch() {
		return e
	}
	q.Barred = e
	return nil
}

// MaySearch reports whether a join that cannot have a new seat now may look for its own. Any newcomer can ask for that,
// so the rate is limited.
func (q *request) MaySearch() bool {
	return join.MayHaveOwnSeat(q.Member, q.Seat) && q.c.g.admission.searches.allow(q.c.Since(time.Now()))
}

// seatSearches enforces barredSearchRate.
type seatSearches struct {
	mu     sync.Mutex
	bucket ratelimit.Bucket // guarded by mu
}

func (s *seatSearches) allow(now time.Duration) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.bucket.Allow(now, barredSearchRate)
}

// joinNames implements join.Names.
type joinNames struct{ g *Gateway }

func (n joinNames) NextMember(lost wire.MemberID) wire.MemberID {
	return n.g.deriveMember(fmt.Appendf(nil, "after %d", lost))
}

func (joinNames) NewRoom() string {
	var random [8]byte
	rand.Read(random[:])
	return roomName(random[:])
}

// newMember returns a random member ID. Collisions are negligible.
func newMember() wire.MemberID {
	for {
		var b [8]byte
		rand.Read(b[:])
		if m := wire.MemberID(binary.BigEndian.Uint64(b[:])) & wire.MaxMemberID; m != 0 {
			return m
		}
	}
}
