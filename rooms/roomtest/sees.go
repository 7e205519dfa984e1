package roomtest

import (
	"time"

	"github.com/limpet-games/limpet/internal/base/state/statesync"
	"github.com/limpet-games/limpet/wire"
)

// sharedState is a player's replica of the shared state.
type sharedState struct {
	statesync.Client
	on     bool // the room shares state
	owed   bool // waiting for a full state; deltas are ignored
	pieces []byte
	states int // number of updates received
}

// Sees decodes the player's view of the shared state into to. to must point to
// a struct of the type that the handler's Shared returns, or to one with a
// subset of its fields. The player sees only its own entry of a [rooms.Own] and
// only the nearby entries of a [rooms.Near], so a test can check that hidden
// information stays hidden:
//
//	var table Table
//	if bob.Sees(&table); len(table.Hand) != 1 { ... }
//
// The view is as of the last event. A disconnected player keeps the last view
// that it received.
func (p *Player) Sees(to any) {
	p.rt.t.Helper()
	if !p.shared.on {
		p.rt.t.Fatalf("kind %s shares no state: its handler has no method Shared() rooms.View", p.rt.kind.Name)
	}
	p.rt.catchUp()
	if err := p.shared.Into(to, uint64(p.id)); err != nil {
		p.rt.t.Fatalf("decode shared state of %q: %v", p.user, err)
	}
}

// The first verifiedUpdates state updates are checked for side effects. After
// that at most one in verifyEvery is, because each check reads the state twice.
const (
	verifiedUpdates = 100
	verifyEvery     = 64
)

// updates schedules a room's state updates. An update compares the whole state, so
// consecutive inputs to a large state share one, as on a host. Players cannot tell:
// any other event, and any look at the state, sends it.
type updates struct {
	events   int  // that were followed by an update, or wait for one
	sent     int  // the value of events at the last update
	verified int  // and at the last one that was checked
	mayWait  bool // the current event is an input

	sampled bool // see fuzz_sampling.go
	sentAt  time.Time
}

// share sends state updates to players, and fails the test if the handler's
// Shared has side effects.
func (rt *Room) share() {
	rt.t.Helper()
	u := &rt.updates
	u.events++
	botsLook := len(rt.w.bots) > 0
	waits := u.mayWait && !botsLook && u.events-u.sent < rt.stride()
	if u.sampled && !botsLook {
		waits = rt.w.now.Sub(u.sentAt) < sampleEvery
	}
	u.mayWait = false
	if !waits {
		rt.catchUp()
	}
}

// shareIfOverdue sends the update of a sampled room that would otherwise keep asking to be woken for it.
func (rt *Room) shareIfOverdue() {
	rt.t.Helper()
	if !rt.updates.sampled {
		return
	}
	if next := rt.actor.Next(); !next.IsZero() && !next.After(rt.w.now) {
		rt.catchUp()
	}
}

// catchUp sends the state update that is due, if any.
func (rt *Room) catchUp() {
	rt.t.Helper()
	u := &rt.updates
	if u.sent == u.events {
		return
	}
	u.sent, u.sentAt = u.events, rt.w.now
	early := u.events <= verifiedUpdates && (!u.sampled || u.verified <= 1)
	verify := early || u.events-u.verified >= max(verifyEvery, rt.stride())
	if verify {
		u.verified = u.events
	}
	if err := rt.actor.ShareNow(rt.w.now, verify); err != nil {
		rt.fail(err)
	}
	rt.w.observer.updated(rt)
}

// gotState handles a state frame, as a client does.
func (p *Player) gotState(frame []byte) {
	p.rt.t.Helper()
	s := &p.shared
	f, err := wire.DecodeState(frame)
	if err != nil {
		p.broken("%v", err)
	}
	if s.owed && f.Flags&wire.StateCatchesUp == 0 {
		return
	}
	if s.pieces = append(s.pieces, f.Body...); f.Flags&wire.StateMore != 0 {
		return
	}
	if err := s.Take(s.pieces); err != nil {
		p.broken("%v", err)
	}
	s.owed, s.pieces = false, s.pieces[:0]
	s.states++
}
