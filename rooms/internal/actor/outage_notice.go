package actor

import "github.com/limpet-games/limpet/wire"

// Clients learn of a pause that lasts, so that a page can say why the game stands still.
//
// Invariant: a connected member's client takes the room for paused if and only if outageState.announced is set. Clients
// assume after each Attached that it is not, so no later instance of the room has to end this one's pause.

// announcePause tells members and spectators that a pause has become noticeable, or has ended. The room is waiting.
func (r outages) announcePause() {
	o := r.outage
	paused := o.wait.Noticeable() && r.hasClock()
	if paused == o.announced {
		return
	}
	o.announced = paused
	for _, q := range r.out.portList {
		for _, m := range q.members {
			r.tellPaused(m)
		}
	}
	if r.feed != nil {
		r.feed.SetPaused(paused)
	}
}

// repeatPause tells a member that has just attached of a pause that the others know of.
func (r outages) repeatPause(m *member) {
	if r.outage.announced {
		r.tellPaused(m)
	}
}

func (r outages) tellPaused(m *member) {
	r.out.tell(m, wire.Paused{Handle: m.port.Handle, Paused: r.outage.announced}.Append(r.out.scratch[:0]))
}
