// Package proxyproto parses PROXY protocol headers, versions 1 and 2. A TCP load balancer prepends one to a connection
// to pass on the client's address.
package proxyproto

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

// MaxHeader is the maximum length of a header, including extensions.
const MaxHeader = 4 << 10

// The signatures of both versions, and the maximum length of version 1.
const (
	text    = "PROXY "
	binary2 = "\r\n\r\n\x00\r\nQUIT\n"
	maxText = 107
)

// ErrShort is returned by Parse if the header is incomplete.
var ErrShort = errors.New("incomplete PROXY header")

// Begins reports whether b starts with a header.
func Begins(b []byte) bool {
	return bytes.HasPrefix(b, []byte(text)) || bytes.HasPrefix(b, []byte(binary2))
}

// Parse parses the header at the start of b and returns its length, or 0 if there is none. client is the zero Addr if
// the connection is the balancer's own, or if the balancer does not know the client's address.
func Parse(b []byte) (client netip.Addr, n int, err error) {
	if n, err = length(b); n == 0 {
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

// length returns the length of the header at the start of b, or 0 and an error unless b has all of it. The library
// would wait for the rest, which an event loop cannot.
func length(b []byte) (int, error) {
	const fixed = len(binary2) + 4 // up to the length of the rest
	switch {
	case bytes.HasPrefix(b, []byte(text)):
		if line, _, whole := bytes.Cut(b[:min(len(b), maxText)], []byte("\r\n")); whole {
			return len(line) + 2, nil
		}
		if len(b) >= maxText {
			return 0, errors.New("unterminated PROXY header")
		}
	case bytes.HasPrefix(b, []byte(binary2)) && len(b) >= fixed:
		n := fixed + int(binary.BigEndian.Uint16(b[fixed-2:]))
		if n > MaxHeader {
			return 0, fmt.Errorf("PROXY header of %d bytes: want at most %d", n, MaxHeader)
		}
		if len(b) >= n {
			return n, nil
		}
	case !Begins(b) && !strings.HasPrefix(text, string(b)) && !strings.HasPrefix(binary2, string(b)):
		return 0, nil
	}
	return 0, ErrShort
}
