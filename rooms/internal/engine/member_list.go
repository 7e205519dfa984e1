package engine

import (
	"time"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/base/cluster/history"
	"github.com/limpet-games/limpet/rooms/internal/actor"
	"github.com/limpet-games/limpet/wire"
)

// memberList is an immutable snapshot of a room's members. It lets operators find a player without waiting for any
// room's loop.
type memberList struct {
	changes uint32               // the actor's change count at the snapshot
	next    time.Time            // earliest time of the next snapshot
	places  []actor.MemberStatus // in join order
	sleeper *actor.Room          // replaces places while the room sleeps, and so cannot change
}

// Members of large rooms change constantly, so their list is published only once per second.
const (
	largeMemberList    = 500
	memberListInterval = time.Second
)

// publishMembers publishes the members if they have changed, and records the changes that gateways cannot see.
func (r *room) publishMembers() {
	if !r.membersChanged() {
		return
	}
	var before memberList
	if r.status.members != nil {
		before = *r.status.members
	}
	now := time.Now()
	if now.Before(before.next) {
		return
	}
	l := &memberList{changes: r.actor.MemberChanges(), places: r.actor.UpdateMemberStatuses(before.places, before.changes)}
	if len(l.places) > largeMemberList {
		l.next = now.Add(memberListInterval)
	}
	r.noteChanges(before.places, l.places)
	r.setMemberList(l)
}

// dropMemberList makes readers use the actor directly, before the room sleeps.
func (r *room) dropMemberList() {
	if l := r.status.members; l != nil && !r.membersChanged() {
		r.setMemberList(&memberList{changes: l.changes, sleeper: r.actor})
	}
}

// renewMemberList publishes a snapshot again, before a sleeping room resumes.
func (r *room) renewMemberList() {
	if l := r.status.members; l != nil && l.sleeper != nil {
		r.setMemberList(&memberList{changes: l.changes, places: r.actor.MemberStatuses()})
	}
}

func (r *room) setMemberList(l *memberList) {
	r.status.mu.Lock()
	defer r.status.mu.Unlock()
	r.status.members = l
}

func (r *room) membersChanged() bool {
	l := r.status.members
	return l == nil && r.actor.MemberChanges() > 0 || l != nil && l.changes != r.actor.MemberChanges()
}

// memberListAt returns when a deferred snapshot is due, or zero.
func (r *room) memberListAt() time.Time {
	if r.status.members == nil || !r.membersChanged() {
		return time.Time{}
	}
	return r.status.members.next
}

// noteChanges compares two member lists in join order. Gateways record the events of connected members.
func (r *room) noteChanges(before, after []actor.MemberStatus) {
	lostGateway := r.calls.lag.lostGateway
	r.calls.lag.lostGateway = nil
	for i := range before {
		was := &before[i]
		if len(after) > 0 && after[0].Member == was.Member {
			switch is := &after[0]; {
			case !was.IsAway() && is.IsAway(), lostGateway[is.Member] != "": // the latter may still count as connected
				why := "the seat is held for " + r.kind.Grace.String()
				if cause := lostGateway[is.Member]; cause != "" {
					why = cause + "; " + why
				}
				r.note(history.Away, is, why)
			case !is.IsAway() && was.Conn != is.Conn:
				r.logMember(is, "member reconnected", "")
			}
			after = after[1:]
		} else if was.IsAway() {
			why := "membership ended"
			if e := r.actor.WhyGone(was.Member); e != nil {
				why = e.Error()
			}
			r.note(history.Left, was, why)
		}
	}
	for i := range after {
		r.logMember(&after[i], "member joined", "")
	}
}

// noteLostPort remembers the members of a port whose link broke. Their gateway may be unable to record why they are away.
func (r *room) noteLostPort(p *port) {
	if !p.lost {
		return
	}
	l, gateway, now := &r.calls.lag, directory.NodeID(p.link.Peer()).Name(), time.Now()
	why := gateway + " crashed or lost its link to the room's host"
	if _, stall := r.host.Supervisor.lag.stalls.Ends(now); now.Sub(stall) < time.Second {
		why = hostStalled + ", and lost its link to " + gateway
	}
	for _, m := range r.actor.MembersAt(p) {
		if l.lostGateway == nil {
			l.lostGateway = map[wire.MemberID]string{}
		}
		l.lostGateway[m] = why
	}
}

func (r *room) note(what history.What, p *actor.MemberStatus, text string) {
	r.host.cfg.History.Add(history.Event{What: what, Room: string(r.id), Member: uint64(p.Member), User: p.User(),
		Conn: p.Conn.String(), Text: text})
	r.logMember(p, "member "+string(what), text)
}

// logMember logs a member's event at debug level. At other levels it costs nothing.
func (r *room) logMember(p *actor.MemberStatus, what, why string) {
	e := r.host.log.Debug()
	if !e.Enabled() {
		return
	}
	e.Str("room", string(r.id)).Uint64("epoch", uint64(r.claim.Epoch)).Uint64("member", uint64(p.Member)).Stringer("conn", p.Conn)
	if user := p.User(); user != "" {
		e.Str("user", user)
	}
	if why != "" {
		e.Str("why", why)
	}
	e.Msg(what)
}

// Members returns the members as the room last published them, in join order. In a large room they may be a second old, and
// MembersAreCurrent tells that. The caller must not modify them.
func (i Instance) Members() []actor.MemberStatus {
	r := i.r
	r.status.mu.Lock()
	defer r.status.mu.Unlock()
	switch l := r.status.members; {
	case l == nil:
		return nil
	case l.sleeper != nil: // renewMemberList waits for the lock
		return l.sleeper.MemberStatuses()
	default:
		return l.places
	}
}

// MembersAreCurrent reports whether a result of Instance.Members is that of the room's last step.
func MembersAreCurrent(list []actor.MemberStatus) bool { return len(list) <= largeMemberList }
