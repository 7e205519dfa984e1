package socket

import (
	"bytes"
	"errors"
	"net/netip"
	"strings"
	"testing"
)

// second makes a header of version 2.
func second(act, family byte, rest string) string {
	return proxyV2 + string([]byte{act, family, byte(len(rest) >> 8), byte(len(rest))}) + rest
}

const (
	four = "\xcb\x00\x71\x07\x0a\x00\x00\x01\xc8\x22\x01\xbb"
	six  = "\x20\x01\x0d\xb8\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x07" + "\x20\x01\x0d\xb8\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x01" + "\xc8\x22\x01\xbb"
)

// whole are headers that are good, and whose connection each says it is.
var whole = map[string]string{
	"PROXY TCP4 203.0.113.7 10.0.0.1 51234 443\r\n":               "203.0.113.7",
	"PROXY TCP4 255.255.255.255 255.255.255.255 65535 65535\r\n":  "255.255.255.255",
	"PROXY TCP6 2001:db8::7 2001:db8::1 51234 443\r\n":            "2001:db8::7",
	"PROXY TCP6 ::ffff:203.0.113.7 ::ffff:10.0.0.1 51234 443\r\n": "203.0.113.7",
	"PROXY UNKNOWN\r\n":                                                   "",
	"PROXY UNKNOWN ffff::1 what ever\r\n":                                 "",
	second(0x21, 0x11, four):                                              "203.0.113.7",
	second(0x21, 0x21, six):                                               "2001:db8::7",
	second(0x21, 0x11, four+"\x03\x00\x04abcd"):                           "203.0.113.7", // with a checksum
	second(0x21, 0x11, four+"\xea\x00\x18"+strings.Repeat("v", 24)):       "203.0.113.7", // as AWS has it
	second(0x20, 0x00, ""):                                                "",            // health checks
	second(0x20, 0x11, four):                                              "",
	second(0x21, 0x31, strings.Repeat("/", 216)):                          "",
	second(0x21, 0x11, four+strings.Repeat("\x04\x00\x0d padding ", 200)): "203.0.113.7",
}

func TestProxyHeadersAreParsed(t *testing.T) {
	for h, want := range whole {
		var client netip.Addr
		if want != "" {
			client = netip.MustParseAddr(want)
		}
		if got, n, err := parseProxyHeader([]byte(h + "GET / HTTP/1.1\r\n")); got != client || n != len(h) || err != nil {
			t.Errorf("%q: %v, %d of %d bytes, %v", h, got, n, len(h), err)
		}
		for cut := range len(h) {
			if _, _, err := parseProxyHeader([]byte(h[:cut])); !errors.Is(err, errShortProxyHeader) {
				t.Errorf("%q: %v", h[:cut], err)
			}
		}
	}
	for _, b := range []string{"GET / HTTP/1.1\r\n", "POST", "PROXYTCP4", "\r\n\r\nGET", "\x16\x03\x01"} {
		if _, n, err := parseProxyHeader([]byte(b)); n != 0 || err != nil || beginsProxyHeader([]byte(b)) {
			t.Errorf("%q is taken for a header: %d bytes, %v", b, n, err)
		}
	}
}

func TestBrokenProxyHeaders(t *testing.T) {
	for _, b := range []string{
		"PROXY \r\n", "PROXY TCP4\r\n", "PROXY TCP5 203.0.113.7 10.0.0.1 51234 443\r\n", "PROXY TCP4 203.0.113.7 10.0.0.1 51234\r\n",
		"PROXY TCP4 203.0.113.7  10.0.0.1 51234 443\r\n", "PROXY TCP4 203.0.113.7 10.0.0.1 051234 443\r\n", "PROXY TCP4 203.0.113.7 10.0.0.1 51234 65536\r\n",
		"PROXY TCP4 2001:db8::7 2001:db8::1 51234 443\r\n", "PROXY TCP6 203.0.113.7 10.0.0.1 51234 443\r\n", "PROXY TCP6 fe80::1%eth0 fe80::2 1 2\r\n",
		"PROXY TCP4 203.0.113.7 10.0.0.1 51234 443\n" + strings.Repeat("x", 100), "PROXY UNKNOWN " + strings.Repeat("x", 100),
		second(0x11, 0x11, four), second(0x22, 0x11, four), second(0x21, 0x41, four), second(0x21, 0x13, four), second(0x21, 0x11, four[:11]),
		second(0x21, 0x21, four), second(0x21, 0x00, "whatever"), second(0x21, 0x11, strings.Repeat("x", maxProxyHeader)),
	} {
		if got, n, err := parseProxyHeader([]byte(b)); err == nil || errors.Is(err, errShortProxyHeader) || n != 0 || got.IsValid() {
			t.Errorf("%q: %v, %d bytes, %v", b, got, n, err)
		}
	}
}

// FuzzParse: what is taken for a header is one by its first bytes and within its
// bound, whatever follows it, and more bytes never change a verdict.
func FuzzParseProxyHeader(f *testing.F) {
	for h := range whole {
		f.Add([]byte(h), []byte("GET /"))
	}
	f.Fuzz(func(t *testing.T, head, more []byte) {
		client, n, err := parseProxyHeader(head)
		switch {
		case n < 0 || n > len(head) || n > maxProxyHeader:
			t.Fatalf("%d bytes of %d", n, len(head))
		case n > 0 && (err != nil || !beginsProxyHeader(head)), client.IsValid() && n == 0, client.Is4In6(), client.Zone() != "":
			t.Fatalf("%q: %v, %d bytes, %v", head, client, n, err)
		case errors.Is(err, errShortProxyHeader) && len(head) >= maxProxyHeader:
			t.Fatalf("%d bytes are too few", len(head))
		case errors.Is(err, errShortProxyHeader):
			return
		}
		again, m, later := parseProxyHeader(append(bytes.Clone(head), more...))
		if again != client || m != n || (later == nil) != (err == nil) {
			t.Fatalf("%q: %v, %d, %v; with %q behind it %v, %d, %v", head, client, n, err, more, again, m, later)
		}
	})
}
