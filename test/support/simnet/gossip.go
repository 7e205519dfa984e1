package simnet

import (
	"context"
	"net"
	"slices"
	"time"

	"github.com/hashicorp/memberlist"
)

// packetQueue is the number of packets that wait for a process. Further ones are dropped.
const packetQueue = 1024

// Gossip returns a transport for memberlist at a port of the process. A process has at most one.
func (p *Process) Gossip(port int) memberlist.Transport {
	t := &transport{
		proc: p, addr: &net.UDPAddr{IP: net.ParseIP(p.ip), Port: port}, listener: p.Listen(port),
		packets: make(chan *memberlist.Packet, packetQueue), streams: make(chan net.Conn),
		shut: make(chan struct{}),
	}
	p.net.mu.Lock()
	defer p.net.mu.Unlock()
	p.gossip = t
	return t
}

type transport struct {
	proc     *Process
	addr     *net.UDPAddr
	listener net.Listener
	packets  chan *memberlist.Packet
	streams  chan net.Conn
	shut     chan struct{}

	accepting, closed bool
}

func (t *transport) FinalAdvertiseAddr(string, int) (net.IP, int, error) {
	return t.addr.IP, t.addr.Port, nil
}

func (t *transport) PacketCh() <-chan *memberlist.Packet { return t.packets }

// StreamCh starts accepting, so that a transport that memberlist never uses has no goroutine.
func (t *transport) StreamCh() <-chan net.Conn {
	t.proc.net.mu.Lock()
	defer t.proc.net.mu.Unlock()
	if !t.accepting {
		t.accepting = true
		go t.accept()
	}
	return t.streams
}

func (t *transport) accept() {
	for {
		c, err := t.listener.Accept()
		if err != nil {
			return
		}
		select {
		case t.streams <- c:
		case <-t.shut:
			_ = c.Close() // fails only if the process was killed
		}
	}
}

func (t *transport) Shutdown() error {
	t.proc.net.mu.Lock()
	if !t.closed {
		t.closed = true
		close(t.shut)
	}
	t.proc.net.mu.Unlock()
	return t.listener.Close()
}

func (t *transport) DialTimeout(addr string, timeout time.Duration) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	return t.proc.Dial(ctx, addr)
}

func (t *transport) WriteTo(b []byte, addr string) (time.Time, error) {
	ip, _, err := net.SplitHostPort(addr)
	if err != nil {
		return time.Time{}, err
	}
	n := t.proc.net
	n.mu.Lock()
	defer n.mu.Unlock()
	n.packets, n.packetBytes = n.packets+1, n.packetBytes+len(b)
	if n.Tap != nil {
		n.Tap(t.proc.ip, ip, b)
	}
	to := n.procs[ip]
	if to == nil || to.gossip == nil || t.proc.dead || n.blockedLocked(t.proc.ip, ip) || n.lostLocked() {
		return time.Now(), nil
	}
	queue, data := to.gossip.packets, slices.Clone(b)
	deliver := func() {
		select {
		case queue <- &memberlist.Packet{Buf: data, From: t.addr, Timestamp: time.Now()}:
		default:
		}
	}
	if d := n.delayLocked(t.proc.ip, ip); d > 0 {
		time.AfterFunc(d, deliver)
	} else {
		deliver()
	}
	return time.Now(), nil
}
