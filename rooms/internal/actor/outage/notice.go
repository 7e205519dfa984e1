package outage

import (
	"github.com/limpet-games/limpet/rooms/internal/actor/member"
	"github.com/limpet-games/limpet/wire"
)

// Clients learn of a pause that lasts, so that a page can say why the game stands still.
//
// Invariant: a connected member's client takes the room for paused if and only if state.announced is set. Clients
// assume after each Attached that it is not, so no later instance of the room has to end this one's pause.

// announcePause tells members and spectators that a pause has become noticeable, or has ended. The room is waiting.
func (p *Part) announcePause() {
	o := p.state
	paused := o.wait.Noticeable() && p.hasClock()
	if paused == o.announced {
		return
	}
	o.announced = paused
	for m := range p.members.Out.Bound {
		p.tellPaused(m)
	}
	if p.members.Out.Feed != nil {
		p.members.Out.Feed.SetPaused(paused)
	}
}

// repeatPause tells a member that has just attached of a pause that the others know of.
func (p *Part) repeatPause(m *member.Member) {
	if p.state.announced {
		p.tellPaused(m)
	}
}

func (p *Part) tellPaused(m *member.Member) {
	p.members.Out.Tell(m, wire.Paused{Handle: m.Handle(), Paused: p.state.announced}.Append(p.members.Out.Scratch()))
}
