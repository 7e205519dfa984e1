package actor

import (
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/wire"
)

// A crash loses the Latest messages that were on their way, and games written before 0.11.0 send them again in Back. So
// if a kind without Seamless has used Latest, each member's return from a crash appears to it as a disconnect of no length.

// noteLatest records that the handler has sent a Latest message.
func (r *Room) noteLatest() {
	if !r.resends && !r.cfg.Kind.Seamless {
		r.resends = is[rooms.Dropper](r.game.handler)
	}
}

// noteLostLatest records that a crash has cut followers off.
func (r *Room) noteLostLatest(ms []*member) {
	if !r.resends {
		return
	}
	o := r.ownOutage()
	if o.lostLatest == nil {
		o.lostLatest = map[wire.MemberID]bool{}
	}
	for _, m := range ms {
		o.lostLatest[m.id] = !o.owedBack[m.id]
	}
}

// dropBeforeBack disconnects a member that is about to return, if it may have lost Latest messages. It reports whether it did.
func (r *Room) dropBeforeBack(m *member) bool {
	if r.outage == nil || !r.outage.lostLatest[m.id] || !m.isFollower() {
		return false
	}
	delete(r.outage.lostLatest, m.id)
	r.record(Entry{Kind: EntryDrop, Members: []wire.MemberID{m.id}})
	r.drop(m)
	return true
}
