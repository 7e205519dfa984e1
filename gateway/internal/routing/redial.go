package routing

import (
	"context"

	"github.com/limpet-games/limpet/directory"
)

// redialLost dials the hosts of rooms whose link broke. Such a room may still run there at the same epoch, while
// lookups ask for a higher one, so only the host can confirm it. While the cluster considers the host alive, every
// sweep dials it, one dial at a time.
func (rt *Router) redialLost() {
	for node, at := range rt.routes.lost() {
		rt.hosts.redial(node, func() { rt.redial(at) })
	}
}

// redial binds all rooms that were lost at a node, if the node is reachable.
func (rt *Router) redial(at directory.Location) {
	ctx, cancel := context.WithTimeout(rt.group.Context(), rt.limits.CutOff)
	defer cancel()
	h, err := rt.hosts.dial(ctx, at)
	if err != nil {
		return // the next sweep retries
	}
	for _, r := range rt.routes.reattaching() {
		r.mu.Lock()
		if at, lost := r.lostAtLocked(); lost && at.Node == h.node {
			_ = r.bindLocked(h, at) // fails only if the link is down again
		}
		r.mu.Unlock()
	}
}

// lostAtLocked returns the room's location before its link broke. It returns false if the room has a host, or if that
// epoch is known to have ended.
func (r *route) lostAtLocked() (directory.Location, bool) {
	return r.at, r.host == nil && !r.retired && r.at.Node != "" && r.at.Epoch > r.passed
}
