package courier

import (
	"context"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/cluster/link"
	"github.com/limpet-games/limpet/rooms/internal/mail"
)

// OlderHosts stands in for the hosts of 0.10.0, which read what they can of any packet. Its methods must not block.
type OlderHosts interface {
	// LearnPacket notes a packet from such a host.
	LearnPacket(from directory.NodeID, p *mail.Packet)
	// Screen returns what may be sent to one in place of p, or nil. If it holds anything back, it says why.
	Screen(to directory.NodeID, p *mail.Packet) (send *mail.Packet, held string)
}

// checksAuthors is the response to kindPacket as a call. That of 0.10.0 is empty.
var checksAuthors = []byte{1}

// IsOlder reports whether the host at the end of a link is of 0.10.0. It asks once per link, because a host keeps its
// name when it restarts in place, and gossip shows its new build only later.
func (c *Courier) IsOlder(ctx context.Context, l *link.Link) (bool, error) {
	c.mu.Lock()
	older, known := c.older[l]
	c.mu.Unlock()
	if known || c.cfg.Older == nil {
		return older, nil
	}
	response, err := l.Call(ctx, kindPacket, nil)
	if err != nil {
		return false, err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.older[l] = len(response) == 0
	return c.older[l], nil
}

// forward sends a packet on a route to another host.
func (c *Courier) forward(at route, p *mail.Packet) {
	if !at.older {
		c.transmit(at.link, p)
		return
	}
	send, held := c.cfg.Older.Screen(at.node, p)
	if send != nil {
		c.transmit(at.link, send)
	}
	if held != "" {
		c.deliver(p.Return(mail.Withheld, held))
	}
}
