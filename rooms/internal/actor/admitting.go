package actor

import (
	"time"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/rooms/internal/actor/admit"
	"github.com/limpet-games/limpet/rooms/internal/actor/env"
	"github.com/limpet-games/limpet/rooms/internal/actor/member"
	"github.com/limpet-games/limpet/rooms/internal/actor/part"
	"github.com/limpet-games/limpet/rooms/internal/actor/seating"
	"github.com/limpet-games/limpet/rooms/internal/kind/route"
	"github.com/limpet-games/limpet/wire"
)

// admitting is the part that connects package admit, in a room that has an admit function or starts a reading. It implements
// admit.Room.
type admitting struct {
	part.Base
	env.View
	retry   func(Port, peer.Attach, *admit.Verdict)
	dismiss func(Port, peer.Attach, *wire.Error)
	members *member.Roster
	seating *seating.Seating

	queue   *admit.Queue
	reading route.Reading // that has yet to begin, or nil
}

func newAdmitting(e *env.Env, members *member.Roster, seats *seating.Seating,
	retry func(Port, peer.Attach, *admit.Verdict), dismiss func(Port, peer.Attach, *wire.Error)) *admitting {
	p := &admitting{View: env.View{Env: e}, retry: retry, dismiss: dismiss, members: members, seating: seats}
	p.queue = admit.NewQueue(p, e.Room, e.Kind)
	return p
}

func (p *admitting) Retry(at Port, a peer.Attach, v *admit.Verdict) { p.retry(at, a, v) }
func (p *admitting) Dismiss(at Port, a peer.Attach, e *wire.Error)  { p.dismiss(at, a, e) }
func (p *admitting) SeatsChanged()                                  { p.seating.Relist() }
func (p *admitting) HoldSeat(id wire.MemberID, until time.Time)     { p.members.Transit.In.Hold(id, until) }

func (p *admitting) Needs() part.Needs {
	return part.Needs{Flags: (part.InUse | part.Undecided).When(p.queue.Len() > 0)}
}

func (p *admitting) Dispatch(o part.Outside) {
	for _, app := range p.queue.Applications() {
		o.Admit(app)
	}
	if p.reading != nil {
		o.Read(p.reading)
		p.reading = nil
	}
}

func (p *admitting) Flush()                          { p.queue.Flush() }
func (p *admitting) Disconnect(at Port, w *peer.Who) { p.queue.Disconnect(at, w) }
