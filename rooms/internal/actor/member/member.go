// Package member holds a room's members and their connections, and sends them the room's output.
//
// A [Roster] says who is in the room, who is disconnected, and who has left. Its [Output] binds members to ports, numbers and
// addresses messages, and acknowledges inputs. Neither calls the handler or decides who may join: the actor does that.
//
// Invariants:
//
//  1. Between events, a member is either bound to one port or away. One that is bound to [Discard] is a follower: it has no
//     connection, but counts as connected.
//  2. A member's count is the number of reliable messages that have been addressed to it.
//  3. A connection learns of its member's removal only once that is durable, and receives nothing in the meantime.
package member

import (
	"cmp"
	"strconv"
	"time"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/poison"
	"github.com/limpet-games/limpet/wire"
)

// MaxInput limits input numbers, so that a skip cannot overflow the counter.
const MaxInput wire.Input = 1<<53 - 1

// Member is one membership. It implements rooms.Member. A host has many, most of them idle, so rarely used data is behind
// pointers. The fields that every input and ack uses come first, for cache locality.
type Member struct {
	port    *port  // nil while disconnected or joining
	delta   int64  // its reliable message count minus Output.toAll
	stamp   uint64 // equals Output.stamp if it is in the marked audience
	slot    int32  // index in port.members
	unacked bool   // queued in acks.dirty
	gone    bool

	Record `json:"-" cbor:"-"` // a game may encode a rooms.Member

	out *Output
}

// Record is what the room knows of a member and its client.
type Record struct {
	WireID   wire.MemberID
	Gen      wire.Generation // generation of the current connection
	Proved   wire.Generation // highest generation that the client is known to have received
	Applied  wire.Input
	Durable  wire.Input
	Instance wire.Instance
	Joined   wire.Seq    // the room's sequence when it joined
	Identity *Identity   // immutable
	Conn     peer.ConnID // the current or last connection; 0 if this host has seen none
}

// Timing answers what a game may ask about the time of a member's input.
type Timing interface {
	// Now returns the handler's time.
	Now() time.Time
	// Lag returns a member's round-trip time, and how far its view lies before Now, if the room measures them.
	Lag(*Member) (rtt, rewind time.Duration, measured bool)
	SentTime(*Member) time.Time
}

// Gone reports whether m has been removed.
func (m *Member) Gone() bool { return m.gone }

// InputID identifies m's input n among the calls that have failed.
func (m *Member) InputID(n wire.Input) poison.ID {
	return poison.ID{Member: m.WireID, Instance: m.Instance, N: n}
}

// Count returns the number of reliable messages that have been addressed to m.
func (m *Member) Count() uint64 { return uint64(int64(m.out.toAll) + m.delta) }

// durableInput returns the last input that the client no longer needs to keep.
func (m *Member) durableInput() wire.Input {
	if m.out.env.Commit.Checkpointed() {
		return m.Durable
	}
	return m.Applied
}

// PlayerKey returns a text that, where possible, is the same for all memberships of one player.
func (m *Member) PlayerKey() string {
	if m.Identity.User != "" {
		return m.Identity.User
	}
	_, address, guest := peer.CutClient(m.Identity.Claims)
	return cmp.Or(guest, address, strconv.FormatUint(uint64(m.WireID), 36))
}

// ID returns the member's ID.
func (m *Member) ID() rooms.MemberID { return rooms.MemberID(m.WireID) }

// User returns the name under which the member was admitted.
func (m *Member) User() string { return m.Identity.User }

// Claims returns the claims in the token of the member's connection.
func (m *Member) Claims() []byte {
	own, _, _ := peer.CutClient(m.Identity.Claims)
	return own
}

// Seat returns the seat that the member's token named.
func (m *Member) Seat() string { return m.Identity.Seat }

// Connected reports whether the member has a connection.
func (m *Member) Connected() bool { return m.port != nil || m.out.joiner == m }

// client returns what the gateway has added to the claims of a member that is connected or joining.
func (m *Member) client() (address, guest string) {
	if m.Connected() || m.out.roster.Transit.Joiner == m {
		_, address, guest = peer.CutClient(m.Identity.Claims)
	}
	return address, guest
}

// Address implements rooms.Address.
func (m *Member) Address() string {
	address, _ := m.client()
	return address
}

// Guest implements rooms.Guest.
func (m *Member) Guest() string {
	_, guest := m.client()
	return guest
}

// InTransit implements rooms.InTransit.
func (m *Member) InTransit() bool { return m.out.roster.Transit.Out.InTransit(m.WireID) && !m.gone }

// LedFrom implements rooms.LedFrom.
func (m *Member) LedFrom() string {
	if t := m.out.roster.Transit; t.Joiner == m {
		return string(t.From)
	}
	return ""
}

// lag is Timing.Lag, but warns once if the room measures nothing.
func (m *Member) lag() (rtt, rewind time.Duration) {
	r := m.out.roster
	rtt, rewind, measured := r.timing.Lag(m)
	if !measured && !r.lagWarned {
		r.lagWarned = true
		r.env.Log.Warn("rooms.RTT and rooms.ViewTime have no effect: set Kind.MaxRewind")
	}
	return rtt, rewind
}

// RTT implements rooms.RTT.
func (m *Member) RTT() time.Duration {
	rtt, _ := m.lag()
	return rtt
}

// ViewTime implements rooms.ViewTime.
func (m *Member) ViewTime() time.Time {
	_, rewind := m.lag()
	return m.out.roster.timing.Now().Add(-rewind)
}

// SentTime implements rooms.SentTime.
func (m *Member) SentTime() time.Time { return m.out.roster.timing.SentTime(m) }

var _ rooms.Member = (*Member)(nil)
