package actor

import (
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/save/commit"
	"github.com/limpet-games/limpet/wire"
)

// AdminKick kicks a member on behalf of an operator. ok is false if there is no
// such member or the room has ended.
func (r *Room) AdminKick(now time.Time, id wire.MemberID, reason string) (p commit.Promise, ok bool) {
	m := r.members[id]
	if !r.beginEvent(now) || !r.runs() || m == nil {
		return p, false
	}
	reason = clip(reason)
	r.record(Entry{Kind: EntryKick, Member: id, Data: []byte(reason)})
	p = r.commit.Current()
	r.Kick(m, reason)
	return p, true
}

// InTransit reports whether a member waits for the outcome of a transfer. A kick
// then takes effect only if the transfer fails.
func (r *Room) InTransit(id wire.MemberID) bool { return r.transfers.out.InTransit(id) }

// AdminClose closes the room on behalf of an operator; see Ended.
func (r *Room) AdminClose(now time.Time, reason string) {
	if !r.beginEvent(now) || !r.runs() {
		return
	}
	reason = clip(reason)
	r.record(Entry{Kind: EntryClose, Data: []byte(reason)})
	r.Close(reason)
}

// AdminSave requests a checkpoint on behalf of an operator.
func (r *Room) AdminSave() commit.Promise { return r.commit.Unjournaled() }

// MemberInfo describes a member for operators.
type MemberInfo struct {
	ID         wire.MemberID   `json:"id"`
	User       string          `json:"user"`
	Generation wire.Generation `json:"generation"`
	Applied    wire.Input      `json:"applied"` // last applied input
	Durable    wire.Input      `json:"durable"`
	Connected  bool            `json:"connected"`
	Away       float64         `json:"away"` // seconds since it disconnected
}

// MemberInfos describes up to most members, in the order in which they joined.
func (r *Room) MemberInfos(most int) []MemberInfo {
	list := make([]MemberInfo, 0, min(most, len(r.members)))
	for m := range r.Members {
		own := r.own(m)
		if len(list) == most {
			break
		}
		i := MemberInfo{
			ID: own.id, User: own.identity.user, Generation: own.gen,
			Applied: own.applied, Durable: own.durableInput(), Connected: own.Connected(),
		}
		if a := r.away.of[own]; a != nil {
			i.Away = max(0, r.wall.Sub(a.since).Seconds())
		}
		list = append(list, i)
	}
	return list
}

var _ rooms.Member = (*member)(nil)
