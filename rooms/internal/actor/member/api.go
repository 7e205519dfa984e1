package member

import (
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/wire"
)

// API is the part of rooms.Room that is about members.
type API struct{ roster *Roster }

// API returns what the handler may do with the members.
func (r *Roster) API() API { return API{r} }

// Members calls yield for every member, in the order in which they joined.
func (a API) Members(yield func(rooms.Member) bool) {
	for i, n := 0, len(a.roster.order); i < n; i++ {
		if m := a.roster.order[i]; !m.gone && !yield(m) {
			return
		}
	}
}

// Member returns a member, or nil.
func (a API) Member(id rooms.MemberID) rooms.Member {
	if m := a.roster.byID[wire.MemberID(id)]; m != nil {
		return m
	}
	return nil
}

// Len returns the number of members, including disconnected ones.
func (a API) Len() int { return a.roster.Len() }

// All returns the audience of every member.
func (a API) All() rooms.Audience { return (*everyone)(&a.roster.Out) }

// AllBut returns the audience of everybody but m and her user.
func (a API) AllBut(m rooms.Member) rooms.Audience {
	if own := a.roster.Own(m); own != nil {
		return (*allBut)(own)
	}
	return a.All()
}

// Only returns the audience of the given members. It allocates unless there is exactly one.
func (a API) Only(ms ...rooms.Member) rooms.Audience {
	if len(ms) == 1 {
		if own := a.roster.Own(ms[0]); own != nil {
			return own
		}
	}
	some := &only{out: &a.roster.Out, ms: make([]*Member, 0, len(ms))}
	for _, m := range ms {
		if own := a.roster.Own(m); own != nil {
			some.ms = append(some.ms, own)
		}
	}
	return some
}
