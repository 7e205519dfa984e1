package routing

import (
	"context"
	"time"

	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/gateway/internal/join"
	"github.com/limpet-games/limpet/gateway/internal/metrics"
	"github.com/limpet-games/limpet/gateway/internal/rungroup"
	"github.com/limpet-games/limpet/gateway/internal/socket"
	"github.com/limpet-games/limpet/internal/base/cluster/history"
	"github.com/limpet-games/limpet/internal/base/cluster/link"
	"github.com/limpet-games/limpet/internal/base/sys/timer"
	"github.com/limpet-games/limpet/wire"
)

// Directory locates rooms. Its methods are those of gateway.Directory.
type Directory interface {
	Resolve(ctx context.Context, req directory.Request) (directory.Location, error)
	Learn(at directory.Location)
	Forget(room wire.RoomID, epoch wire.Epoch)
	Suspect(ctx context.Context, node directory.NodeID) bool
	Up(node directory.NodeID) bool
	Restarting(node directory.NodeID) time.Time
}

// Config configures a Router.
type Config struct {
	Mesh      *link.Mesh
	Directory Directory
	Names     join.Names
	Draining  func() bool // reports whether the gateway sends its clients elsewhere; it is called with locks held
	Limits    Limits

	Start   time.Time // as in socket.Config
	Group   *rungroup.Group
	Metrics *metrics.Set
	History *history.Log // may be nil
	Log     zerolog.Logger
	Sampled zerolog.Logger // for events that clients can trigger
	Alarms  *timer.Clock   // may be nil
}

// Limits holds those of gateway.Limits that apply to routes, and the timeout of a redial. None has a default.
type Limits struct {
	Rooms, Routes, Finds        int
	JoinWithin, CutOff, FindFor time.Duration

	RedialWithin time.Duration // for a dial of the host that a room had
}

// Router holds a gateway's routes and its links to hosts. It is safe for concurrent use.
type Router struct {
	// Static.
	cfg        Config
	limits     Limits
	metrics    *metrics.Set
	group      *rungroup.Group
	sampledLog zerolog.Logger
	start      time.Time

	// Each part has its own synchronization.
	routes routeTable
	hosts  hostTable
	lag    lagWatch
}

// New creates a router and registers its handlers with the mesh. Call it before Mesh.Run.
func New(cfg Config) *Router {
	rt := &Router{cfg: cfg, limits: cfg.Limits, metrics: cfg.Metrics, group: cfg.Group, sampledLog: cfg.Sampled, start: cfg.Start}
	rt.lag.router, rt.lag.log = rt, cfg.History
	rt.routes.init(&rt.limits, cfg.Metrics, rt.newRoute)
	rt.hosts.init(&cfg, cfg.Group)
	rt.registerHandlers(cfg.Mesh)
	return rt
}

// Has reports whether a room has a route.
func (rt *Router) Has(room wire.RoomID) bool { return rt.routes.byRoom(room) != nil }

// Scarce reports whether only the last tenth of Limits.Routes is left.
func (rt *Router) Scarce() bool { return rt.routes.scarce() }

// Location describes where the members of a room are attached. Its fields are those of gateway.RoomLocation.
type Location struct {
	At      directory.Location
	Passed  wire.Epoch
	Members int
	Finding bool
}

// Where returns the location of a room. It returns false if the room has no route.
func (rt *Router) Where(room wire.RoomID) (w Location, ok bool) {
	r := rt.routes.byRoom(room)
	if r == nil {
		return w, false
	}
	r.mu.RLock()
	defer r.mu.RUnlock()
	return Location{At: r.at, Passed: r.passed, Members: len(r.members), Finding: r.host == nil}, !r.retired
}

// Notify sends a notice to the members of the rooms that match. It returns the number of connections reached.
func (rt *Router) Notify(text string, rooms func(wire.RoomID) bool) int {
	reached := map[*Client]bool{}
	for _, r := range rt.routes.matching(rooms) {
		for _, c := range r.connections() {
			c.SendNow(socket.Encode(wire.Notice{Handle: r.handle, Text: text}))
			reached[c] = true
		}
	}
	return len(reached)
}

// connections returns the connections of the room's members, attached or not.
func (r *route) connections() (all []*Client) {
	r.mu.RLock()
	defer r.mu.RUnlock()
	for _, s := range r.members {
		all = append(all, s.conn)
	}
	return all
}

// Counts says what a Router holds, so that tests can find leaks.
type Counts struct {
	Entries  int // in the table of routes and its indexes
	Swept    int // routes that the sweep visits
	Restarts int // hosts whose restart it awaits
	Measured int // clients and links whose delays it measures
}

// Counts returns the current counts.
func (rt *Router) Counts() (n Counts) {
	rt.routes.mu.RLock()
	n.Entries = len(rt.routes.rooms) + len(rt.routes.handles) + len(rt.routes.detached)
	n.Swept = len(rt.routes.detached)
	rt.routes.mu.RUnlock()
	rt.hosts.restarts.mu.Lock()
	n.Restarts = len(rt.hosts.restarts.running)
	rt.hosts.restarts.mu.Unlock()
	rt.lag.mu.Lock()
	n.Measured = len(rt.lag.trips) + len(rt.lag.links)
	rt.lag.mu.Unlock()
	return n
}
