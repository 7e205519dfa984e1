package simnet

import (
	"context"
	"net"
	"net/netip"
	"os"
	"sync"
	"syscall"
	"time"
)

// backlog is the number of connections that wait for a listener's Accept. Further dials are refused.
const backlog = 4096

// Process is one process's attachment to the network.
type Process struct {
	net *Network
	ip  string

	dead      bool
	lastPort  int // of its outgoing connections
	listeners map[int]*listener
	conns     map[*conn]struct{}
	gossip    *transport
}

// Process starts a process at an IP address. The previous process at that address must have been killed.
func (n *Network) Process(ip string) *Process {
	p := &Process{net: n, ip: ip, listeners: map[int]*listener{}, conns: map[*conn]struct{}{}}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.procs[ip] = p
	return p
}

// IP returns the process's address.
func (p *Process) IP() string { return p.ip }

// Kill ends the process. Its machine closes its connections and refuses new ones. Whatever its goroutines still do has
// no effect on others: their calls fail, and their listeners accept nothing.
func (p *Process) Kill() { p.kill(true) }

// PowerOff is Kill, except that peers are not told that their connections have ended. They find out when they write,
// unless the address is also paused.
func (p *Process) PowerOff() { p.kill(false) }

func (p *Process) kill(notify bool) {
	p.net.mu.Lock()
	defer p.net.mu.Unlock()
	p.killLocked(notify)
}

func (p *Process) killLocked(notify bool) {
	p.dead = true
	if p.net.procs[p.ip] == p {
		delete(p.net.procs, p.ip)
	}
	for c := range p.conns {
		c.closeLocked(notify)
	}
}

// Exec kills the process and returns its successor, or nil if it was dead already. The listeners at the ports stay open:
// connections wait in their backlogs until the successor calls Listen.
func (p *Process) Exec(ports ...int) *Process {
	p.net.mu.Lock()
	defer p.net.mu.Unlock()
	if p.dead {
		return nil
	}
	next := &Process{net: p.net, ip: p.ip, listeners: map[int]*listener{}, conns: map[*conn]struct{}{}}
	for _, port := range ports {
		old := p.listeners[port]
		if old == nil {
			continue
		}
		l := next.listenLocked(port)
		l.inherited, l.queue, old.queue = true, old.queue, nil
		for _, c := range l.queue {
			delete(p.conns, c)
			c.proc, next.conns[c] = next, struct{}{}
		}
	}
	p.killLocked(true)
	p.net.procs[p.ip] = next
	return next
}

// Dead reports whether the process has been killed.
func (p *Process) Dead() bool {
	p.net.mu.Lock()
	defer p.net.mu.Unlock()
	return p.dead
}

// Reset breaks all connections of the process. Bytes in flight are lost, and both ends get an error.
func (p *Process) Reset() {
	p.net.mu.Lock()
	defer p.net.mu.Unlock()
	for c := range p.conns {
		c.in.resetLocked()
		c.out.resetLocked()
	}
}

// Dial connects to an address of the form IP:PORT. It waits while either direction is blocked.
func (p *Process) Dial(ctx context.Context, addr string) (net.Conn, error) {
	to, err := netip.ParseAddrPort(addr)
	if err != nil {
		return nil, &net.OpError{Op: "dial", Net: "tcp", Err: err}
	}
	fail := func(err error) (net.Conn, error) {
		return nil, &net.OpError{Op: "dial", Net: "tcp", Addr: net.TCPAddrFromAddrPort(to), Err: err}
	}
	n, ip := p.net, to.Addr().String()
	if !p.reach(ctx, ip) {
		return fail(os.ErrDeadlineExceeded)
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	if p.dead {
		return fail(syscall.ENETDOWN)
	}
	var l *listener
	if peer := n.procs[ip]; peer != nil {
		l = peer.listeners[int(to.Port())]
	}
	if l == nil || len(l.queue) == backlog {
		return fail(syscall.ECONNREFUSED)
	}
	p.lastPort++
	here, there := connectLocked(p, p.addr(32768+p.lastPort%32768), l.proc, l.addr)
	l.queue = append(l.queue, there)
	l.changed.Broadcast()
	return here, nil
}

// reach waits for a handshake to get to an IP address, and reports whether it did before ctx was done.
func (p *Process) reach(ctx context.Context, ip string) bool {
	for n := p.net; ; {
		n.mu.Lock()
		blocked, changed := p.dead || n.blockedLocked(p.ip, ip) || n.blockedLocked(ip, p.ip), n.changed
		delay := n.streamDelayLocked(p.ip, ip)
		n.mu.Unlock()
		var arrived <-chan time.Time
		if !blocked {
			if delay == 0 {
				return true
			}
			arrived, changed = time.After(delay), nil
		}
		select {
		case <-ctx.Done():
			return false
		case <-arrived:
			return true
		case <-changed:
		}
	}
}

func (p *Process) addr(port int) *net.TCPAddr { return &net.TCPAddr{IP: net.ParseIP(p.ip), Port: port} }

// Listen accepts connections at a port of the process, in place of any earlier listener that it has not inherited.
func (p *Process) Listen(port int) net.Listener {
	p.net.mu.Lock()
	defer p.net.mu.Unlock()
	if l := p.listeners[port]; l != nil && l.inherited {
		l.inherited = false
		return l
	}
	return p.listenLocked(port)
}

func (p *Process) listenLocked(port int) *listener {
	l := &listener{proc: p, addr: p.addr(port)}
	l.changed.L = &p.net.mu
	p.listeners[port] = l
	return l
}

type listener struct {
	proc    *Process
	addr    *net.TCPAddr
	changed sync.Cond
	queue   []*conn
	closed  bool

	inherited bool // through Exec, and not yet returned by Listen
}

func (l *listener) Accept() (net.Conn, error) {
	l.changed.L.Lock()
	defer l.changed.L.Unlock()
	for len(l.queue) == 0 && !l.closed {
		l.changed.Wait()
	}
	if l.closed {
		return nil, &net.OpError{Op: "accept", Net: "tcp", Addr: l.addr, Err: net.ErrClosed}
	}
	c := l.queue[0]
	l.queue = l.queue[1:]
	return c, nil
}

func (l *listener) Close() error {
	l.changed.L.Lock()
	defer l.changed.L.Unlock()
	if l.proc.listeners[l.addr.Port] == l {
		delete(l.proc.listeners, l.addr.Port)
	}
	for _, c := range l.queue {
		c.closeLocked(true)
	}
	l.closed, l.queue = true, nil
	l.changed.Broadcast()
	return nil
}

func (l *listener) Addr() net.Addr { return l.addr }
