package roster

import (
	"time"

	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/internal/base/cluster/history"
	"github.com/limpet-games/limpet/rooms/internal/actor/member"
	"github.com/limpet-games/limpet/wire"
)

// Recorder says where the changes of an instance's members are recorded.
type Recorder struct {
	History *history.Log // may be nil
	Log     *zerolog.Logger

	Room  wire.RoomID
	Epoch wire.Epoch
	Grace time.Duration // for which a seat is held

	UserSeats bool
}

// compare compares two member lists in join order. Gateways record the events of connected members.
func (r *Recorder) compare(room Room, before, after []member.Status, lostGateway map[wire.MemberID]string) {
	for i := range before {
		was := &before[i]
		if len(after) > 0 && after[0].Member == was.Member {
			switch is := &after[0]; {
			case !was.IsAway() && is.IsAway(), lostGateway[is.Member] != "": // the latter may still count as connected
				why := "the seat is held for " + r.Grace.String()
				if r.UserSeats && is.User() != "" {
					why = "the user keeps the seat"
				}
				if cause := lostGateway[is.Member]; cause != "" {
					why = cause + "; " + why
				}
				r.note(history.Away, is, why)
			case !is.IsAway() && was.Conn != is.Conn:
				r.logMember(is, "member reconnected", "")
			}
			after = after[1:]
		} else if was.IsAway() {
			why := "membership ended"
			if e := room.WhyGone(was.Member); e != nil {
				why = e.Error()
			}
			r.note(history.Left, was, why)
		}
	}
	for i := range after {
		r.logMember(&after[i], "member joined", "")
	}
}

func (r *Recorder) note(what history.What, p *member.Status, text string) {
	r.History.Add(history.Event{What: what, Room: string(r.Room), Member: uint64(p.Member), User: p.User(),
		Conn: p.Conn.String(), Text: text})
	r.logMember(p, "member "+string(what), text)
}

// logMember logs a member's event at debug level. At other levels it costs nothing.
func (r *Recorder) logMember(p *member.Status, what, why string) {
	e := r.Log.Debug()
	if !e.Enabled() {
		return
	}
	e.Str("room", string(r.Room)).Uint64("epoch", uint64(r.Epoch)).Uint64("member", uint64(p.Member)).Stringer("conn", p.Conn)
	if user := p.User(); user != "" {
		e.Str("user", user)
	}
	if why != "" {
		e.Str("why", why)
	}
	e.Msg(what)
}
