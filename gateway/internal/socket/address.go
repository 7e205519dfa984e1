package socket

import (
	"net"
	"net/http"
	"net/netip"

	"github.com/limpet-games/limpet/gateway/internal/forwarded"
)

// ClientAddr returns the address of a request's client, as far as trusted proxies report it.
func (srv *Server) ClientAddr(r *http.Request) netip.Addr { return srv.clientAddr(Peer(r), r) }

// TrustsProxy reports whether an address is among Config.Proxies.
func (srv *Server) TrustsProxy(a netip.Addr) bool {
	return forwarded.Proxies(srv.cfg.Proxies).Contains(a)
}

// clientAddr returns the client address of a request that arrived from peer.
func (srv *Server) clientAddr(peer netip.Addr, r *http.Request) netip.Addr {
	client, unlisted := forwarded.Proxies(srv.cfg.Proxies).ClientIn(http.CanonicalHeaderKey(srv.cfg.ClientIPHeader), peer, r.Header)
	if unlisted {
		srv.warnings.untrustedProxy.Once(&srv.setupLog).Stringer("address", client).
			Msg("proxy is not in --trusted-proxies: all its clients count as one address")
	}
	return client
}

// peerAddr returns the IP address of a TCP address.
func peerAddr(a net.Addr) netip.Addr {
	if t, ok := a.(*net.TCPAddr); ok {
		return t.AddrPort().Addr().Unmap().WithZone("")
	}
	return netip.Addr{}
}

// address is a client's IP address without a zone, all zero if it is not known.
type address [16]byte

func addressOf(a netip.Addr) address {
	if !a.IsValid() {
		return address{}
	}
	return a.As16()
}

func (a address) addr() netip.Addr {
	if a == (address{}) {
		return netip.Addr{}
	}
	return netip.AddrFrom16(a).Unmap()
}

func (a address) String() string { return a.addr().String() }
