package daemon

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"strconv"

	"github.com/hashicorp/memberlist"

	"github.com/limpet-games/limpet/internal/base/sys/version"
)

// Network is what a process listens and dials on. Addresses have the form HOST:PORT.
type Network interface {
	Listen(addr string) (net.Listener, error)
	// Dial returns an error that wraps syscall.ECONNREFUSED if nothing listens at addr.
	Dial(ctx context.Context, addr string) (net.Conn, error)
	// Gossip returns the transport for gossip at addr, or nil for UDP and TCP sockets.
	Gossip(addr string) memberlist.Transport
}

// buildOf returns the build of a process on n. A simulated network may name one, so that one program can stand for several.
func buildOf(n Network) string {
	if simulated, ok := n.(interface{ Build() string }); ok {
		return simulated.Build()
	}
	return version.Build()
}

// releaseOf is like buildOf, for Limpet's release.
func releaseOf(n Network) version.Release {
	if simulated, ok := n.(interface{ LimpetRelease() version.Release }); ok {
		return simulated.LimpetRelease()
	}
	return version.Current
}

// Version returns the version of the node's program, which a simulated network may name too.
func (c *Cluster) Version() string {
	if simulated, ok := c.network.(interface{ Version() string }); ok {
		return simulated.Version()
	}
	return version.Program()
}

// systemNetwork is the operating system's network.
type systemNetwork struct{}

// Listen turns off Multipath TCP, which is Go's default: on Linux 5.15 such sockets refuse TCP_NODELAY,
// TCP_NOTSENT_LOWAT and the keep-alive times.
func (systemNetwork) Listen(addr string) (net.Listener, error) {
	var c net.ListenConfig
	c.SetMultipathTCP(false)
	return c.Listen(context.Background(), "tcp", addr)
}

func (systemNetwork) Dial(ctx context.Context, addr string) (net.Conn, error) {
	return new(net.Dialer).DialContext(ctx, "tcp", addr)
}

func (systemNetwork) Gossip(string) memberlist.Transport { return nil }

// Advertised returns the address at which other nodes reach a listener. That is host with the bound port if host is
// set, and otherwise the bound address. A wildcard is replaced by this machine's first non-loopback address.
func Advertised(bound net.Addr, host string) (string, error) {
	at, err := netip.ParseAddrPort(bound.String())
	if err != nil {
		return "", fmt.Errorf("advertise %s: %w", bound, err)
	}
	port := strconv.Itoa(int(at.Port()))
	switch {
	case host != "":
		return net.JoinHostPort(host, port), nil
	case !at.Addr().IsUnspecified():
		return bound.String(), nil
	}
	addrs, err := net.InterfaceAddrs()
	if err != nil {
		return "", fmt.Errorf("list addresses: %w", err)
	}
	for _, a := range addrs {
		if ip, ok := a.(*net.IPNet); ok && ip.IP.IsGlobalUnicast() {
			return net.JoinHostPort(ip.IP.String(), port), nil
		}
	}
	return "", errors.New("this machine has only loopback addresses: set --advertise")
}
