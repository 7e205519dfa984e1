package seating

import (
	"maps"
	"slices"
	"time"

	"github.com/limpet-games/limpet/internal/base/reason"
	"github.com/limpet-games/limpet/wire"
)

// Listing describes the room for matchmaking and room lists.
type Listing struct {
	Members, Max int
	Labels       map[string]string // must not be modified
	Expected     int               // seats reserved for transfers, or awaited by applicants
	Away         int32             // disconnected members, except those whose transfer is arriving
	Open         bool              // matchmaking may add members
	Changed      bool              // since the last call of TakeListing
	// DesertedAt is when the last connected member was disconnected, in Unix nanoseconds
	// of the host's clock. It is 0 if anybody is there, or if the kind has usualAbsence.
	DesertedAt int64
}

// usualAbsence is the Grace from which a kind's players are expected to be offline
// while they wait for others, as in correspondence chess.
const usualAbsence = time.Hour

// TakeListing returns the room's listing, and resets its Changed flag. applicants is the number of joins that wait for the
// admit function without a seat. Matchmaking must not offer the seats that they may take to others.
func (s *Seating) TakeListing(applicants int) Listing {
	in := &s.members.Transit.In
	l := Listing{
		Members: s.members.Len(), Max: s.MaxMembers(), Labels: s.labels, Expected: in.Seats(),
		Changed: s.members.TakeResized() || s.changed,
	}
	l.Expected += max(0, min(applicants, l.Max-l.Members-l.Expected))
	l.Open = s.Matches() && l.Members+l.Expected < l.Max
	if away := l.Members - s.members.Connected(); away > 0 {
		l.Away = int32(max(0, away-in.Newcomers()))
		if int(l.Away) == l.Members && s.env.Kind.Grace < usualAbsence {
			l.DesertedAt = s.env.Clock.HostTime(s.members.LastAway()).UnixNano()
		}
	}
	s.changed = false
	return l
}

// Relist records a change of the listing that another part has made.
func (s *Seating) Relist() { s.changed = true }

// noteChange records a change that affects both the listing and the checkpoint.
func (s *Seating) noteChange() {
	s.changed = true
	s.env.Commit.Changed()
}

// Matches reports whether matchmaking may add members, provided that there are
// free seats.
func (s *Seating) Matches() bool {
	hidden := s.locked || s.private || s.AwaitsCreator()
	return !hidden && !s.env.Kind.PerUser && len(s.env.Kind.Names) == 0 && s.env.Runs()
}

// Locked reports whether the room rejects new members.
func (s *Seating) Locked() bool { return s.locked }

// Private reports whether the room is hidden from matchmaking and room lists.
func (s *Seating) Private() bool { return s.private }

// Labels returns a copy of the room's labels.
func (s *Seating) Labels() map[string]string { return maps.Clone(s.labels) }

// InitLabels gives a new room its labels, which it retains.
func (s *Seating) InitLabels(labels map[string]string) { s.labels = labels }

// SetLabels replaces the room's labels. The pool is kept if labels does not
// specify one.
func (s *Seating) SetLabels(labels map[string]string) {
	labels = maps.Clone(labels)
	if pool, ok := s.labels[wire.PoolLabel]; ok && labels[wire.PoolLabel] == "" {
		if labels == nil {
			labels = map[string]string{}
		}
		labels[wire.PoolLabel] = pool
	}
	excess := wire.CheckLabels(labels)
	if excess != nil {
		labels = fitLabels(labels)
	}
	labels = wire.ClipLabels(labels)
	if s.env.ReadOnly || maps.Equal(s.labels, labels) {
		return
	}
	if excess != nil {
		s.env.Log.Warn(reason.LogLabelsCut, "err", excess)
	}
	s.labels = labels
	s.noteChange()
}

// fitLabels cuts keys and values to their limit, and keeps the pool and the first
// labels in the order of their keys. A replay gets the same result.
func fitLabels(labels map[string]string) map[string]string {
	fit := func(s string) string { return wire.Clip(wire.Text(s), wire.MaxLabelBytes) }
	kept := map[string]string{}
	if pool, ok := labels[wire.PoolLabel]; ok {
		kept[wire.PoolLabel] = fit(pool)
	}
	for _, key := range slices.Sorted(maps.Keys(labels)) {
		if _, taken := kept[fit(key)]; !taken && len(kept) < wire.MaxLabels {
			kept[fit(key)] = fit(labels[key])
		}
	}
	return kept
}

// SetLocked sets whether the room rejects new members.
func (s *Seating) SetLocked(locked bool) {
	if s.locked != locked && !s.env.ReadOnly {
		s.locked = locked
		s.noteChange()
	}
}

// SetPrivate sets whether the room is hidden from matchmaking and room lists.
func (s *Seating) SetPrivate(private bool) {
	if s.private != private && !s.env.ReadOnly {
		s.private = private
		s.noteChange()
	}
}
