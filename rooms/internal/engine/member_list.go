package engine

import (
	"time"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/rooms/internal/actor/member"
	"github.com/limpet-games/limpet/rooms/internal/engine/lag"
	"github.com/limpet-games/limpet/rooms/internal/engine/roster"
)

// noteLostPort remembers why the members of a port whose link broke are away.
func (r *room) noteLostPort(p *port) {
	gateway := directory.NodeID(p.link.Peer()).Name()
	why := gateway + " crashed or lost its link to the room's host"
	if r.host.Supervisor.lag.HasJustStalled(time.Now()) {
		why = lag.HostStalled + ", and lost its link to " + gateway
	}
	r.members.LostGateway(r.actor.Roster().At(p), why)
}

// Members returns the members as the room last published them, in join order. In a large room they may be a second old, and
// MembersAreCurrent tells that. The caller must not modify them.
func (i Instance) Members() []member.Status { return i.r.members.Members() }

// MembersAreCurrent reports whether a result of Instance.Members is that of the room's last step.
func MembersAreCurrent(list []member.Status) bool { return roster.IsCurrent(list) }
