package poison

import (
	"encoding/binary"
	"slices"

	"github.com/limpet-games/limpet/rooms/internal/save/commit"
	"github.com/limpet-games/limpet/wire"
)

// Members tells a List who is in the room.
type Members interface{ Has(wire.MemberID) bool }

// List holds the failed inputs and calls of a room, oldest first.
type List struct {
	ids     []ID
	evicted map[ID]bool // see evict

	commit    *commit.Log
	members   Members
	journaled bool // the room's kind is
}

// NewList returns an empty list.
func NewList(journaled bool, members Members, log *commit.Log) List {
	return List{commit: log, members: members, journaled: journaled}
}

// All returns what a checkpoint has of the list. It must not be modified.
func (l *List) All() []ID { return l.ids }

// Empty reports whether no call is skipped.
func (l *List) Empty() bool { return len(l.ids) == 0 }

// maxIDs limits the failed inputs and calls in a checkpoint; see evict.
const maxIDs = 64

// Add adds a failure, unless the list covers it.
func (l *List) Add(p ID) {
	if l.Has(p) || p.N == callInput && (l.Has(p.Passed()) || !p.Retried() && l.Skips(p)) {
		return
	}
	if len(l.ids) >= maxIDs {
		l.evict()
	}
	l.ids = append(l.ids, p)
	l.commit.Changed()
}

// AddNoted adds the failures that the host knows, and requests a checkpoint with them.
func (l *List) AddNoted(noted []ID) {
	for _, p := range noted {
		l.Add(p)
		l.commit.Unjournaled()
	}
}

// evict removes the oldest entry that is not needed for good. Any number of actions may fail before the room gets past
// the first of them, so this instance still skips those, and the Leave of a member stays until that member has left.
func (l *List) evict() {
	awaitsLeave := func(p ID) bool { return l.members.Has(p.Member) && p == OfCall(Leave, p.Member, "", 0) }
	i := slices.IndexFunc(l.ids, func(p ID) bool { return !p.Lasting() && !p.namesBuild() && !awaitsLeave(p) })
	if i < 0 && slices.ContainsFunc(l.ids, awaitsLeave) {
		return
	}
	i = max(i, 0)
	if p := l.ids[i]; p.N < callInput {
		if l.evicted == nil {
			l.evicted = map[ID]bool{}
		}
		l.evicted[p] = true
	}
	l.ids = slices.Delete(l.ids, i, i+1)
}

// Has reports whether exactly p has failed.
func (l *List) Has(p ID) bool { return slices.Contains(l.ids, p) || l.evicted[p] }

// Skips reports whether a call is skipped, individually or by a wider
// entry.
func (l *List) Skips(p ID) bool {
	return l.Has(p) || l.Has(p.Passed()) || l.Has(p.always()) || l.Has(p.forAll())
}

// Forget drops the entries of a removed member, except for its join and
// its Leave, which is still to be called.
func (l *List) Forget(id wire.MemberID) {
	kept := l.ids[:0]
	for _, q := range l.ids {
		if q.Member != id || q.N == 0 || q == OfCall(Leave, id, "", 0) {
			kept = append(kept, q)
		}
	}
	l.ids = kept
}

// maxSkippedCalls is the number of individual failures of a method after which
// all its calls are skipped.
const maxSkippedCalls = 4

// Widened returns what to skip if p fails: first that occurrence, then all
// occurrences for the same member or name, and finally all calls of the method.
// This ends a crash loop. Leave is never widened, because it is called only
// once per member.
func (l *List) Widened(p ID) ID {
	if Kind(p.Instance[0]) == Leave {
		return p
	}
	apart, again := 0, false
	for _, q := range l.ids {
		if q.N >= callInput && q.Instance[0] == p.Instance[0] && !l.isAhead(q) {
			apart++
			again = again || q.always() == p.always()
		}
	}
	switch {
	case apart >= maxSkippedCalls:
		return p.forAll()
	case again:
		return p.always()
	}
	return p
}

