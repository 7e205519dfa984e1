package actor

import (
	"errors"
	"time"
	"unsafe"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/internal/base/state/mirror"
	"github.com/limpet-games/limpet/internal/base/state/statesync"
	"github.com/limpet-games/limpet/rooms/internal/actor/share"
	"github.com/limpet-games/limpet/wire"
)

// This file connects package share to the Room.

// sharePart is the part for state sync.
type sharePart struct{ r *Room }

func (p sharePart) next() time.Time {
	if p.r.ending.on {
		return time.Time{}
	}
	return p.r.share.Next()
}

// close sends the final state, before Leave removes the members from it.
func (p sharePart) close() {
	p.r.share.Invalidate() // the current call may have changed it
	p.r.share.Update(true)
}

func (sharePart) needs() needs                  { return needs{} }
func (sharePart) tick()                         {}
func (sharePart) flush()                        {}
func (sharePart) dispatch(Outside)              {}
func (sharePart) forget(wire.MemberID)          {}
func (sharePart) disconnect(Port, *peer.Who)    {}
func (sharePart) markJournal()                  {}
func (sharePart) save(*saved)                   {}
func (sharePart) restore(*saved) error          { return nil }
func (sharePart) stored(*saved, [][]byte) needs { return needs{} }

// Share sends the state update for a batch of events, if the room shares state,
// and what is due for spectators.
// It must be called before the batch's output leaves the host.
func (r *Room) Share(now time.Time) {
	if r.share != nil && r.beginEvent(now) && !r.ending.on {
		r.share.Update(false)
		r.share.EndBatch()
	}
	if r.feed != nil && r.beginEvent(now) {
		r.feed.Play(false)
	}
}

// Behind schedules a full state for a member or spectator whose gateway has dropped
// state updates.
func (r *Room) Behind(now time.Time, p Port, w peer.Who) {
	if m := r.holder(now, p, w); m != nil {
		m.owe()
	} else if r.feed != nil {
		r.feed.Behind(p, w)
	}
}

// owe schedules a full state for m, which must be connected.
func (m *member) owe() { m.port.viewers.Owe(int(m.slot), m.gen) }

// detach lets the connection that the room is ending get one more state update.
func (m *member) detach() {
	if m.port != nil {
		m.port.viewers.Detach(int(m.slot))
	}
}

// MarkRow implements rooms.Changed and rooms.ChangedAt for one row.
func (r *Room) MarkRow(rows unsafe.Pointer, number uint64, text string) {
	r.share.MarkRow(rows, number, text)
}

// MarkRows implements rooms.Changed and rooms.ChangedAt for all rows.
func (r *Room) MarkRows(rows unsafe.Pointer) { r.share.MarkRows(rows) }

// SyncStats returns the room's state sync counters.
func (r *Room) SyncStats() share.Stats {
	if r.share == nil {
		return share.Stats{}
	}
	return r.share.Stats()
}

// Weights returns each field's share of the state traffic, largest first.
func (r *Room) Weights() []statesync.Weight {
	if r.share == nil {
		return nil
	}
	return r.share.Weights()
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
	var eye statesync.Eye
	if m != nil && m.port != nil {
		eye = m.port.viewers.Eye(int(m.slot))
	}
	return s.Snapshot(id, eye, s.Outdated() && r.beginEvent(now))
}

// sharedRoom implements share.Room.
type sharedRoom struct{ partRoom }

// CallReadOnly runs f as a read-only call of the handler: what it sends, sets
// or takes from Rand has no effect.
func (r sharedRoom) CallReadOnly(f func() error) error {
	readOnly, source := r.readOnly, *r.source
	r.readOnly = true
	defer func() { r.readOnly, *r.source = readOnly, source }()
	r.enter(nil, 0) // a hang is not blamed on an input, and the call is never skipped: members would get no state
	defer r.guard()
	return f()
}

// Scanned passes the changed rows that an update has found on to the next result.
func (r sharedRoom) Scanned(m *mirror.Mirror, changes []mirror.Change) {
	if r.game.form != nil && r.recorder() != nil {
		r.game.form.Hear(m, changes, r.game.moment)
	}
}

// Applied returns the last input of a member that the room has applied.
func (r sharedRoom) Applied(id uint64) uint64 {
	if m := r.members[wire.MemberID(id)]; m != nil {
		return uint64(m.applied)
	}
	return 0
}

// Connected reports whether a member is connected.
func (r sharedRoom) Connected(id uint64) bool {
	m := r.members[wire.MemberID(id)]
	return m != nil && m.Connected()
}
