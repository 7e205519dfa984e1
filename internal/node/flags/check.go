package flags

import (
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"os"
	"strconv"
	"strings"

	"github.com/limpet-games/limpet/internal/base/sys/textfile"
	"github.com/limpet-games/limpet/wire"
)

// Addr validates an address of the form HOST:PORT. An empty host means all interfaces.
func Addr(s string) error {
	_, port, err := net.SplitHostPort(s)
	if err != nil {
		return fmt.Errorf("%q: want HOST:PORT", s)
	}
	if n, err := strconv.Atoi(port); err != nil || n < 0 || n > 65535 {
		return fmt.Errorf("%q: want a port from 0 to 65535", s)
	}
	return nil
}

// OptionalAddr is like Addr, but also accepts the empty string.
func OptionalAddr(s string) error {
	if s == "" {
		return nil
	}
	return Addr(s)
}

// NodeName validates a node name. The rules are those of room names.
func NodeName(s string) error { return wire.CheckName(s) }

// IP validates an IP address. It also accepts the empty string.
func IP(s string) error {
	if s == "" {
		return nil
	}
	if _, err := netip.ParseAddr(s); err != nil {
		return fmt.Errorf("%q: want an IP address", s)
	}
	return nil
}

// HTTPURL validates an http or https URL, which must have a host.
func HTTPURL(s string) error {
	u, err := url.Parse(s)
	if err != nil || (u.Scheme != "http" && u.Scheme != "https") || u.Host == "" {
		return fmt.Errorf("%s: want http://HOST:PORT or https://HOST:PORT", MaskURL(s))
	}
	return nil
}

// OneOf returns a check that accepts only the given words.
func OneOf(words ...string) func(string) error {
	return func(s string) error {
		for _, w := range words {
			if s == w {
				return nil
			}
		}
		return fmt.Errorf("%q: want %s", s, strings.Join(words, " or "))
	}
}

// Loopback reports whether addr, with or without a port, is a loopback address.
func Loopback(addr string) bool {
	host, _, err := net.SplitHostPort(addr)
	if err != nil {
		host = addr
	}
	return IsLoopbackHost(host)
}

// IsLoopbackHost reports whether host, which has no port, is a loopback address or a localhost name.
func IsLoopbackHost(host string) bool {
	host = strings.ToLower(strings.Trim(host, "[]"))
	if host == "localhost" || strings.HasSuffix(host, ".localhost") {
		return true
	}
	ip, err := netip.ParseAddr(host)
	return err == nil && ip.Unmap().IsLoopback()
}

// MinSecret is the minimum length of a secret or token, in bytes.
const MinSecret = 16

// maxSecretFile is the maximum size of a file that holds one secret.
const maxSecretFile = 1 << 20

// ReadSecret reads a secret from a file, and strips surrounding white space and quotes.
func ReadSecret(path string) ([]byte, error) {
	raw, err := textfile.Read(path, maxSecretFile)
	if err != nil {
		return nil, fmt.Errorf("read secret: %w", err)
	}
	secret := strings.TrimSpace(string(raw))
	if inner, ok := strings.CutPrefix(secret, `"`); ok && strings.HasSuffix(inner, `"`) {
		secret = strings.TrimSuffix(inner, `"`)
	}
	if len(secret) < MinSecret {
		return nil, fmt.Errorf("secret in %s has %d bytes: want at least %d", path, len(secret), MinSecret)
	}
	return []byte(secret), nil
}

// HostName returns the machine's short host name, or "limpet" if that is not a valid node name.
func HostName() string {
	name, err := os.Hostname()
	if err == nil {
		name, _, _ = strings.Cut(name, ".")
		err = NodeName(name)
	}
	if err != nil {
		return "limpet"
	}
	return name
}

// IsHost reports whether s is a host name or an IP address.
func IsHost(s string) bool {
	if _, err := netip.ParseAddr(s); err == nil {
		return true
	}
	const allowed = "abcdefghijklmnopqrstuvwxyz0123456789-_."
	return s != "" && s[0] != '.' && strings.Trim(strings.ToLower(s), allowed) == ""
}

// HostOnly strips the port, if any, and the brackets of an IPv6 address.
func HostOnly(hostport string) string {
	host, _, err := net.SplitHostPort(hostport)
	if err != nil {
		host = hostport
	}
	return strings.Trim(host, "[]")
}
