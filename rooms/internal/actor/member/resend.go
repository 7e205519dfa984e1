package member

import (
	"slices"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/wire"
)

// When a gateway or a link fails, thousands of members may resume at the same
// time. Each missed message is therefore resent once per link, for all members
// that resume in the same batch of events. One copy per member would overflow
// the links of a large room, and cause the next failure.

// resumingMember is a member that has just reattached and has missed messages.
type resumingMember struct {
	m       *Member
	from    wire.Seq // the last reliable message that it has; the room's sequence if it missed none
	follows bool     // it is following a migration, and has also missed Latest messages
}

// ResendMissed resends the messages that resuming members have missed. It must
// be called before the room sends them anything else or removes them.
func (o *Output) ResendMissed() {
	all := o.resuming
	if len(all) == 0 {
		return
	}
	o.resuming = nil
	first, follows := o.env.Seq, false
	for i := range all {
		first, follows = min(first, all[i].from), follows || all[i].follows
	}
	for seq := first + 1; seq <= o.env.Seq; seq++ {
		e := o.log.Get(seq)
		o.sendAgain(wire.Message{Type: wire.TypeMessage, Seq: seq, Payload: e.Payload()}, all, func(c *resumingMember) bool {
			return c.from < seq && e.Addresses(c.m.WireID)
		})
	}
	if follows {
		o.sendUnseen(all)
	}
	clear(all)
	o.resuming = all[:0]
}

// sendAgain sends a message to the resuming members for which missed returns
// true.
func (o *Output) sendAgain(f wire.Message, all []resumingMember, missed func(*resumingMember) bool) {
	o.stamp++
	for _, q := range o.portList {
		q.Picked = q.Picked[:0]
	}
	for i := range all {
		if m := all[i].m; missed(&all[i]) {
			m.stamp = o.stamp
			m.port.Picked = append(m.port.Picked, m.WireID)
		}
	}
	o.Frame = f.Append(o.Frame[:0])
	for _, q := range o.portList {
		if len(q.Picked) > 0 {
			o.sendPicked(q)
		}
	}
}

// Limits of an unseen buffer. The oldest message is evicted.
const (
	maxUnseen      = 1024
	maxUnseenBytes = 256 << 10
)

// unseen buffers the Latest messages sent since a migration, for members that
// have not followed it yet. Those members resume without a gap, so they do not
// get the full state.
type unseen struct {
	list  []unseenLatest
	bytes int
}

type unseenLatest struct {
	key     uint32
	aud     peer.Audience
	listed  []wire.MemberID
	payload []byte
}

// add buffers a message. A message to all members replaces earlier ones with
// the same key.
func (u *unseen) add(key uint32, aud peer.Audience, listed []wire.MemberID, payload []byte) {
	if aud == peer.ToAll {
		u.list = slices.DeleteFunc(u.list, func(l unseenLatest) bool {
			if l.key == key {
				u.bytes -= len(l.payload)
			}
			return l.key == key
		})
	}
	u.list = append(u.list, unseenLatest{key, aud, slices.Clone(listed), slices.Clone(payload)})
	u.bytes += len(payload)
	for len(u.list) > maxUnseen || u.bytes > maxUnseenBytes {
		u.bytes -= len(u.list[0].payload)
		u.list = u.list[1:]
	}
}

func (u *unseen) messages() []unseenLatest {
	if u == nil {
		return nil
	}
	return u.list
}

// sendUnseen sends the buffered Latest messages to the members that have just
// followed a migration. Once all members have followed, it drops the buffer.
func (o *Output) sendUnseen(all []resumingMember) {
	for _, l := range o.unseen.messages() {
		o.sendAgain(wire.Message{Type: wire.TypeLatest, Key: l.key, Payload: l.payload}, all, func(c *resumingMember) bool {
			return c.follows && (l.aud == peer.ToAll || slices.Contains(l.listed, c.m.WireID) == (l.aud == peer.ToOnly))
		})
	}
	if q := o.port(Discard{}); q == nil || len(q.members) == 0 {
		o.unseen, o.followUntil = nil, 0
		if q != nil {
			o.closePort(q)
		}
	}
}

// Resume queues the reliable messages after from for m, which has just attached, and if lacksLatest is set, the Latest
// messages that it has missed as a follower.
func (o *Output) Resume(m *Member, from wire.Seq, lacksLatest bool) {
	if lacksLatest || from < o.env.Seq {
		o.ownRare().resuming = append(o.resuming, resumingMember{m, from, lacksLatest})
	}
}
