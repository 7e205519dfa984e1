package actor

import (
	"bytes"
	"errors"
	"fmt"
	"time"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/internal/base/state/mirror"
	"github.com/limpet-games/limpet/rooms/internal/actor/call"
	"github.com/limpet-games/limpet/rooms/internal/actor/env"
	"github.com/limpet-games/limpet/rooms/internal/actor/lifetime"
	"github.com/limpet-games/limpet/rooms/internal/actor/member"
	"github.com/limpet-games/limpet/rooms/internal/actor/part"
	"github.com/limpet-games/limpet/rooms/internal/actor/record"
	"github.com/limpet-games/limpet/rooms/internal/actor/share"
	"github.com/limpet-games/limpet/wire"
)

// sharing is the part that connects package share. It implements share.Room.
type sharing struct {
	part.Base
	env.View
	calls    *call.Caller
	members  *member.Roster
	lifetime *lifetime.Part
	encoder  *record.Encoder
}

func newSharing(e *env.Env, calls *call.Caller, members *member.Roster, life *lifetime.Part, encoder *record.Encoder) *sharing {
	p := &sharing{View: env.View{Env: e}, calls: calls, members: members, lifetime: life, encoder: encoder}
	var recorder share.Recorder
	if feed := members.Out.Feed; feed != nil {
		recorder = feed
	}
	e.Share.Open(p, &members.Out.Writer, recorder)
	return p
}

func (p *sharing) Paced() bool                                 { return p.lifetime.Paced() }
func (p *sharing) TicksRun() uint64                            { return p.Env.Ticks.Ran() }
func (p *sharing) Failure() error                              { return p.Env.Failure }
func (p *sharing) CallReadOnly(f func() error) error           { return p.calls.CallReadOnly(f) }
func (p *sharing) Scanned(m *mirror.Mirror, c []mirror.Change) { p.encoder.Scanned(m, c) }

// Applied returns the last input of a member that the room has applied.
func (p *sharing) Applied(id uint64) uint64 {
	if m := p.members.Get(wire.MemberID(id)); m != nil {
		return uint64(m.Applied)
	}
	return 0
}

// Connected reports whether a member is connected.
func (p *sharing) Connected(id uint64) bool {
	m := p.members.Get(wire.MemberID(id))
	return m != nil && m.Connected()
}

func (p *sharing) Next() time.Time {
	if p.Closed() {
		return time.Time{}
	}
	return p.Env.Share.Next()
}

// Close sends the final state, before Leave removes the members from it.
func (p *sharing) Close() {
	p.Env.Share.Invalidate() // the current call may have changed it
	p.Env.Share.Update(true)
}

// updateNow sends all that is pending; see Room.ShareNow.
func (p *sharing) updateNow(verify bool) (err error) {
	s := p.Env.Share
	compares := s.Pending()
	if compares && verify {
		err = share.Verify(p.encodeChanged, p.Env.Rand, p.Env.Source, func() { s.Update(true) })
	} else {
		s.Update(true)
	}
	if fault := s.Fault(); compares && fault != nil {
		return fmt.Errorf("state sync failed: %w", fault)
	}
	return err
}

// encodeChanged encodes the state. Of a large state it encodes only the rows that have changed since the last time.
func (p *sharing) encodeChanged() ([]byte, error) {
	if p.calls.Game.State == nil {
		return nil, nil
	}
	var b bytes.Buffer
	_, err := p.calls.Game.Append(&b, p.Env.Kind.StateVersion)
	return b.Bytes(), err
}

// Share sends the state update for a batch of events, if the room shares state, and what is due for spectators.
// It must be called before the batch's output leaves the host.
func (r *Room) Share(now time.Time) {
	if r.sharing != nil && r.beginEvent(now) && !r.env.Closed() {
		r.env.Share.Update(false)
		r.env.Share.EndBatch()
	}
	if r.rare.spectating != nil && r.beginEvent(now) {
		r.members.Out.Feed.Play(false)
	}
}

// ShareNow is like Share, for tests. It defers nothing, and returns an error if the state cannot be shared as declared. If
// verify is set, it also returns an error if Shared, Eye or At has side effects; that check searches the state for changes twice.
func (r *Room) ShareNow(now time.Time, verify bool) (err error) {
	if r.sharing != nil && r.beginEvent(now) && !r.env.Closed() {
		err = r.sharing.updateNow(verify)
	}
	if r.rare.spectating != nil && r.beginEvent(now) {
		r.members.Out.Feed.Play(true)
	}
	return err
}

// Behind schedules a full state for a member or spectator whose gateway has dropped state updates.
func (r *Room) Behind(now time.Time, p Port, w peer.Who) {
	if m := r.holder(now, p, w); m != nil {
		m.Owe()
	} else if r.rare.spectating != nil {
		r.members.Out.Feed.Behind(p, w)
	}
}

// ErrNoMember is returned by SharedState if the room has no such member.
var ErrNoMember = errors.New("the room has no such member")

// SharedState returns the current shared state, encoded as for a client: the common part and, unless id is 0, that member's
// private part. It returns nil if the room shares no state.
func (r *Room) SharedState(now time.Time, id wire.MemberID) ([]byte, error) {
	s, m := r.env.Share, r.members.Get(id)
	if id != 0 && m == nil {
		return nil, ErrNoMember
	}
	if s == nil {
		return nil, nil
	}
	return s.Snapshot(id, m.Eye(), s.Outdated() && r.beginEvent(now))
}
