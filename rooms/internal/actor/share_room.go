package actor

import (
	"errors"
	"time"

	"github.com/limpet-games/limpet/internal/state/statesync"
	"github.com/limpet-games/limpet/wire"
	"github.com/limpet-games/limpet/wire/peer"
)

// This file connects stateSync to the Room.

// sharePart is the part for state sync.
type sharePart struct{ r *Room }

func (sharePart) needs() Needs { return Needs{} }
func (sharePart) markJournal() {}

func (p sharePart) next() time.Time {
	if p.r.ending.on {
		return time.Time{}
	}
	return p.r.share.next()
}

// Share sends the state update for a batch of events, if the room shares state,
// and what is due for spectators.
// It must be called before the batch's output leaves the host.
func (r *Room) Share(now time.Time) {
	if r.share != nil && r.beginEvent(now) && !r.ending.on {
		r.share.update(false)
		for _, q := range r.out.portList {
			q.released = q.released[:0]
		}
	}
	r.playFeed(now, false)
}

// Behind schedules a full state for a member whose gateway has dropped state
// updates.
func (r *Room) Behind(now time.Time, p Port, w peer.Who) {
	if m := r.holder(now, p, w); m != nil {
		r.share.owe(m)
	} else if g := r.spectators(); g != nil {
		g.owe(g.holder(p, w))
	}
}

// SyncStats returns the room's state sync counters.
func (r *Room) SyncStats() SyncStats {
	if r.share == nil {
		return SyncStats{}
	}
	return r.share.shown
}

// Weights returns each field's share of the state traffic, largest first.
func (r *Room) Weights() []statesync.Weight {
	if r.share == nil || r.share.sampler.weights == nil {
		return nil
	}
	return r.share.sampler.weights.List()
}

// ErrNoMember is returned by SharedState if the room has no such member.
var ErrNoMember = errors.New("the room has no such member")

// SharedState returns the current shared state, encoded as for a client: the common
// part and, unless id is 0, that member's private part. It returns nil if the
// room shares no state.
func (r *Room) SharedState(now time.Time, id wire.MemberID) ([]byte, error) {
	s, m := r.share, r.members[id]
	if id != 0 && m == nil {
		return nil, ErrNoMember
	}
	if s == nil {
		return nil, nil
	}
	return s.snapshot(m, s.outdated() && r.beginEvent(now))
}

// wallTime returns the time on the room's clock.
func (r *Room) wallTime() time.Time { return r.wall }

// callReadOnly runs f as a read-only call of the handler: what it sends, sets
// or takes from Rand has no effect.
func (r *Room) callReadOnly(f func() error) error {
	readOnly, source := r.readOnly, *r.source
	r.readOnly = true
	defer func() { r.readOnly, *r.source = readOnly, source }()
	r.enter(nil, 0) // a hang is not blamed on an input, and the call is never skipped: members would get no state
	defer r.guard()
	return f()
}

// knownMembers implements statesync.Members.
type knownMembers struct{ *Room }

// Applied returns the last input of a member that the room has applied.
func (r knownMembers) Applied(id uint64) uint64 {
	if m := r.members[wire.MemberID(id)]; m != nil {
		return uint64(m.applied)
	}
	return 0
}

// Connected reports whether a member is connected.
func (r knownMembers) Connected(id uint64) bool {
	m := r.members[wire.MemberID(id)]
	return m != nil && m.Connected()
}
