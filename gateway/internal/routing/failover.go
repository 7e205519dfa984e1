package routing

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
	router      *Router
	last        *hostLink
	silentSince time.Time
}

// start marks the routes as lost, and starts their recoveries.
func (f failover) start(routes []*route) {
	rt, h := f.router, f.last
	planned := rt.hosts.restarting(h.node)
	dir, batches := rt.cfg.Directory.(relocator)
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
		rt.group.Spawn(func() { f.relocate(dir, lost) })
	}
}

// relocate makes the first attempt of many routes' recoveries together. Each route that it cannot bind continues with a
// recovery of its own.
func (f failover) relocate(dir relocator, routes []*route) {
	rt, last := f.router, f.last
	// The probe redials a host that is alive, and ends the lease of one that has crashed. Before that, lookups are futile.
	ctx, cancel := context.WithTimeout(rt.group.Context(), rt.cfg.Limits.RedialWithin)
	rt.cfg.Directory.Suspect(ctx, last.node)
	cancel()
	if rt.cfg.Mesh.Up(string(last.node)) || rt.hosts.restarting(last.node) {
		for _, r := range routes {
			rt.recoverRoute(r, last)
		}
		return
	}
	began := time.Now()
	var recoveries []*recovery
	var lost []directory.Location
	for _, r := range routes {
		rec := &recovery{router: rt, route: r, began: began}
		if ask, wanted := rec.request(); wanted {
			recoveries, lost = append(recoveries, rec), append(lost, directory.Location{Room: ask.Room, Epoch: ask.After})
		} else {
			rec.finish("found")
		}
	}
	dir.Relocate(rt.group.Context(), last.node, lost, func(i int, at *directory.Location) {
		if rec := recoveries[i]; at != nil && rec.bindIfLinked(*at) {
			rec.finish("found")
		} else {
			rt.group.Spawn(rec.search)
		}
	})
}

// bindIfLinked binds the route to a location, unless that needs a dial.
func (rec *recovery) bindIfLinked(at directory.Location) bool {
	if !rec.router.cfg.Mesh.Up(string(at.Node)) {
		return false
	}
	h, err := rec.router.hosts.dial(rec.router.group.Context(), at)
	return err == nil && rec.bind(h, at) == nil
}
