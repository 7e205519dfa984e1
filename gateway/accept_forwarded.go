package gateway

import (
	"net/http"
	"net/netip"
	"slices"
	"strings"
)

// proxies are the trusted proxies: what they write about the clients behind them is believed.
type proxies []netip.Prefix

func (p proxies) contain(a netip.Addr) bool {
	return slices.ContainsFunc(p, func(one netip.Prefix) bool { return one.Contains(a) })
}

func (g *Gateway) trustsProxy(a netip.Addr) bool { return proxies(g.cfg.Proxies).contain(a) }

// clientAddr returns the client's address of a request that peer has sent. Behind trusted proxies it is the nearest
// address that is not one of them, or that of the first proxy that does not say where the request came from.
func (g *Gateway) clientAddr(peer netip.Addr, r *http.Request) netip.Addr {
	client := peer.WithZone("")
	if !g.trustsProxy(client) && !client.IsPrivate() && !client.IsLoopback() {
		return client
	}
	hops := forwarded(r.Header)
	for g.trustsProxy(client) {
		next := hops.takeNearest()
		if !next.IsValid() {
			return client
		}
		client = next
	}
	if (client.IsPrivate() || client.IsLoopback()) && hops.takeNearest().IsValid() {
		g.warnings.once(&g.warnings.untrustedProxy).Stringer("address", client).
			Msg("players come through this address, which is not in --trusted-proxies: they all count as one client")
	}
	return client
}

// hops is what proxies have written about a request's way, the nearest last.
type hops struct {
	list     string
	standard bool // in the form of RFC 7239
}

// forwarded reads X-Forwarded-For or, without that, Forwarded.
func forwarded(h http.Header) *hops {
	if lines := h["X-Forwarded-For"]; len(lines) > 0 {
		return &hops{list: strings.Join(lines, ",")}
	}
	return &hops{list: strings.Join(h["Forwarded"], ","), standard: true}
}

// takeNearest removes the nearest hop and returns its address, the zero Addr if there is no hop or if its proxy did not
// give an address.
func (h *hops) takeNearest() netip.Addr {
	var hop string
	for hop == "" && h.list != "" { // a list may have empty elements
		h.list, hop = cutLast(h.list, ',')
	}
	if h.standard {
		hop = forwardedFor(hop)
	}
	return hopAddr(hop)
}

// forwardedFor returns the parameter "for" of an element of Forwarded.
func forwardedFor(element string) string {
	for element != "" {
		var pair string
		element, pair = cutLast(element, ';')
		if name, value, _ := strings.Cut(pair, "="); strings.EqualFold(strings.TrimSpace(name), "for") {
			return value
		}
	}
	return ""
}

// cutLast splits a list before its last element. It reads from the end, which the nearest proxy has written, so that a
// quote that a client leaves open has no effect there.
func cutLast(list string, separator byte) (before, last string) {
	quoted := false
	for i := len(list) - 1; i >= 0; i-- {
		switch {
		case list[i] == '"':
			quoted = !quoted
		case list[i] == separator && !quoted:
			return list[:i], strings.TrimSpace(list[i+1:])
		}
	}
	return "", strings.TrimSpace(list)
}

// hopAddr parses an address as proxies write it: with or without a port, brackets around IPv6 and quotes. Returns the
// zero Addr for anything else, such as "unknown".
func hopAddr(s string) netip.Addr {
	s = strings.Trim(s, " \t\"")
	if inner, ok := strings.CutPrefix(s, "["); ok {
		s, _, _ = strings.Cut(inner, "]")
	}
	if s == "" { // most requests name no hop
		return netip.Addr{}
	}
	a, err := netip.ParseAddr(s)
	if err != nil {
		a, err = netip.ParseAddr(s[:max(0, strings.LastIndexByte(s, ':'))])
	}
	if err != nil || a.IsUnspecified() {
		return netip.Addr{}
	}
	return a.Unmap().WithZone("")
}
