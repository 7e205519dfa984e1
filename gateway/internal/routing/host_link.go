package routing

import (
	"sync"

	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/gateway/internal/socket"
	"github.com/limpet-games/limpet/internal/base/cluster/link"
	"github.com/limpet-games/limpet/internal/base/cluster/rollcall"
	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/internal/base/reason"
)

// hostLink is a link to a room host, with the routes whose rooms are behind it.
type hostLink struct {
	link *link.Link
	node directory.NodeID

	inputs inputBatch

	// Owned by the link's reader.
	batch      socket.Batch // the current batch
	overflowed []*session   // sessions whose outbox was full for the current output; see skipOverflowed

	mu     sync.Mutex
	down   bool                // guarded by mu
	routes map[*route]struct{} // guarded by mu
}

func newHostLink(l *link.Link) *hostLink {
	return &hostLink{link: l, node: directory.NodeID(l.Peer()), routes: map[*route]struct{}{}}
}

// add binds a route to the link. It returns false if the link is down.
func (h *hostLink) add(r *route) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.down {
		return false
	}
	h.routes[r] = struct{}{}
	return true
}

func (h *hostLink) remove(r *route) {
	h.mu.Lock()
	defer h.mu.Unlock()
	delete(h.routes, r)
}

// markDown marks the link as down, so that add fails, and returns its routes.
func (h *hostLink) markDown() []*route {
	h.mu.Lock()
	h.down = true
	h.mu.Unlock()
	return h.boundRoutes()
}

func (h *hostLink) boundRoutes() []*route {
	h.mu.Lock()
	defer h.mu.Unlock()
	all := make([]*route, 0, len(h.routes))
	for r := range h.routes {
		all = append(all, r)
	}
	return all
}

// batchBytes limits a link's batch. A lagging gateway receives several ticks in one batch and writes them to each
// socket together, which lets it catch up.
const batchBytes = 1 << 20

// registerHandlers registers the router with the mesh.
func (rt *Router) registerHandlers(m *link.Mesh) {
	for kind, handle := range map[peer.Kind]link.MessageHandler{
		peer.KindOutput:   rt.onOutput,
		peer.KindAcks:     rt.onAcks,
		peer.KindTell:     rt.routeHandler((*route).onTellLocked),
		peer.KindAttached: rt.routeHandler((*route).onAttachedLocked),
		peer.KindRefused:  rt.routeHandler((*route).onRefusedLocked),
		peer.KindLeft:     rt.routeHandler((*route).onLeftLocked),
		peer.KindGone:     rt.routeHandler((*route).onGoneLocked),
		peer.KindSync:     rt.routeHandler((*route).onSyncLocked),
		peer.KindMoved:    rt.routeHandler((*route).onMovedLocked),
		peer.KindDeadline: rt.routeHandler((*route).onDeadlineLocked),
	} {
		m.OnMessage(kind, handle)
		m.Only("host", kind)
	}
	m.OnCall(rollcall.Kind, rt.routes.answerRollCall)
	m.Only("host", rollcall.Kind)
	m.BatchUpTo(batchBytes)
	m.OnBatch(rt.hosts.onBatch)
	m.OnDown(rt.onDown)
}

func (rt *Router) onDown(l *link.Link, cause error) {
	h := rt.hosts.remove(l)
	if h == nil {
		return
	}
	routes, silentSince := h.markDown(), rt.lag.linkDown(h)
	if len(routes) == 0 {
		return
	}
	level, planned := zerolog.WarnLevel, rt.hosts.restarting(h.node)
	if planned {
		level = zerolog.InfoLevel
	}
	rt.cfg.Log.WithLevel(level).AnErr("cause", cause).Str("host", string(h.node)).Int("rooms", len(routes)).
		Msg(reason.LogHostLost)
	if !planned {
		rt.hosts.suspect(h.node)
	}
	failover{rt, h, silentSince}.start(routes)
}
