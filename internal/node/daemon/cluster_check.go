package daemon

import (
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"github.com/limpet-games/limpet/internal/node/flags"
)

// registerLabel adds --cluster. Unlike other values, the label is not trimmed: the running nodes may have the white space too,
// and would ignore a node without it.
func (c *ClusterFlags) registerLabel(f *flags.Set) {
	c.Cluster = "limpet"
	help := "cluster label; nodes with another label are ignored"
	f.Verbatim("cluster", c.Cluster, "LABEL", help, func(s string) error {
		c.strayLabel = flags.Trim(s) != s
		if inner, err := strconv.Unquote(s); err == nil && flags.Trim(inner) != inner {
			s = inner
		}
		if len(s) == 0 || len(s) > 63 {
			return fmt.Errorf("label of %d bytes: want 1 to 63", len(s))
		}
		c.Cluster = s
		return nil
	})
}

// check rejects settings with which the process would not find its cluster.
func (c *ClusterFlags) check(self Self) error {
	return unlessRunning(c.validate(), self.Inherited != nil || c.Proves != "", self.Log)
}

func (c *ClusterFlags) validate() error {
	if c.strayLabel {
		return fmt.Errorf("--cluster %q has white space around it, so nodes of cluster %q would ignore this node: "+
			"remove it or, if the running nodes have it too, write the label as shown, with the quotes", c.Cluster, flags.Trim(c.Cluster))
	}
	if ip, err := netip.ParseAddr(c.Advertise); err == nil && (ip.IsUnspecified() || ip.IsMulticast()) {
		return fmt.Errorf("--advertise %s: want an address of this machine", ip)
	}
	for _, seed := range c.Join {
		if err := peerAddr(seed); err != nil {
			return fmt.Errorf("--join %w", err)
		}
	}
	for _, f := range [][2]string{{"gossip", c.Gossip}, {"link", c.LinkAddr()}} {
		if c.Advertise != "" && !flags.Loopback(c.Advertise) && flags.Loopback(f[1]) {
			return fmt.Errorf("--advertise %s: unreachable, because --%s %s is on loopback", c.Advertise, f[0], f[1])
		}
	}
	if flags.Loopback(c.Gossip) && len(c.Join) > 0 && !slices.ContainsFunc(c.Join, mayBeLocal) {
		return fmt.Errorf("--join %s: other machines cannot respond while --gossip %s is on loopback",
			strings.Join(c.Join, ","), c.Gossip)
	}
	return nil
}

// mayBeLocal reports whether HOST:PORT may be on this machine. Names are not looked up.
func mayBeLocal(addr string) bool {
	ip := net.ParseIP(flags.HostOnly(addr))
	if ip == nil || ip.IsLoopback() || ip.IsUnspecified() {
		return true
	}
	own, err := net.InterfaceAddrs()
	return err != nil || slices.ContainsFunc(own, func(a net.Addr) bool {
		n, ok := a.(*net.IPNet)
		return ok && n.IP.Equal(ip)
	})
}

// peerAddr checks that a HOST:PORT can be dialed.
func peerAddr(s string) error {
	host, port, _ := net.SplitHostPort(s)
	if strings.Trim(port, "0") == "" || !flags.IsHost(host) {
		return fmt.Errorf("%q: want another node's host name or IP address, and its port", s)
	}
	return nil
}
