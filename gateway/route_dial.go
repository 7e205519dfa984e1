package gateway

import (
	"context"

	"github.com/limpet-games/limpet/directory"
)

// redialLost dials the hosts of rooms whose link broke. Such a room may still run there at the same epoch, while
// lookups ask for a higher one, so only the host can confirm it. While the cluster considers the host alive, every
// sweep dials it, one dial at a time.
func (g *Gateway) redialLost() {
	for node, at := range g.routes.lost() {
		g.hosts.redial(node, func() { g.redial(at) })
	}
}

// redial binds all rooms that were lost at a node, if the node is reachable.
func (g *Gateway) redial(at directory.Location) {
	ctx, cancel := context.WithTimeout(g.group.ctx, g.limits.CutOff)
	defer cancel()
	h, err := g.hosts.dial(ctx, at)
	if err != nil {
		return // the next sweep retries
	}
	for _, r := range g.routes.reattaching() {
		r.mu.Lock()
		if at, lost := r.lostAtLocked(); lost && at.Node == h.node {
			r.bindLocked(h, at) // fails only if the link is down again
		}
		r.mu.Unlock()
	}
}

// lostAtLocked returns the room's location before its link broke. It returns false if the room has a host, or if that
// epoch is known to have ended.
func (r *route) lostAtLocked() (directory.Location, bool) {
	return r.at, r.host == nil && !r.retired && r.at.Node != "" && r.at.Epoch > r.passed
}
