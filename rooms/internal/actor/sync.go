package actor

import (
	"fmt"

	"github.com/limpet-games/limpet/internal/base/peer"
)

// A Sync sends a member its full state in one burst, which may exceed the
// gateway's queue limit for a socket. The room therefore marks a large Sync,
// and the gateway buffers it until the client has read it.

// syncMarkedAbove is the cost above which a Sync is marked. A smaller one fits
// in any outbox.
const syncMarkedAbove = 8 << 10

// syncing tracks the Sync in progress, including what Join sent before it.
type syncing struct {
	to   *member // nil if there is none
	cost int     // as defined for peer.MaxSync
}

// syncHistory is what a room knows about the output of its handler's Sync. It is
// saved and migrated with the resume log, so its values must not change.
type syncHistory uint8

const (
	syncsUnknown syncHistory = iota
	syncsLogged              // all of it was reliable, so the resume log can repeat it
	syncsLossy
)

// sync sends a member the frames held for it, and calls the handler's Sync. If
// the total exceeds what a gateway buffers, the member is kicked, because every
// retry would fail too.
func (r *Room) sync(m *member, joins bool, waiting [][]byte) {
	r.out.sync, r.syncs = syncing{to: m}, max(r.syncs, syncsLogged)
	for _, frame := range waiting {
		if frame == nil {
			r.out.tellOversize(m)
		} else if r.countSync(len(frame) - messageHeader) {
			r.out.sendOnly(m, frame)
		}
	}
	r.onSync(m, joins)
	cost := r.out.sync.cost
	r.out.sync = syncing{}
	if cost > syncMarkedAbove {
		r.markSync(m, false)
	}
	if cost <= peer.MaxSync || !r.runs() {
		return
	}
	r.log.Error("member kicked: its Sync exceeds the size limit; send less, and the rest on request",
		"member", m.id, "bytes", cost, "limit", peer.MaxSync)
	r.Kick(m, fmt.Sprintf("the room's Sync has %d bytes; the limit is %d", cost, peer.MaxSync))
}

// messageHeader is the length of a reliable message's frame without its payload.
const messageHeader = 1 + 4 + 8

// fitsSync counts a message against the Sync limit if the marked audience
// includes the member being synced. It returns false if the message exceeds the
// limit and has no other recipient.
func (r *Room) fitsSync(to target, payload int) bool {
	if !r.out.reaches(to, r.out.sync.to) {
		return true
	}
	return r.countSync(payload) || to.aud != peer.ToOnly || len(r.out.ids) > 1
}

// reaches reports whether m is in the marked audience.
func (o *output) reaches(to target, m *member) bool {
	return to.aud == peer.ToAll || (m.stamp == o.stamp) == (to.aud == peer.ToOnly)
}

// countSync counts a message that is about to be sent, and reports whether the
// Sync is still within the limit.
func (r *Room) countSync(payload int) bool {
	s := &r.out.sync
	before := s.cost
	s.cost += payload + peer.SyncMessageCost
	if before <= syncMarkedAbove && s.cost > syncMarkedAbove {
		r.markSync(s.to, true)
	}
	return s.cost <= peer.MaxSync
}

func (r *Room) markSync(m *member, begins bool) {
	if m.port != nil {
		m.port.Port.Send(peer.KindSync, peer.AppendSync(r.out.Head[:0], m.who(), begins), nil)
	}
}
