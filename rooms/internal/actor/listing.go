package actor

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
	Changed      bool              // since the last call of Room.Listing
	// DesertedAt is when the last connected member was disconnected, in Unix nanoseconds
	// of the host's clock. It is 0 if anybody is there, or if the kind has usualAbsence.
	DesertedAt int64
}

// usualAbsence is the Grace from which a kind's players are expected to be offline
// while they wait for others, as in correspondence chess.
const usualAbsence = time.Hour

// Listing returns the room's listing, and resets its Changed flag.
func (r *Room) Listing() Listing {
	l := Listing{
		Members: len(r.members),
		Max:     r.MaxMembers(),
		Labels:  r.labels,
		Changed: r.listingNew,

		Expected: r.transfers.in.Seats(),
	}
	l.Expected += r.admissions.awaitedSeats(l.Max - l.Members - l.Expected)
	l.Open = r.Matches() && l.Members+l.Expected < l.Max
	if last := r.away.last; last != nil {
		l.Away = int32(max(0, len(r.away.of)-r.transfers.in.Newcomers()))
		if int(l.Away) == l.Members && r.cfg.Kind.Grace < usualAbsence {
			l.DesertedAt = r.hostTime(last.since).UnixNano()
		}
	}
	r.listingNew = false
	return l
}

// listingChanged records a change that affects both the listing and the checkpoint.
func (r *Room) listingChanged() {
	r.listingNew = true
	r.commit.Changed()
}

// Matches reports whether matchmaking may add members, provided that there are
// free seats.
func (r *Room) Matches() bool {
	hidden := r.locked || r.private || r.awaitsCreator()
	return !hidden && !r.cfg.Kind.PerUser && len(r.cfg.Kind.Names) == 0 && r.runs()
}

// Locked reports whether the room rejects new members.
func (r *Room) Locked() bool { return r.locked }

// Private reports whether the room is hidden from matchmaking and room lists.
func (r *Room) Private() bool { return r.private }

// Labels returns a copy of the room's labels.
func (r *Room) Labels() map[string]string { return maps.Clone(r.labels) }

// SetLabels replaces the room's labels. The pool is kept if labels does not
// specify one.
func (r *Room) SetLabels(labels map[string]string) {
	labels = maps.Clone(labels)
	if pool, ok := r.labels[wire.PoolLabel]; ok && labels[wire.PoolLabel] == "" {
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
	if r.readOnly || maps.Equal(r.labels, labels) {
		return
	}
	if excess != nil {
		r.log.Warn(reason.LogLabelsCut, "err", excess)
	}
	r.labels = labels
	r.listingChanged()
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
func (r *Room) SetLocked(locked bool) {
	if r.locked != locked && !r.readOnly {
		r.locked = locked
		r.listingChanged()
	}
}

// SetPrivate sets whether the room is hidden from matchmaking and room lists.
func (r *Room) SetPrivate(private bool) {
	if r.private != private && !r.readOnly {
		r.private = private
		r.listingChanged()
	}
}
