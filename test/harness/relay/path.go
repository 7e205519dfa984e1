//go:build linux

package relay

import (
	"net/netip"
	"sync"
	"time"
)

// Conditions describe a path. The zero value is a perfect one.
type Conditions struct {
	RTT    time.Duration // half of it in each direction
	Jitter time.Duration // each direction adds up to this much, and keeps the packets' order
	Loss   float64       // the share of packets that each direction drops, from 0 to 1
	Up     Link          // from the client to the server
	Down   Link          // from the server to the client
}

// Link describes one direction of a path.
type Link struct {
	Kbit  float64 // the bottleneck's rate in kbit/s, including IP and TCP headers; 0 is unlimited
	Queue int     // bytes that may wait before the bottleneck; 0 is 256 KiB
	Off   bool    // all packets are dropped
}

// Stats count what a path has carried.
type Stats struct {
	Connections        int // that clients have tried to open
	BytesUp, BytesDown int // including headers and retransmissions, without dropped packets
}

// Path is the network between some clients and one server. It is safe for concurrent use.
type Path struct {
	port   uint16
	server netip.AddrPort
	public netip.Prefix // of the addresses that the server sees

	mu          sync.Mutex
	conditions  Conditions
	network     int             // number of switches
	flows       map[uint16]flow // by the client's port
	connections int
	up, down    *line
	sink        netip.AddrPort // receives the Upload
}

// flow is one TCP connection.
type flow struct {
	firstSequence uint32 // tells a repeated SYN from a new connection with the same port
	dead          bool
}

func newPath(port uint16, server netip.AddrPort, public netip.Prefix, c Conditions) *Path {
	return &Path{port: port, server: server, public: public, conditions: c, flows: map[uint16]flow{}, up: newLine(), down: newLine()}
}

// Addr returns the HOST:PORT that clients connect to.
func (p *Path) Addr() string { return netip.AddrPortFrom(hostAddr, p.port).String() }

// Change changes the conditions. Packets that are on their way are not affected.
func (p *Path) Change(change func(*Conditions)) {
	p.mu.Lock()
	defer p.mu.Unlock()
	change(&p.conditions)
}

// Off drops all packets until On or Switch, as in a tunnel.
func (p *Path) Off() { p.Change(func(c *Conditions) { c.Up.Off, c.Down.Off = true, true }) }

// On lets packets through again.
func (p *Path) On() { p.Change(func(c *Conditions) { c.Up.Off, c.Down.Off = false, false }) }

// Switch moves the clients to another network, which is on. Their connections and attempts die without a word to either
// end, and new ones come from another address.
func (p *Path) Switch() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.killFlowsLocked()
	p.network++
	p.conditions.Up.Off, p.conditions.Down.Off = false, false
}

// Forget silently kills all connections and keeps the address, like a router that restarts.
func (p *Path) Forget() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.killFlowsLocked()
}

func (p *Path) killFlowsLocked() {
	for port, f := range p.flows {
		f.dead = true
		p.flows[port] = f
	}
}

// Stats returns the counts since the path was made.
func (p *Path) Stats() Stats {
	p.mu.Lock()
	defer p.mu.Unlock()
	return Stats{Connections: p.connections, BytesUp: p.up.bytes, BytesDown: p.down.bytes}
}

func (p *Path) fromClient(pkt packet) {
	p.mu.Lock()
	defer p.mu.Unlock()
	port := pkt.sourcePort()
	f, known := p.flows[port]
	if pkt.isSYN() && (!known || f.firstSequence != pkt.sequence()) {
		f = flow{firstSequence: pkt.sequence()}
		p.flows[port] = f
		p.connections++
	}
	if f.dead {
		return
	}
	to := p.server
	if port == p.port && p.sink.IsValid() {
		to = p.sink
	}
	pkt.readdress(netip.AddrPortFrom(publicAddr(p.public, p.port, p.network), port), to)
	p.up.send(pkt, p.conditions, p.conditions.Up)
}

func (p *Path) fromServer(pkt packet) {
	p.mu.Lock()
	defer p.mu.Unlock()
	to := pkt.destination()
	if p.flows[to.Port()].dead || to.Addr() != publicAddr(p.public, p.port, p.network) {
		return
	}
	pkt.readdress(netip.AddrPortFrom(hostAddr, p.port), netip.AddrPortFrom(clientAddr, to.Port()))
	p.down.send(pkt, p.conditions, p.conditions.Down)
}
