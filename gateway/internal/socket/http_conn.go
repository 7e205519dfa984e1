package socket

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"time"

	"github.com/limpet-games/limpet/internal/base/reason"
)

// acceptedConn is a TCP connection for the HTTP server. A loop may already have read its first bytes, and a load
// balancer may have prepended a PROXY header with the client's address.
type acceptedConn struct {
	stream
	srv  *Server
	peer netip.Addr // the address it is counted for; the server's goroutine updates it on the first read

	headerRead bool       // any PROXY header has been read
	head       []byte     // bytes that were read but not passed on yet; they fit the server's first read
	deadline   time.Time  // for the request header, if a loop has read part of it
	counted    bool       // already counted in Server.http
	rejection  *Rejection // a loop's decision on the first request, or nil
}

// stream is a TCP connection, or TLS over one.
type stream interface {
	net.Conn
	CloseWrite() error
}

// wrap wraps a TCP connection in an acceptedConn.
func (p pacedListener) wrap(nc net.Conn) net.Conn {
	if t, ok := nc.(*net.TCPConn); ok {
		return &acceptedConn{stream: t, srv: p.srv, peer: peerAddr(nc.RemoteAddr())}
	}
	return nc
}

// Read implements net.Conn.
func (a *acceptedConn) Read(p []byte) (int, error) {
	if !a.headerRead {
		if err := a.readProxyHeader(); err != nil {
			return 0, err
		}
	}
	if len(a.head) == 0 {
		return a.stream.Read(p)
	}
	n := copy(p, a.head)
	a.head = a.head[n:]
	return n, nil
}

// readProxyHeader reads the first bytes, and the client's address if they are a PROXY header.
func (a *acceptedConn) readProxyHeader() error {
	for {
		client, n, err := a.srv.proxiedClient(a.peer, a.head)
		switch {
		case err == nil:
			a.headerRead, a.head = true, a.head[n:]
			if client != a.peer {
				a.peer = client
				if !a.srv.http.addProxied(client) {
					return errAddressFull
				}
			}
			return nil
		case !errors.Is(err, errShortProxyHeader):
			return &net.OpError{Op: "read", Net: "tcp", Err: err} // net/http responds to other errors
		}
		var more [1 << 10]byte
		k, err := a.stream.Read(more[:])
		if err != nil {
			return err
		}
		a.head = append(a.head, more[:k]...)
	}
}

var (
	errAddressFull   = errors.New(reason.TextAddressConnections)
	errNoProxyHeader = errors.New("missing PROXY header, required by --require-proxy-protocol")
)

// proxiedClient returns the client address of a connection that starts with head, and the length of its PROXY header: 0
// if there is none or peer is not trusted. It returns errShortProxyHeader if more bytes are needed.
func (srv *Server) proxiedClient(peer netip.Addr, head []byte) (client netip.Addr, n int, err error) {
	if len(head) == 0 {
		return peer, 0, errShortProxyHeader
	}
	if !srv.cfg.ProxyProtocol && !srv.cfg.RequireProxyProtocol || !srv.TrustsProxy(peer) {
		if beginsProxyHeader(head) {
			srv.warnings.proxyHeader.Once(&srv.setupLog).Stringer("address", peer).
				Msg("rejecting connections that start with a PROXY header: " +
					"add the load balancer to --trusted-proxies and set --proxy-protocol")
		}
		return peer, 0, nil
	}
	client, n, err = parseProxyHeader(head)
	if err == nil && n == 0 && srv.cfg.RequireProxyProtocol {
		err = errNoProxyHeader
	}
	switch {
	case errors.Is(err, errShortProxyHeader):
		return peer, 0, err
	case err != nil:
		srv.sampledLog.Warn().Err(err).Stringer("from", peer).Msg("connection rejected")
		return peer, 0, fmt.Errorf("PROXY header from %s: %w", peer, err)
	case !client.IsValid(): // the connection is the balancer's own
		return peer, n, nil
	}
	return client, n, nil
}

// SetReadDeadline implements net.Conn. The header timeout runs from the accept, not from the handoff.
func (a *acceptedConn) SetReadDeadline(t time.Time) error {
	if len(a.head) > 0 && !a.deadline.IsZero() && t.After(a.deadline) {
		t = a.deadline
	}
	return a.stream.SetReadDeadline(t)
}

// Close implements net.Conn.
func (a *acceptedConn) Close() error {
	if t, ok := a.stream.(*tlsConn); ok {
		_ = a.SetWriteDeadline(time.Now().Add(tlsCloseTimeout))
		_ = t.CloseWrite()
	}
	return a.stream.Close()
}

// tlsCloseTimeout limits the wait for buffer space for the TLS close notification.
const tlsCloseTimeout = time.Second

// acceptedConnOf returns the acceptedConn behind a connection of the HTTP server, or nil if it is not TCP.
func acceptedConnOf(nc net.Conn) *acceptedConn {
	if t, ok := nc.(*tls.Conn); ok {
		nc = t.NetConn()
	}
	a, _ := nc.(*acceptedConn)
	return a
}

// peerOf returns the address that a connection is counted for, and whether it has been counted.
func peerOf(nc net.Conn) (peer netip.Addr, counted bool) {
	if a := acceptedConnOf(nc); a != nil {
		return a.peer, a.counted
	}
	return peerAddr(nc.RemoteAddr()), false
}

type acceptedConnKey struct{}

// withAcceptedConn puts a connection into the context of its requests.
func withAcceptedConn(ctx context.Context, nc net.Conn) context.Context {
	return context.WithValue(ctx, acceptedConnKey{}, nc)
}

func requestConn(r *http.Request) *acceptedConn {
	return acceptedConnOf(serverConn(r))
}

// serverConn returns a request's connection as the HTTP server sees it.
func serverConn(r *http.Request) net.Conn {
	nc, _ := r.Context().Value(acceptedConnKey{}).(net.Conn)
	return nc
}

// earlierRejection returns a loop's rejection of the first request of a connection, or nil.
func earlierRejection(r *http.Request) (no *Rejection) {
	if a := requestConn(r); a != nil {
		no, a.rejection = a.rejection, nil
	}
	return no
}

// Peer returns the address that a request's connection is counted for.
func Peer(r *http.Request) netip.Addr {
	if a := requestConn(r); a != nil {
		return a.peer
	}
	at, err := netip.ParseAddrPort(r.RemoteAddr)
	if err != nil {
		return netip.Addr{}
	}
	return at.Addr().Unmap()
}
