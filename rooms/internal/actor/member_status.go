package actor

import (
	"time"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/wire"
)

// MemberStatus is a snapshot of a membership, for operators' queries. The host
// keeps one for every member.
type MemberStatus struct {
	Member   wire.MemberID
	Conn     peer.ConnID // the current or last connection
	identity *identity
	away     int64 // time of disconnection in Unix ns; 0 if connected
}

// User returns the name under which the member was admitted.
func (p *MemberStatus) User() string { return p.identity.user }

// IsAway reports whether the member has no connection.
func (p *MemberStatus) IsAway() bool { return p.away != 0 }

// AwayFor returns how long the member has been disconnected, by the host's
// clock.
func (p *MemberStatus) AwayFor(now time.Time) time.Duration {
	return max(0, now.Sub(time.Unix(0, p.away)))
}

// MemberChanges returns a counter of joins, leaves, disconnects and reconnects.
func (r *Room) MemberChanges() uint32 { return r.memberChanges }

// MemberStatuses lists the members in the order in which they joined.
func (r *Room) MemberStatuses() []MemberStatus {
	if len(r.members) == 0 {
		return nil
	}
	all := make([]MemberStatus, 0, len(r.members))
	for _, m := range r.order {
		if !m.gone {
			all = append(all, r.memberStatus(m))
		}
	}
	return all
}

// UpdateMemberStatuses returns MemberStatuses, given the result from when
// MemberChanges was changes. If members have only joined since, it appends them
// without visiting the others. It never changes the elements of before.
func (r *Room) UpdateMemberStatuses(before []MemberStatus, changes uint32) []MemberStatus {
	joined := r.order[min(len(before), len(r.order)):]
	if r.holes > 0 || r.memberChanges-changes != uint32(len(joined)) {
		return r.MemberStatuses()
	}
	for _, m := range joined {
		before = append(before, r.memberStatus(m))
	}
	return before
}

func (r *Room) memberStatus(m *member) MemberStatus {
	p := MemberStatus{Member: m.id, Conn: m.conn, identity: m.identity}
	if a := r.away.of[m]; a != nil {
		p.away = r.hostTime(a.since).UnixNano()
	}
	return p
}

// MembersAt lists the members that are connected through a port.
func (r *Room) MembersAt(p Port) (all []wire.MemberID) {
	if q := r.out.port(p); q != nil {
		for _, m := range q.members {
			all = append(all, m.id)
		}
	}
	return all
}

// Stopped reports whether the room was restored from the final checkpoint of a
// clean stop, as opposed to one before a crash.
func (r *Room) Stopped() bool { return r.origin.followsCleanStop() }

// WhyGone returns the reason why a membership ended, or nil if the room has no
// record of it.
func (r *Room) WhyGone(m wire.MemberID) *wire.Error {
	if r.ending.on {
		return wire.Refuse(wire.CodeRoomClosed, r.closeReason())
	}
	e := r.checkReturn(m)
	if e != nil && e.Code == wire.CodeBusy { // the member itself gets this error until its removal is durable
		return wire.Refuse(wire.CodeKicked, r.kickedFor(m))
	}
	return e
}
