package directory

import (
	"context"
	"slices"
	"time"
)

// presumeFor is how long a presumption lasts. It covers the time that gossip needs to notice a crash.
const presumeFor = 15 * time.Second

// PresumedGone reports whether a host has recently refused the connections of this gateway and of the others that it
// asked, while no host was left to prove a crash. Such a host stays in the view until gossip notices.
func (d *FailureDetector) PresumedGone(id NodeID) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	at, ok := d.presumed.Get(id)
	return ok && time.Since(at) < presumeFor
}

// presume records that a host that refuses connections is probably gone, unless another gateway may be able to reach it.
func (d *FailureDetector) presume(ctx context.Context, n *Node, gateways []*Node) {
	justLost := func(l Lost) bool { return l.Role != RoleHost && time.Since(l.Since) < presumeFor }
	agreed := len(gateways) == 0 && !slices.ContainsFunc(d.cfg.Members.Lost(), justLost)
	for _, g := range gateways {
		if gone, err := d.askToConfirm(ctx, g, n); err == nil {
			if agreed = gone; !gone {
				break
			}
		}
	}
	if agreed {
		d.mu.Lock()
		defer d.mu.Unlock()
		d.presumed.Put(n.ID, time.Now())
	}
}
