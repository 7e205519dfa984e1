package member

import (
	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/rooms/internal/actor/checkpoint"
)

// A Sync sends a member its full state in one burst, which may exceed the
// gateway's queue limit for a socket. The room therefore marks a large Sync,
// and the gateway buffers it until the client has read it.

// syncMarkedAbove is the cost above which a Sync is marked. A smaller one fits
// in any outbox.
const syncMarkedAbove = 8 << 10

// syncing tracks the Sync in progress, including what Join sent before it.
type syncing struct {
	to   *Member // nil if there is none
	cost int     // as defined for peer.MaxSync
}

// BeginJoin holds what is sent to m, until EndJoin returns it.
func (o *Output) BeginJoin(m *Member) { o.joiner = m }

// EndJoin returns the frames for BeginSync.
func (o *Output) EndJoin() (held [][]byte) {
	o.joiner, held = nil, o.joinerOutput
	if held != nil {
		o.joinerOutput = nil
	}
	return held
}

// BeginSync sends a member the frames held for it, and counts what it gets until EndSync.
func (o *Output) BeginSync(m *Member, held [][]byte) {
	o.sync, o.syncs = syncing{to: m}, max(o.syncs, checkpoint.SyncsLogged)
	for _, frame := range held {
		if frame == nil {
			o.tellOversize(m)
		} else if o.countSync(len(frame) - messageHeader) {
			o.SendOnly(m, frame)
		}
	}
}

// EndSync returns the cost of m's Sync, as defined for peer.MaxSync.
func (o *Output) EndSync(m *Member) (cost int) {
	cost, o.sync = o.sync.cost, syncing{}
	if cost > syncMarkedAbove {
		o.markSync(m, false)
	}
	return cost
}

// SyncsAreLogged reports whether the resume log can repeat the output of every Sync.
func (o *Output) SyncsAreLogged() bool { return o.syncs == checkpoint.SyncsLogged }

// messageHeader is the length of a reliable message's frame without its payload.
const messageHeader = 1 + 4 + 8

// fitsSync counts a message against the Sync limit if the marked audience
// includes the member being synced. It returns false if the message exceeds the
// limit and has no other recipient.
func (o *Output) fitsSync(to target, payload int) bool {
	if !o.reaches(to, o.sync.to) {
		return true
	}
	return o.countSync(payload) || to.aud != peer.ToOnly || len(o.ids) > 1
}

// reaches reports whether m is in the marked audience.
func (o *Output) reaches(to target, m *Member) bool {
	return to.aud == peer.ToAll || (m.stamp == o.stamp) == (to.aud == peer.ToOnly)
}

// countSync counts a message that is about to be sent, and reports whether the
// Sync is still within the limit.
func (o *Output) countSync(payload int) bool {
	s := &o.sync
	before := s.cost
	s.cost += payload + peer.SyncMessageCost
	if before <= syncMarkedAbove && s.cost > syncMarkedAbove {
		o.markSync(s.to, true)
	}
	return s.cost <= peer.MaxSync
}

func (o *Output) markSync(m *Member, begins bool) {
	if m.port != nil {
		m.port.Port.Send(peer.KindSync, peer.AppendSync(o.Head[:0], m.Who(), begins), nil)
	}
}
