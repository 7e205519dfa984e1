package courier

import (
	"time"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/base/cluster/link"
	"github.com/limpet-games/limpet/wire"
)

// An unused route is forgotten after one or two of these periods, or after as many other routes have been used.
const (
	routeAge  = time.Minute
	maxRoutes = 32 << 10
)

// route is where a room on another host was last seen.
type route struct {
	link  *link.Link // nil if the room has left that node
	node  directory.NodeID
	epoch wire.Epoch
}

// isUp reports whether packets can be sent on r.
func (r route) isUp() bool {
	if r.link == nil {
		return false
	}
	select {
	case <-r.link.Done():
		return false
	default:
		return true
	}
}

// routeCache keeps the routes that were used recently, in two generations. The zero value is empty.
type routeCache struct{ young, old map[wire.RoomID]route }

// get returns a room's route, or the zero route.
func (c *routeCache) get(id wire.RoomID) route {
	r, ok := c.young[id]
	if !ok {
		if r, ok = c.old[id]; ok {
			c.put(id, r)
		}
	}
	return r
}

func (c *routeCache) put(id wire.RoomID, r route) {
	if len(c.young) >= maxRoutes {
		c.age()
	}
	if c.young == nil {
		c.young = map[wire.RoomID]route{}
	}
	c.young[id] = r
}

func (c *routeCache) remove(id wire.RoomID) {
	delete(c.young, id)
	delete(c.old, id)
}

func (c *routeCache) age() { c.young, c.old = nil, c.young }
