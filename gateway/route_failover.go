package gateway

import (
	"context"
	"time"

	"github.com/limpet-games/limpet/directory"
)

// relocator is implemented by a Directory that looks up the rooms of a failed host in batches. See
// [directory.Resolver.Relocate].
type relocator interface {
	Relocate(ctx context.Context, failed directory.NodeID, lost []directory.Location, done func(i int, at *directory.Location))
}

// failover recovers the routes of a link that is down.
type failover struct {
	g           *Gateway
	last        *hostLink
	silentSince time.Time
}

// start marks the routes as lost, and starts their recoveries.
func (f failover) start(routes []*route) {
	g, h := f.g, f.last
	planned := g.hosts.restarting(h.node)
	dir, batches := g.cfg.Directory.(relocator)
	batches = batches && len(routes) > 1 && !planned
	var lost []*route
	for _, r := range routes {
		r.mu.Lock()
		if r.host == h {
			if batches && !r.recovering {
				r.recovering, lost = true, append(lost, r) // so that it starts no recovery of its own
			}
			if !planned && len(r.live)+len(r.watching) > 0 {
				r.beginOutageLocked(f.silentSince, h)
			}
			r.loseHostLocked(false)
		}
		r.mu.Unlock()
	}
	if len(lost) > 0 {
		g.group.spawn(func() { f.relocate(dir, lost) })
	}
}

// relocate makes the first attempt of many routes' recoveries together. Each route that it cannot bind continues with a
// recovery of its own.
func (f failover) relocate(dir relocator, routes []*route) {
	g, last := f.g, f.last
	// The probe redials a host that is alive, and ends the lease of one that has crashed. Before that, lookups are futile.
	ctx, cancel := context.WithTimeout(g.group.ctx, g.cfg.timeouts.redial)
	g.cfg.Directory.Suspect(ctx, last.node)
	cancel()
	if g.cfg.Mesh.Up(string(last.node)) || g.hosts.restarting(last.node) {
		for _, r := range routes {
			g.recoverRoute(r, last)
		}
		return
	}
	began := time.Now()
	var recoveries []*recovery
	var lost []directory.Location
	for _, r := range routes {
		rec := &recovery{g: g, route: r, began: began}
		if ask, wanted := rec.request(); wanted {
			recoveries, lost = append(recoveries, rec), append(lost, directory.Location{Room: ask.Room, Epoch: ask.After})
		} else {
			rec.finish("found")
		}
	}
	dir.Relocate(g.group.ctx, last.node, lost, func(i int, at *directory.Location) {
		if rec := recoveries[i]; at != nil && rec.bindIfLinked(*at) {
			rec.finish("found")
		} else {
			g.group.spawn(rec.search)
		}
	})
}

// bindIfLinked binds the route to a location, unless that needs a dial.
func (rec *recovery) bindIfLinked(at directory.Location) bool {
	if !rec.g.cfg.Mesh.Up(string(at.Node)) {
		return false
	}
	h, err := rec.g.hosts.dial(rec.g.group.ctx, at)
	return err == nil && rec.bind(h, at) == nil
}
