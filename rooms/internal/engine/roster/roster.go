// Package roster publishes a room's members, so that other goroutines can find a player without waiting for any room's loop.
// It also records the changes of members that gateways cannot see.
//
// These invariants hold:
//
//  1. A published list never changes. It is that of the room's last step or, in a large room, at most a second old.
//  2. A sleeping room holds no list. Readers then ask the room itself, which cannot change before [Roster.Wake] has returned.
package roster

import (
	"slices"
	"sync"
	"time"

	"github.com/limpet-games/limpet/internal/base/sys/prefetch"
	"github.com/limpet-games/limpet/rooms/internal/actor/member"
	"github.com/limpet-games/limpet/wire"
)

// Members of large rooms change constantly, so their list is published only once per second.
const (
	largeList     = 500
	largeInterval = time.Second
)

// IsCurrent reports whether a result of [Roster.Members] is that of the room's last step.
func IsCurrent(members []member.Status) bool { return len(members) <= largeList }

// Room is what a [Roster] reads of its room. An *actor.Room implements it.
type Room interface {
	Roster() *member.Roster
	WhyGone(wire.MemberID) *wire.Error
}

// Roster is the list of one instance's members. The zero value is empty. Any goroutine may call Members and Has, and the
// room's loop calls the other methods.
type Roster struct {
	mu   sync.Mutex
	list *list // nil until the first member; the loop alone replaces it, under mu

	// lostGateway holds why members lost their gateway, until the history has them.
	lostGateway map[wire.MemberID]string
}

// list is an immutable snapshot of a room's members.
type list struct {
	changes uint32          // the room's change count at the snapshot
	next    *time.Time      // earliest time of the next snapshot; nil in a small room
	members []member.Status // in join order
	sleeper Room            // replaces members while the room sleeps
}

// Prefetch loads what each step uses into the CPU's cache.
func (r *Roster) Prefetch() { prefetch.Value(r.list) }

// IsBehind reports whether the room has changed since the last list, given its change count.
func (r *Roster) IsBehind(changes uint32) bool {
	if r.list == nil {
		return changes > 0
	}
	return r.list.changes != changes
}

// Publish publishes the members of a room that IsBehind, unless that must wait until Next, and records what has changed.
func (r *Roster) Publish(room Room, to Recorder) {
	var before list
	if r.list != nil {
		before = *r.list
	}
	now := time.Now()
	if before.next != nil && now.Before(*before.next) {
		return
	}
	l := &list{changes: room.Roster().Changes(), members: room.Roster().UpdateStatuses(before.members, before.changes)}
	if len(l.members) > largeList {
		l.next = new(now.Add(largeInterval))
	}
	to.compare(room, before.members, l.members, r.lostGateway)
	r.lostGateway = nil
	r.set(l)
}

// Next returns when a deferred list is due, or zero.
func (r *Roster) Next(changes uint32) time.Time {
	if r.list == nil || r.list.next == nil || !r.IsBehind(changes) {
		return time.Time{}
	}
	return *r.list.next
}

// LostGateway remembers why members are away, which their gateway may be unable to record.
func (r *Roster) LostGateway(members []wire.MemberID, why string) {
	for _, m := range members {
		if r.lostGateway == nil {
			r.lostGateway = map[wire.MemberID]string{}
		}
		r.lostGateway[m] = why
	}
}

// Sleep makes readers use the room directly, before it sleeps.
func (r *Roster) Sleep(room Room) {
	if l := r.list; l != nil && !r.IsBehind(room.Roster().Changes()) {
		r.set(&list{changes: l.changes, sleeper: room})
	}
}

// Wake publishes a list again, before a sleeping room resumes.
func (r *Roster) Wake() {
	if l := r.list; l != nil && l.sleeper != nil {
		r.set(&list{changes: l.changes, members: l.sleeper.Roster().Statuses()})
	}
}

func (r *Roster) set(l *list) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.list = l
}

// Members returns the members in join order. The caller must not modify them.
func (r *Roster) Members() []member.Status {
	r.mu.Lock()
	defer r.mu.Unlock()
	switch l := r.list; {
	case l == nil:
		return nil
	case l.sleeper != nil: // Wake waits for the lock
		return l.sleeper.Roster().Statuses()
	default:
		return l.members
	}
}

// Has searches the result of Members without allocating it.
func (r *Roster) Has(id wire.MemberID) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	switch l := r.list; {
	case l == nil:
		return false
	case l.sleeper != nil:
		return l.sleeper.Roster().Get(id) != nil
	default:
		return slices.ContainsFunc(l.members, func(m member.Status) bool { return m.Member == id })
	}
}