// isAhead reports whether a journaled room has yet to reach a failed call
// again. A replay must skip the same calls as the original, so a failure
// affects other occurrences only after its own has been skipped.
func (l *List) isAhead(p ID) bool {
	return l.journaled && p.N == callInput && p != p.always()
}

// Settles reports whether skipping the call p eventually ends a crash loop. It does not if the room's failed calls never
// recur, because their cause is lost in each crash.
func (l *List) Settles(p ID) bool {
	ahead := 0
	for _, q := range l.ids {
		if l.isAhead(q) && q.Instance[0] == p.Instance[0] {
			ahead++
		}
	}
	return ahead < maxSkippedCalls
}

// MarkSkipped records that a journaled room has reached a failed call again.
func (l *List) MarkSkipped(p ID) {
	if i := slices.Index(l.ids, p); i >= 0 && l.isAhead(p) {
		l.ids = slices.Delete(l.ids, i, i+1)
		wide := l.Widened(p)
		if wide == p {
			wide = p.Passed()
		}
		l.Add(wide)
	}
}

// MarkOvertaken is MarkSkipped for the failed calls that a journaled room will never reach again, because a member's
// generation is about to rise. That happens if its client resumes before the restored room repeats Dropped.
func (l *List) MarkOvertaken(id wire.MemberID, from, to wire.Generation) {
	for _, p := range slices.Clone(l.ids) {
		occasion := binary.BigEndian.Uint64(p.Instance[8:]) // of a call for a member, its generation
		if p.Member == id && l.isAhead(p) && uint64(from) <= occasion && occasion < uint64(to) {
			l.MarkSkipped(p)
		}
	}
}

// Take reports whether p has failed, and marks that failure as handled. A room without a
// journal does not repeat its events exactly, so there any failure with the same name counts, and
// after several, any failure of the method.
func (l *List) Take(p ID) bool {
	found, open := -1, 0
	for i, q := range l.ids {
		switch {
		case q == p:
			l.ids[i] = q.Passed()
			return true
		case q.N != callInput || q.Instance[0] != p.Instance[0] || q.Lasting() || l.journaled:
		case q.always() == p.always():
			found = i
		default:
			if open++; open >= maxSkippedCalls && found < 0 {
				found = i
			}
		}
	}
	if found >= 0 {
		l.ids[found] = l.ids[found].Passed()
	}
	return found >= 0
}

// TakeRetries returns the retries that have failed, and marks those failures as handled.
func (l *List) TakeRetries() (failed []ID) {
	for i, p := range l.ids {
		if p.IsRetry() {
			l.ids[i], failed = p.Passed(), append(failed, p)
		}
	}
	return failed
}

// Pardon drops the lasting entries that builds other than this one have caused, and adds the remaining failures that the
// host has noted. writer is the build that has written the room's journal. It is nil if there is none.
func (l *List) Pardon(noted []ID, build string, writer *string) {
	all := slices.Concat(l.ids, noted)
	ownFailure := func(p ID) bool {
		switch {
		case slices.Contains(all, p.FailedIn(build)):
			return true
		case writer != nil && !slices.Contains(noted, p): // MarkSkipped has added it, and names no build
			return *writer == build
		}
		return !slices.ContainsFunc(all, ID.namesBuild)
	}
	var own []ID
	for _, p := range all {
		if p.Lasting() && ownFailure(p) {
			own = append(own, p, p.FailedIn(build))
		}
	}
	pardoned := func(p ID) bool { return (p.Lasting() || p.namesBuild()) && !slices.Contains(own, p) }
	if slices.ContainsFunc(l.ids, pardoned) {
		l.ids = slices.DeleteFunc(l.ids, pardoned)
		l.commit.Unjournaled()
	}
	l.AddNoted(slices.DeleteFunc(slices.Clone(noted), pardoned))
}
