package socket

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"net/netip"
	"strings"

	"github.com/pires/go-proxyproto"
)

// This file parses PROXY protocol headers, versions 1 and 2. A TCP load balancer prepends one to a connection
// to pass on the client's address.

// maxProxyHeader is the maximum length of a header, including extensions.
const maxProxyHeader = 4 << 10

// The signatures of both versions, and the maximum length of version 1.
const (
	proxyV1    = "PROXY "
	proxyV2    = "\r\n\r\n\x00\r\nQUIT\n"
	maxProxyV1 = 107
)

// errShortProxyHeader is returned by parseProxyHeader if the header is incomplete.
var errShortProxyHeader = errors.New("incomplete PROXY header")

// beginsProxyHeader reports whether b starts with a header.
func beginsProxyHeader(b []byte) bool {
	return bytes.HasPrefix(b, []byte(proxyV1)) || bytes.HasPrefix(b, []byte(proxyV2))
}

// parseProxyHeader parses the header at the start of b and returns its length, or 0 if there is none. client is the zero Addr if
// the connection is the balancer's own, or if the balancer does not know the client's address.
func parseProxyHeader(b []byte) (client netip.Addr, n int, err error) {
	if n, err = proxyHeaderLen(b); n == 0 {
		return client, 0, err
	}
	header, err := proxyproto.Read(bufio.NewReaderSize(bytes.NewReader(b[:n]), n))
	if err != nil {
		return client, 0, fmt.Errorf("invalid PROXY header: %w", err)
	}
	if source, _, ok := header.IPs(); ok && header.Command.IsProxy() {
		client, _ = netip.AddrFromSlice(source)
	}
	return client.Unmap(), n, nil
}

// proxyHeaderLen returns the length of the header at the start of b, or 0 and an error unless b has all of it. The library
// would wait for the rest, which an event loop cannot.
func proxyHeaderLen(b []byte) (int, error) {
	const fixed = len(proxyV2) + 4 // up to the length of the rest
	switch {
	case bytes.HasPrefix(b, []byte(proxyV1)):
		if line, _, whole := bytes.Cut(b[:min(len(b), maxProxyV1)], []byte("\r\n")); whole {
			return len(line) + 2, nil
		}
		if len(b) >= maxProxyV1 {
			return 0, errors.New("unterminated PROXY header")
		}
	case bytes.HasPrefix(b, []byte(proxyV2)) && len(b) >= fixed:
		n := fixed + int(binary.BigEndian.Uint16(b[fixed-2:]))
		if n > maxProxyHeader {
			return 0, fmt.Errorf("PROXY header of %d bytes: want at most %d", n, maxProxyHeader)
		}
		if len(b) >= n {
			return n, nil
		}
	case !beginsProxyHeader(b) && !strings.HasPrefix(proxyV1, string(b)) && !strings.HasPrefix(proxyV2, string(b)):
		return 0, nil
	}
	return 0, errShortProxyHeader
}
