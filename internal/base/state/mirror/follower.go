package mirror

import (
	"slices"
	"unsafe"
)

// Moment identifies a period in which a collection does not change. The zero Moment equals no other, nor itself.
type Moment uint64

// Follower is a mirror that need not scan its collection if another mirror, its leader, has scanned it at the same moment. It
// then updates only the rows that have been reported since the two last agreed.
type Follower struct {
	mirror *Mirror
	leader *Mirror
	covers bool   // the leader compares all that the follower does
	heard  uint64 // the leader's count of updates, as of moment
	moment Moment // of the leader's last scan

	// Invariant: if inStep is set, both mirrors have the same copy of each row whose key is not in keys.
	inStep bool
	keys   []Key
}

// NewFollower returns a follower of an empty collection, without a leader.
func NewFollower(s *Shape) *Follower { return &Follower{mirror: New(s)} }

// Volatile returns the number of volatile rows.
func (f *Follower) Volatile() int { return f.mirror.volatile }

// Hear takes the result of a Scan of another mirror, which becomes the leader.
func (f *Follower) Hear(leader *Mirror, changes []Change, now Moment) {
	if leader != f.leader {
		f.leader, f.covers, f.inStep = leader, leader.shape.covers(f.mirror.shape), false
	}
	f.inStep = f.inStep && leader.updates == f.heard+1
	f.heard, f.moment = leader.updates, now
	f.note(changes)
}

// note adds rows to keys. If they outnumber the collection's, a scan is cheaper.
func (f *Follower) note(changes []Change) {
	if f.inStep = f.inStep && len(f.keys)+len(changes) <= f.mirror.n; !f.inStep {
		f.keys = nil
		return
	}
	for _, c := range changes {
		f.keys = append(f.keys, c.Key)
	}
}

// Scan is like [Mirror.Scan]. scanned is false if the leader has saved it the work.
func (f *Follower) Scan(p unsafe.Pointer, now Moment) (changes []Change, scanned bool) {
	at, n := f.mirror.shape.Locate(p)
	leaderIsCurrent := f.covers && now != 0 && now == f.moment && f.leader.updates == f.heard && f.leader.at == at && f.leader.n == n
	if scanned = !leaderIsCurrent || !f.inStep; scanned {
		changes = f.mirror.Scan(p)
	} else {
		slices.SortFunc(f.keys, Key.Compare)
		changes = f.mirror.Check(p, slices.Compact(f.keys))
	}
	if leaderIsCurrent {
		clear(f.keys)
		f.inStep, f.keys = true, f.keys[:0]
	} else {
		f.note(changes)
	}
	return changes, scanned
}

// covers reports whether a mirror of shape s reports each change that one of another shape does.
func (s *Shape) covers(other *Shape) bool {
	return s.of == other.of && s.row.covers(other.row, map[[2]*layout]bool{})
}

// covers is like Shape.covers, for two layouts of one type. assumed has the pairs that have been entered, as types may be recursive.
func (l *layout) covers(other *layout, assumed map[[2]*layout]bool) bool {
	pair := [2]*layout{l, other}
	if l.volatile || assumed[pair] {
		return true
	}
	assumed[pair] = true
	for _, r := range other.refs {
		i := slices.IndexFunc(l.refs, func(own ref) bool { return own.offset == r.offset })
		if i < 0 {
			return false
		}
		if to := l.refs[i].to; to != nil && (r.to == nil || !to.covers(r.to, assumed)) {
			return false
		}
	}
	return !other.volatile
}
