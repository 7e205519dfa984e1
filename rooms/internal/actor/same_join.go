package actor

import (
	"encoding/binary"
	"slices"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/wire"
)

// A seat comes back only to the same join, so the room keeps a digest of each user's join data. A member has none if a
// transfer has brought it, because the game has chosen its data then, or if it has joined before 0.15.0. Any join of its
// user is the same.

// withJoinData sets the digest of an identity that is not in use yet, and returns it. Only users can reclaim a seat.
func (p *identity) withJoinData(d peer.Digest) *identity {
	if p.user != "" {
		p.joinData = d
	}
	return p
}

// isSameJoin reports whether a has the data that m has joined with, and no other settings than the room.
func (r *Room) isSameJoin(m *member, a *peer.Attach) bool {
	s := r.seating.get()
	settingsUnknown := s.Creator != 0 && s.Settings == 0
	if a.Settings != 0 && a.Settings != s.Settings && !settingsUnknown {
		return false
	}
	return m.identity.joinData == 0 || m.identity.joinData == peer.DigestOf(a.Data)
}

// savedJoinBytes is the size of a member's ID and its digest.
const savedJoinBytes = 12

// appendJoins appends the ID and the digest of each member that has one.
func (r *Room) appendJoins(b []byte) []byte {
	for _, m := range r.order {
		if !m.gone && m.identity.joinData != 0 {
			b = binary.BigEndian.AppendUint64(b, uint64(m.id))
			b = binary.BigEndian.AppendUint32(b, uint32(m.identity.joinData))
		}
	}
	return b
}

func (r *Room) restoreJoins(b []byte) {
	for join := range slices.Chunk(b, savedJoinBytes) {
		in := wire.NewReader(join)
		id, d := wire.MemberID(in.U64("member")), peer.Digest(in.U32("digest"))
		if m := r.members[id]; m != nil {
			m.identity.withJoinData(d)
		}
	}
}
