package cli

import (
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/limpet-games/limpet/internal/node/flags"
	"github.com/limpet-games/limpet/snapshot/sqlitestore"
)

// Commands also run in a daemon's environment (docker exec, for example), where the variables hold its listen
// addresses.

// variable returns the environment variable of a flag.
func variable(flag string) string { return strings.TrimSpace(os.Getenv(flags.EnvName(flag))) }

// listenerURL returns the URL at which this machine reaches a listener at HOST:PORT. It uses TLS if the variable of
// certFlag is set. Anything but HOST:PORT is returned unchanged.
func listenerURL(scheme, addr, certFlag string) string {
	if strings.ContainsAny(addr, "/@") || flags.Addr(addr) != nil {
		return addr
	}
	host, port, _ := net.SplitHostPort(addr)
	if host == "" || net.ParseIP(host).IsUnspecified() {
		host = "127.0.0.1"
	}
	if variable(certFlag) != "" {
		scheme += "s"
	}
	return scheme + "://" + net.JoinHostPort(host, port)
}

// opsURL returns the URL for a value of --ops.
func opsURL(addr string) string { return listenerURL("http", addr, "ops-tls-cert") }

// localGateway returns the gateway that the environment configures, or the default one.
func localGateway() string {
	if url := listenerURL("ws", variable("listen"), "tls-cert"); CheckGateway(url) == nil {
		return url
	}
	return "ws://127.0.0.1:8080"
}

// LocalGateways returns the gateways to connect to without --gateway: those of the local cluster that this environment
// would start, or of the default one, or else the default gateway.
func (s Streams) LocalGateways() []string {
	for _, data := range []string{variable("data"), ""} {
		local, _ := s.program.local(data) // players need no access to the cluster's files
		if urls := slices.DeleteFunc(local.Gateways, func(url string) bool { return CheckGateway(url) != nil }); len(urls) > 0 {
			return urls
		}
	}
	return []string{localGateway()}
}

// isStore reports whether a directory is a room host's --data, not that of limpet dev.
func isStore(dir string) bool { return statStore(dir) == nil }

func statStore(dir string) error {
	_, err := os.Stat(filepath.Join(dir, sqlitestore.FileName))
	return err
}
