// Package courier carries the packets of package mail between rooms. It finds a packet's room through the directory,
// which starts the room if necessary, and sends the packet over the link to that room's host. Delivery is best effort:
// the rooms retransmit what is lost.
package courier

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/base/cluster/link"
	"github.com/limpet-games/limpet/internal/base/sys/fault"
	"github.com/limpet-games/limpet/internal/base/sys/metric"
	"github.com/limpet-games/limpet/internal/base/sys/quiet"
	"github.com/limpet-games/limpet/internal/base/sys/recent"
	"github.com/limpet-games/limpet/internal/base/sys/retry"
	"github.com/limpet-games/limpet/rooms/internal/mail"
	"github.com/limpet-games/limpet/wire"
)

// kindPacket is the link message with one packet.
const kindPacket uint8 = 0x35

// maxLinkBacklog is the link backlog above which packets are dropped, so that they leave room for other traffic.
const maxLinkBacklog = 4 << 20

// Host is what a Courier needs from its room host.
type Host interface {
	// Deliver passes a packet to a live room. It must not block or call the Courier.
	Deliver(p *mail.Packet) Delivery
	// Locate finds a room, and starts it if the mode allows.
	Locate(ctx context.Context, q directory.Request) (directory.Location, error)
	// Creates reports whether a packet with the game's messages may create its destination. It must not block.
	Creates(p *mail.Packet) bool
	// Absent reports whether the store certainly has no open room with this ID.
	Absent(ctx context.Context, id wire.RoomID) bool
}

// Delivery is the result of Host.Deliver.
type Delivery uint8

// The results.
const (
	Delivered Delivery = iota
	NotHere
	Full // the room's mailbox has no space
)

// Config configures a Courier.
type Config struct {
	Node    directory.NodeID
	Host    Host
	Mesh    *link.Mesh // must not be running yet; nil on a host without links
	Log     zerolog.Logger
	Metrics prometheus.Registerer // may be nil
}

// Courier carries the packets of one host. Its methods are safe for concurrent use.
type Courier struct {
	cfg     Config
	log     zerolog.Logger // rate-limited
	packets map[string]prometheus.Counter
	running sync.WaitGroup

	mu      sync.Mutex
	ctx     context.Context // nil unless Run is running; guarded by mu, like the rest
	routes  routeCache
	lookups map[wire.RoomID]*lookup
	waiting int                        // bytes of packets in lookups
	unknown recent.Map[string, period] // kinds that no host has served
}

// The labels of limpet_host_packets_total.
const (
	sent        = "sent"
	retried     = "retried"
	dropped     = "dropped"
	unreachable = "unreachable"
	invalid     = "invalid"
)

// New returns a courier, and registers its handlers on the mesh.
func New(cfg Config) *Courier {
	c := &Courier{
		cfg: cfg, log: quiet.Log(cfg.Log, 4, 10*time.Second), packets: map[string]prometheus.Counter{},
		lookups: map[wire.RoomID]*lookup{}, unknown: recent.NewMap[string, period](maxUnknownKinds),
	}
	results := []string{sent, retried, dropped, unreachable, invalid}
	packets := metric.Counters(prometheus.CounterOpts{
		Name: "limpet_host_packets_total", Help: "Packets with messages or acknowledgments between rooms, by result.",
	}, metric.By("result", results...))
	for _, result := range results {
		c.packets[result] = packets.WithLabelValues(result)
	}
	if cfg.Metrics != nil {
		cfg.Metrics.MustRegister(packets)
	}
	if m := cfg.Mesh; m != nil {
		m.Only(directory.RoleHost.String(), kindPacket)
		m.OnMessage(kindPacket, c.receive)
	}
	return c
}

// Run looks up rooms until ctx is done.
func (c *Courier) Run(ctx context.Context) error {
	c.mu.Lock()
	c.ctx = ctx
	c.mu.Unlock()
	for retry.Sleep(ctx, routeAge) {
		c.mu.Lock()
		c.routes.age()
		c.mu.Unlock()
	}
	c.mu.Lock()
	c.ctx = nil
	c.mu.Unlock()
	c.running.Wait()
	return nil
}

// Send sends a packet to its destination. It does not block. If the packet cannot be delivered, it may be returned.
func (c *Courier) Send(p *mail.Packet) {
	if duplicate := fault.Duplicator(); duplicate != nil {
		duplicate(func() { c.send(p) })
	}
	if p.Returned == 0 && p.Is(mail.Retry) {
		c.packets[retried].Inc()
	} else {
		c.packets[sent].Inc()
	}
	c.send(p)
}

func (c *Courier) send(p *mail.Packet) {
	to := p.Destination()
	c.mu.Lock()
	l, at := c.lookups[to], c.routes.get(to)
	if l != nil && l.unsent > 0 && p.Returned == 0 { // it must not overtake those
		c.lookUpLocked(waiter{Packet: p})
		c.mu.Unlock()
		return
	}
	c.mu.Unlock()
	w := waiter{Packet: p}
	switch {
	case c.deliver(p):
		w.sentTo = c.cfg.Node
	case at.isUp():
		c.transmit(at.link, p)
		w.sentTo, w.epoch = at.node, at.epoch
	}
	if p.Returned == 0 && (w.sentTo == "" || p.Is(mail.Retry)) { // a retry also checks the route
		c.mu.Lock()
		c.lookUpLocked(w)
		c.mu.Unlock()
	}
}

// deliver passes a packet to a room on this host. It returns false if the room is not here.
func (c *Courier) deliver(p *mail.Packet) bool {
	result := c.cfg.Host.Deliver(p)
	if result == Full {
		c.packets[dropped].Inc()
	}
	return result != NotHere
}

var buffers = sync.Pool{New: func() any { return new([]byte) }}

// transmit sends a packet over a link.
func (c *Courier) transmit(l *link.Link, p *mail.Packet) {
	b := buffers.Get().(*[]byte)
	*b = p.Append((*b)[:0])
	if l.Queued() > maxLinkBacklog || l.Send(kindPacket, *b, nil) != nil {
		c.packets[dropped].Inc()
	}
	buffers.Put(b)
}

// receive handles a packet from another host.
func (c *Courier) receive(from *link.Link, body []byte) {
	p, err := mail.DecodePacket(slices.Clone(body))
	if err != nil {
		c.packets[invalid].Inc()
		c.log.Warn().Err(err).Str("node", from.Peer()).Msg("invalid packet between rooms")
		return
	}
	node := directory.NodeID(from.Peer())
	c.mu.Lock()
	switch p.Returned {
	case 0:
		if known := c.routes.get(p.From.Room); !known.isUp() || p.Epoch > known.epoch {
			c.routes.put(p.From.Room, route{link: from, node: node, epoch: p.Epoch})
		}
	case mail.Moved:
		if known := c.routes.get(p.To.Room); known.node == node {
			c.routes.put(p.To.Room, route{node: node, epoch: known.epoch})
		}
	}
	c.mu.Unlock()
	if !c.deliver(p) && p.Returned == 0 {
		c.transmit(from, p.Return(mail.Moved, ""))
	}
}
