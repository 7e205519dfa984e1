package member

import (
	"encoding/binary"
	"slices"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/wire"
)

// SeatOf returns the member whose seat belongs to a user, or nil. She may have further members from before her room's kind had
// UserSeats. Their seats end with their grace periods, like those of anonymous players.
func (r *Roster) SeatOf(user string) *Member {
	if !r.env.Kind.UserSeats {
		return nil
	}
	return r.firstOf(user)
}

func (r *Roster) firstOf(user string) *Member {
	if tabs := r.tabsOf(user); len(tabs) > 0 {
		return tabs[0]
	}
	return nil
}

// OwnsSeat reports whether m's seat belongs to its user.
func (r *Roster) OwnsSeat(m *Member) bool { return r.SeatOf(m.Identity.User) == m }

// Active returns the number of members that keep the room loaded: all but the disconnected ones whose seats belong to them.
func (r *Roster) Active() int { return len(r.byID) - int(r.lasting) }

// absenceBytes is the size of a member's ID, and of the time since when it is away, in Unix nanoseconds.
const absenceBytes = 16

// AppendAbsences appends since when the users who own their seats have been away, which operators want to know after days.
func (r *Roster) AppendAbsences(b []byte) []byte {
	for a := r.away.first; a != nil; a = a.next {
		if a.lasts {
			b = binary.BigEndian.AppendUint64(b, uint64(a.member.WireID))
			b = binary.BigEndian.AppendUint64(b, uint64(a.since.UnixNano()))
		}
	}
	return b
}

// RestoreAbsences loads what AppendAbsences has appended.
func (r *Roster) RestoreAbsences(b []byte) {
	for absence := range slices.Chunk(b, absenceBytes) {
		in := wire.NewReader(absence)
		m, since := r.byID[wire.MemberID(in.U64("member"))], time.Unix(0, int64(in.U64("since")))
		if m != nil && r.IsAway(m) && r.OwnsSeat(m) && in.Err() == nil {
			r.setAwaySince(m, since)
		}
	}
}

// HasCome reports whether m has joined or was transferred. Otherwise the game has seated its user, who may not exist.
func (m *Member) HasCome() bool { return m.Gen > 0 }

// MemberOf implements rooms.MemberOf.
func (a API) MemberOf(user string) rooms.Member {
	if m := a.roster.firstOf(user); m != nil {
		return m
	}
	return nil
}
