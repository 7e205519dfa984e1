package directory

import (
	"math"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/limpet-games/limpet/internal/base/reason"
	"github.com/limpet-games/limpet/wire"
)

// placer picks hosts for rooms by their kind's strategy. It counts the rooms that it has placed on each host since that
// host's last load report, so that a burst of new rooms is spread out.
type placer struct {
	mu     sync.Mutex
	rand   *rand.Rand             // guarded by mu
	placed map[NodeID]*placements // guarded by mu; limited to the nodes in the view
}

type placements struct {
	reports uint64 // Node.Reports when the count started
	rooms   int
	failed  time.Time // when the host last failed to respond
}

// avoidFor is how long an unresponsive host is tried last. It is about as long as gossip takes to detect a failure.
const avoidFor = 5 * time.Second

// minLoadGap is how much more loaded, in percent, the first random host must be for the second to be chosen. Load
// reports are seconds old, so for smaller differences a random choice spreads rooms better.
const minLoadGap = 10

func newPlacer(r *rand.Rand) *placer {
	return &placer{rand: r, placed: map[NodeID]*placements{}}
}

// pick chooses a host that can accept the room and for which not returns false, and adds the room to its estimated
// load. If there is none, the error gives the reason.
func (p *placer) pick(v *View, w Want, not func(NodeID) bool) (*Node, error) {
	var free []*Node
	for _, n := range v.Hosts {
		if n.fits(&w) && !not(n.ID) {
			free = append(free, n)
		}
	}
	if len(free) == 0 {
		return nil, noHost(v, w)
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	free = p.answeringLocked(free)
	var best *Node
	switch free[0].Placement(w.Room.Kind()).How {
	case PlaceByHash:
		best = home(free, w.Room)
	case PlaceAtRandom:
		best = free[p.rand.IntN(len(free))]
	default:
		best = p.lighterLocked(free)
	}
	p.countLocked(v, best)
	return best, nil
}

// answeringLocked filters out recently unresponsive hosts, unless that would leave none.
func (p *placer) answeringLocked(hosts []*Node) []*Node {
	now := time.Now()
	answering := slices.DeleteFunc(slices.Clone(hosts), func(n *Node) bool {
		c := p.placed[n.ID]
		return c != nil && now.Sub(c.failed) < avoidFor
	})
	if len(answering) == 0 {
		return hosts
	}
	return answering
}

// lighterLocked picks two hosts at random, and returns the second only if the first is clearly more loaded.
func (p *placer) lighterLocked(hosts []*Node) *Node {
	best := hosts[p.rand.IntN(len(hosts))]
	if len(hosts) == 1 {
		return best
	}
	// Pick the second from the remaining hosts.
	other := hosts[p.rand.IntN(len(hosts)-1)]
	if other == best {
		other = hosts[len(hosts)-1]
	}
	if p.loadLocked(other)*(100+minLoadGap) < p.loadLocked(best)*100 {
		return other
	}
	return best
}

func (p *placer) loadLocked(n *Node) int {
	load := n.Load
	if c := p.placed[n.ID]; c != nil && c.reports == n.Reports {
		load.Rooms = uint16(min(int(load.Rooms)+c.rooms, math.MaxUint16))
	}
	return load.Score()
}

// countLocked adds a room to a host's estimated load. A host is always counted before it can be avoided.
func (p *placer) countLocked(v *View, n *Node) {
	c := p.placed[n.ID]
	if c == nil {
		for id := range p.placed {
			if v.Node(id) == nil {
				delete(p.placed, id)
			}
		}
		c = &placements{}
		p.placed[n.ID] = c
	}
	if c.reports != n.Reports {
		c.reports, c.rooms = n.Reports, 0
	}
	c.rooms++
}

// avoid makes the placer prefer other hosts for avoidFor.
func (p *placer) avoid(id NodeID) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if c := p.placed[id]; c != nil {
		c.failed = time.Now()
	}
}

// noHost returns the reason why no host can accept a room.
func noHost(v *View, w Want) error {
	kind, suiting := w.Room.Kind(), false
	switch {
	case len(v.Hosts) == 0:
		return wire.Refuse(wire.CodeUnavailable, "no room host is known")
	case !v.Known(kind):
		return wire.Refuse(wire.CodeUnknownKind, "no host serves kind "+kind)
	}
	for _, n := range v.Hosts {
		if n.fits(&w) {
			return wire.Refuse(wire.CodeUnavailable, "no host accepted the room")
		}
		suiting = suiting || n.suits(&w) && !n.Draining
	}
	if suiting {
		return &wire.Error{Code: wire.CodeUnavailable, RetryMS: 1000, Text: reason.TextHostsFull}
	}
	for _, n := range v.Hosts {
		if !n.Draining && n.Serves(kind) {
			return &wire.Error{Code: wire.CodeUnavailable, RetryMS: 1000, Text: "no host has the required labels or build"}
		}
	}
	return &wire.Error{Code: wire.CodeKindUnavailable, RetryMS: 1000, Text: "no host serves kind " + kind + " now"}
}
