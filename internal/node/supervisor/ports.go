package supervisor

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"strconv"
	"sync"
	"syscall"
)

// Free ports are picked from below the kernel's ephemeral range. A child that is down for a few seconds must find its
// port still free, and connections to it must be refused, which a self-connection from the same port would not be.
const lowPort, highPort = 20000, 32000

// Ports finds free loopback ports, each at most once. The zero value is ready to use.
type Ports struct{ taken map[string]bool }

// Free returns a loopback address that is free for TCP and UDP. On Linux, no other process gets it from Free while this one
// lives, even while nothing listens there.
func (p *Ports) Free() (string, error) {
	for range 1000 {
		addr := net.JoinHostPort("127.0.0.1", strconv.Itoa(lowPort+rand.IntN(highPort-lowPort)))
		if reserve(addr) && p.takeReserved(addr) {
			return addr, nil
		}
	}
	return "", fmt.Errorf("no free port between %d and %d", lowPort, highPort)
}

// reserved has the addresses that this process has reserved.
var reserved sync.Map

// Reserve is like Free, for a given address. It reports whether that is free.
func (p *Ports) Reserve(addr string) bool {
	_, isOwn := reserved.Load(addr)
	return (isOwn || reserve(addr)) && p.takeReserved(addr)
}

func (p *Ports) takeReserved(addr string) bool {
	reserved.Store(addr, true)
	return p.Take(addr) == nil
}

// Avoid keeps Free and Take from using the port of an address on which something else is going to listen.
func (p *Ports) Avoid(addr string) {
	if _, port, err := net.SplitHostPort(addr); err == nil {
		p.add(net.JoinHostPort("127.0.0.1", port))
	}
}

func (p *Ports) add(addr string) {
	if p.taken == nil {
		p.taken = map[string]bool{}
	}
	p.taken[addr] = true
}

// Take checks that an address is free, by listening there for a moment.
func (p *Ports) Take(addr string) error {
	if p.taken[addr] {
		return errors.New("address in use")
	}
	ln, err := net.Listen("tcp", addr)
	if err != nil {
		return Cause(err)
	}
	_ = ln.Close()
	pc, err := net.ListenPacket("udp", addr)
	if err != nil {
		return Cause(err)
	}
	_ = pc.Close()
	p.add(addr)
	return nil
}

// Cause returns the system error underlying err, if there is one.
func Cause(err error) error {
	if errno, ok := errors.AsType[syscall.Errno](err); ok {
		return errno
	}
	return err
}
