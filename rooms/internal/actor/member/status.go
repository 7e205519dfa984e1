package member

import (
	"time"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/rooms/internal/actor/stream"
	"github.com/limpet-games/limpet/wire"
)

// Status is a snapshot of a membership, for operators' queries. The host
// keeps one for every member.
type Status struct {
	Member   wire.MemberID
	Conn     peer.ConnID // the current or last connection
	identity *Identity
	away     int64 // time of disconnection in Unix ns; 0 if connected
}

// User returns the name under which the member was admitted.
func (p *Status) User() string { return p.identity.User }

// IsAway reports whether the member has no connection.
func (p *Status) IsAway() bool { return p.away != 0 }

// AwayFor returns how long the member has been disconnected, by the host's
// clock.
func (p *Status) AwayFor(now time.Time) time.Duration {
	return max(0, now.Sub(time.Unix(0, p.away)))
}

// Changes returns a counter of joins, leaves, disconnects and reconnects.
func (r *Roster) Changes() uint32 { return r.changes }

// Statuses lists the members in the order in which they joined.
func (r *Roster) Statuses() []Status {
	if len(r.byID) == 0 {
		return nil
	}
	all := make([]Status, 0, len(r.byID))
	for _, m := range r.order {
		if !m.gone {
			all = append(all, r.status(m))
		}
	}
	return all
}

// UpdateStatuses returns Statuses, given the result from when
// Changes was changes. If members have only joined since, it appends them
// without visiting the others. It never changes the elements of before.
func (r *Roster) UpdateStatuses(before []Status, changes uint32) []Status {
	joined := r.order[min(len(before), len(r.order)):]
	if r.holes > 0 || r.changes-changes != uint32(len(joined)) {
		return r.Statuses()
	}
	for _, m := range joined {
		before = append(before, r.status(m))
	}
	return before
}

func (r *Roster) status(m *Member) Status {
	p := Status{Member: m.WireID, Conn: m.Conn, identity: m.Identity}
	if a := r.away.of[m]; a != nil {
		p.away = r.env.Clock.HostTime(a.since).UnixNano()
	}
	return p
}

// At lists the members that are connected through a port.
func (r *Roster) At(p stream.Port) (all []wire.MemberID) {
	if q := r.Out.port(p); q != nil {
		for _, m := range q.members {
			all = append(all, m.WireID)
		}
	}
	return all
}

// Info describes a member for operators.
type Info struct {
	ID         wire.MemberID   `json:"id"`
	User       string          `json:"user"`
	Generation wire.Generation `json:"generation"`
	Applied    wire.Input      `json:"applied"` // last applied input
	Durable    wire.Input      `json:"durable"`
	Connected  bool            `json:"connected"`
	Away       float64         `json:"away"` // seconds since it disconnected
}

// Infos describes up to most members, in the order in which they joined.
func (r *Roster) Infos(most int) []Info {
	list := make([]Info, 0, min(most, len(r.byID)))
	for m := range r.Each {
		if len(list) == most {
			break
		}
		i := Info{
			ID: m.WireID, User: m.Identity.User, Generation: m.Gen,
			Applied: m.Applied, Durable: m.durableInput(), Connected: m.Connected(),
		}
		if a := r.away.of[m]; a != nil {
			i.Away = max(0, r.env.Clock.Wall.Sub(a.since).Seconds())
		}
		list = append(list, i)
	}
	return list
}

// LastAddress returns the address hash of a member's current or last
// connection, or "".
func (r *Roster) LastAddress(id wire.MemberID) (address string) {
	if m := r.byID[id]; m != nil {
		_, address, _ = peer.CutClient(m.Identity.Claims)
	}
	return address
}

// Names yields the names by which operators can remove members: their users and
// address hashes. A name may occur more than once.
func (r *Roster) Names(yield func(string) bool) {
	for _, m := range r.order {
		if !m.gone && !m.Identity.names(yield) {
			return
		}
	}
}

// WatchNames calls f with each of Names, and from then on whenever a member gets
// a name. f may call Names and Len.
func (r *Roster) WatchNames(f func(name string)) {
	r.named = func(name string) bool { f(name); return true }
	r.Names(r.named)
}

// noteNames reports a member's names to the watcher.
func (r *Roster) noteNames(m *Member) {
	if r.named != nil {
		m.Identity.names(r.named)
	}
}
