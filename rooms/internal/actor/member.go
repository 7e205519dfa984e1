package actor

import (
	"time"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/wire"
)

// member is the record of one membership. A host has many, most of them idle,
// so rarely used data is behind pointers.
type member struct {
	// The fields that every input and ack uses come first, for cache locality.
	id       wire.MemberID
	port     *port           // nil while disconnected or joining
	gen      wire.Generation // generation of the current connection
	proved   wire.Generation // highest generation that the client is known to have received
	applied  wire.Input
	durable  wire.Input
	delta    int64  // its reliable message count minus output.toAll
	stamp    uint64 // equals output.stamp if it is in the marked audience
	slot     int32  // index in port.members
	unacked  bool   // queued in acks.dirty
	gone     bool
	room     *Room
	instance wire.Instance
	joined   wire.Seq    // the room's sequence when it joined
	identity *identity   // immutable
	conn     peer.ConnID // the current or last connection; 0 if this host has seen none
}

// identity holds the contents of a member's token, and tells its join from others.
type identity struct {
	user   string
	claims []byte // from the current connection
	seat   string // the seat that the join token named, or ""

	joinData peer.Digest // see same_join.go
}

// anonymous is the shared identity of members without any token data.
var anonymous identity

func newIdentity(user string, claims []byte, seat string) *identity {
	if user == "" && len(claims) == 0 && seat == "" {
		return &anonymous
	}
	return &identity{user: user, claims: claims, seat: seat}
}

// withClaims returns the identity with the claims of another connection.
func (p *identity) withClaims(claims []byte) *identity {
	return newIdentity(p.user, claims, p.seat).withJoinData(p.joinData)
}

// gap records the last Expect frame sent to a member.
type gap struct {
	next wire.Input
	at   time.Time
}

func (r *Room) newMember(id wire.MemberID, p *identity) *member {
	return &member{room: r, id: id, identity: p}
}

// count returns the number of reliable messages that have been addressed to the
// member.
func (m *member) count() uint64 { return uint64(int64(m.room.out.toAll) + m.delta) }

// durableInput returns the last input that the client no longer needs to keep.
func (m *member) durableInput() wire.Input {
	if m.room.commit.Checkpointed() {
		return m.durable
	}
	return m.applied
}

// addMember adds m to the members.
func (r *Room) addMember(m *member) {
	r.share.NoteJoin()
	r.members[m.id] = m
	r.order = append(r.order, m)
	r.out.noteTab(m)
	r.listingChanged()
	r.memberChanges++
	r.noteNames(m)
}

// removeMember removes m without calling the handler.
func (r *Room) removeMember(m *member) {
	m.gone = true
	r.holes++
	r.out.noteTab(m)
	r.rememberUser(m.identity.user)
	delete(r.members, m.id)
	delete(r.gaps, m.id)
	delete(r.takenOver, m.id)
	r.seating.forget(m.id)
	r.away.remove(m)
	m.detach()
	r.unbind(m)
	r.forgetPoison(m.id)
	delete(r.cfg.actions.senders, m.id)
	r.eachPart(usedParts, func(p part) { p.forget(m.id) })
	if !r.transfers.out.Has(m.id) { // a transferred member may reconnect to fetch its responses
		r.responses.forget(m.id, maxInput)
	}
	r.listingChanged()
	r.memberChanges++
}

// Members calls yield for every member, in the order in which they joined.
func (r *Room) Members(yield func(rooms.Member) bool) {
	for i, n := 0, len(r.order); i < n; i++ {
		if m := r.order[i]; !m.gone && !yield(m) {
			return
		}
	}
}

// Member returns a member, or nil.
func (r *Room) Member(id rooms.MemberID) rooms.Member {
	if m := r.members[wire.MemberID(id)]; m != nil {
		return m
	}
	return nil
}

// Len returns the number of members, including disconnected ones.
func (r *Room) Len() int { return len(r.members) }

// Connected returns the number of members that are connected.
func (r *Room) Connected() int { return len(r.members) - len(r.away.of) }

// own returns this room's record for a rooms.Member, or nil.
func (r *Room) own(m rooms.Member) *member {
	if m == nil {
		return nil
	}
	if own, ok := m.(*member); ok && own.room == r {
		return own
	}
	return r.members[wire.MemberID(m.ID())]
}

// ID returns the member's ID.
func (m *member) ID() rooms.MemberID { return rooms.MemberID(m.id) }

// User returns the name under which the member was admitted.
func (m *member) User() string { return m.identity.user }

// Claims returns the claims in the token of the member's connection.
func (m *member) Claims() []byte {
	own, _, _ := peer.CutClient(m.identity.claims)
	return own
}

// Seat returns the seat that the member's token named.
func (m *member) Seat() string { return m.identity.seat }

// Connected reports whether the member has a connection.
func (m *member) Connected() bool { return m.port != nil || m.room.out.joiner == m }
