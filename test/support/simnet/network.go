// Package simnet is a network in memory for tests that run in virtual time (testing/synctest).
//
// It carries TCP-like streams and memberlist's packets between processes, each of which has an IP address of its own.
// A partition drops packets, stalls dials, and holds the bytes of streams until it heals, as TCP does.
package simnet

import (
	"math/rand/v2"
	"sync"
	"time"
)

// DefaultBuffer is the number of unread bytes at which a stream's writer blocks, unless SetBuffer was called.
const DefaultBuffer = 1 << 20

// Network connects processes. Its methods, and those of its processes and connections, are safe for concurrent use.
type Network struct {
	// Tap, if set before the first use, sees all that is sent. It must not call the network.
	Tap func(from, to string, data []byte)

	mu      sync.Mutex // guards everything in the package
	rand    *rand.Rand
	loss    float64
	delay   time.Duration
	buffer  int
	cut     func(from, to string) bool
	paused  map[string]bool
	slow    map[string]time.Duration
	uplink  map[string]time.Duration
	narrow  map[string]bottleneck
	procs   map[string]*Process
	changed chan struct{} // closed when cut or paused changes

	packets, packetBytes int
}

// New returns a network without faults. The seed determines its random delays and losses.
func New(seed uint64) *Network {
	return &Network{
		rand: rand.New(rand.NewPCG(seed, 0)), buffer: DefaultBuffer,
		paused: map[string]bool{}, slow: map[string]time.Duration{}, procs: map[string]*Process{},
		uplink: map[string]time.Duration{}, narrow: map[string]bottleneck{}, changed: make(chan struct{}),
	}
}

// update changes the faults and wakes everything that waits for them to change.
func (n *Network) update(f func()) {
	n.mu.Lock()
	defer n.mu.Unlock()
	f()
	close(n.changed)
	n.changed = make(chan struct{})
	for _, p := range n.procs {
		for c := range p.conns {
			c.in.changed.Broadcast()
		}
	}
}

// SetBuffer sets how many unread bytes each direction of a stream holds. It applies to streams that are opened later.
func (n *Network) SetBuffer(bytes int) { n.update(func() { n.buffer = bytes }) }

// SetLoss sets the probability that a packet is lost. Streams retransmit with exponential backoff.
func (n *Network) SetLoss(p float64) { n.update(func() { n.loss = p }) }

// SetDelay makes all traffic take between d and twice d, one way.
func (n *Network) SetDelay(d time.Duration) { n.update(func() { n.delay = d }) }

// SetDelayOf adds d to the delay of all traffic from and to an IP address.
func (n *Network) SetDelayOf(ip string, d time.Duration) { n.update(func() { n.slow[ip] = d }) }

// SetDelayFrom adds d to the delay of the traffic from an IP address alone, as a busy uplink does.
func (n *Network) SetDelayFrom(ip string, d time.Duration) { n.update(func() { n.uplink[ip] = d }) }

// Partition blocks the traffic for which cut returns true, in place of the previous partition. Nil heals it. The
// function must not call the network.
func (n *Network) Partition(cut func(from, to string) bool) { n.update(func() { n.cut = cut }) }

// Pause blocks all traffic from and to an IP address, until Resume.
func (n *Network) Pause(ip string) { n.update(func() { n.paused[ip] = true }) }

// Resume undoes Pause.
func (n *Network) Resume(ip string) { n.update(func() { delete(n.paused, ip) }) }

// Paused reports whether an IP address is paused.
func (n *Network) Paused(ip string) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.paused[ip]
}

// Blocked reports whether traffic from one IP address to another is blocked. The channel is closed when that may have
// changed.
func (n *Network) Blocked(from, to string) (bool, <-chan struct{}) {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.blockedLocked(from, to), n.changed
}

// Packets returns the number and total size of the packets that have been sent.
func (n *Network) Packets() (count, bytes int) {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.packets, n.packetBytes
}

func (n *Network) blockedLocked(from, to string) bool {
	return n.paused[from] || n.paused[to] || n.cut != nil && from != to && n.cut(from, to)
}

func (n *Network) lostLocked() bool { return n.loss > 0 && n.rand.Float64() < n.loss }

// delayLocked picks the time that a packet takes.
func (n *Network) delayLocked(from, to string) time.Duration {
	d := n.slow[from] + n.slow[to] + n.uplink[from]
	if n.delay > 0 {
		d += n.delay + time.Duration(n.rand.Int64N(int64(n.delay)))
	}
	return d
}

// streamDelayLocked picks the time that a segment of a stream takes, retransmissions included.
func (n *Network) streamDelayLocked(from, to string) time.Duration {
	d := n.delayLocked(from, to)
	for backoff := 200 * time.Millisecond; n.lostLocked(); backoff *= 2 {
		d += backoff
	}
	return d
}
