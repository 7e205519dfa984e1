package directory

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"time"

	"github.com/hashicorp/memberlist"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/wire"
)

// Profile tunes gossip for a type of network.
type Profile uint8

// The profiles.
const (
	// ProfileLAN suits machines in one data center. A failed machine is detected in about 3 s, at about 10 packets per
	// second per node. A crashed process is detected much sooner, through its broken links.
	ProfileLAN Profile = iota
	// ProfileLocal suits processes on one machine, where packets are not lost but a process starved of CPU responds
	// late.
	ProfileLocal
)

// MembersConfig describes this process and configures its gossip.
type MembersConfig struct {
	Name string // stable across restarts; follows the rules for room names
	Boot uint64 // random and nonzero, new on each start
	Role Role

	BindAddr      string // for gossip, UDP and TCP; default 127.0.0.1
	BindPort      int    // 0 picks a free port
	AdvertiseAddr string // an IP address that other nodes can reach; default: the bound address
	AdvertisePort int    // default: the bound port

	LinkAddr   string   // this process's link address, for other nodes
	OpsAddr    string   // its operations address
	Kinds      []string // the kinds that it serves; at most 64, and all metadata must fit in 480 bytes
	Build      string   // its version, at most 48 bytes
	Executable string   // as in Node
	Release    int      // as in Node
	// Placements maps each kind that is not placed by load to its Placement.String. Labels are the host's labels, for
	// PlaceByLabels.
	Placements map[string]string
	Labels     map[string]string
	Routes     bool     // the host serves HTTP routes of the game
	PerUser    []string // those of Kinds that have one room per user
	Codes      []string // those that name their rooms with codes

	Cluster string   // cluster label; gossip with a different label is dropped
	Keys    [][]byte // 16, 24 or 32 bytes each; the first encrypts, all decrypt; if empty, gossip is not encrypted
	Seeds   []string // host:port of other nodes; may include nodes that are down, and this node
	Rejoin  time.Duration
	Profile Profile

	Log       zerolog.Logger
	Metrics   prometheus.Registerer // optional
	Transport memberlist.Transport  // default: UDP and TCP on BindAddr

	clock      func() time.Time // the machine's clock, which may be wrong
	partitions int              // fewer in simulations, for speed

	lookupHost func(ctx context.Context, host string) ([]string, error) // tests replace it
}

func (c *MembersConfig) setDefaults() {
	if c.clock == nil {
		c.clock = time.Now
	}
	if c.lookupHost == nil {
		c.lookupHost = net.DefaultResolver.LookupHost
	}
	c.partitions = cmp.Or(c.partitions, Partitions)
	c.BindAddr = cmp.Or(c.BindAddr, "127.0.0.1")
	c.Rejoin = cmp.Or(c.Rejoin, 5*time.Second)
	c.Kinds = slices.Compact(slices.Sorted(slices.Values(c.Kinds)))
}

func (c *MembersConfig) check() error {
	if err := checkNodeName(c.Name); err != nil {
		return err
	}
	if c.Boot == 0 {
		return errors.New("boot ID is 0: want a new random number on each start")
	}
	if c.Role != RoleGateway && c.Role != RoleHost {
		return fmt.Errorf("unknown role %d", c.Role)
	}
	for _, k := range c.Kinds {
		if err := wire.CheckKind(k); err != nil {
			return err
		}
	}
	for k, text := range c.Placements {
		if _, err := ParsePlacement(text); err != nil {
			return fmt.Errorf("kind %s: %w", k, err)
		}
		if !slices.Contains(c.Kinds, k) {
			return fmt.Errorf("placement for kind %s, which this node does not serve", k)
		}
	}
	for _, s := range c.Seeds {
		if _, _, err := net.SplitHostPort(s); err != nil {
			return fmt.Errorf("seed %q: want host:port: %w", s, err)
		}
	}
	if c.AdvertiseAddr != "" && net.ParseIP(c.AdvertiseAddr) == nil {
		return fmt.Errorf("advertised address %q: want an IP address", c.AdvertiseAddr)
	}
	return nil
}

// gossipRetransmits, multiplied by the number of digits of the cluster size, is how often each node sends an update.
const gossipRetransmits = 6

// gossip returns memberlist's configuration.
func (c *MembersConfig) gossip(id NodeID) *memberlist.Config {
	g := memberlist.DefaultLANConfig()
	g.Name = string(id)
	g.BindAddr, g.BindPort = c.BindAddr, c.BindPort
	g.AdvertiseAddr = c.AdvertiseAddr
	g.AdvertisePort = cmp.Or(c.AdvertisePort, c.BindPort)
	g.Label = c.Cluster
	g.Transport = c.Transport

	// Each node is probed about once per ProbeInterval, regardless of the cluster size. It is suspected when the probe,
	// five indirect probes and a TCP ping have failed, and declared dead SuspicionMult * log10(N) * ProbeInterval later
	// (1.4 s up to 10 nodes, 2.1 s at 30, 4.2 s at 1000). Packet loss rarely gets that far, because the suspect refutes
	// the suspicion. A longer probe causes fewer suspicions, so a single one suffices; a multiplier above 2 would
	// require confirmations. With an interval of 1 s, one in eight partitions of three hosts from three others takes
	// more than 10 s to detect.
	g.ProbeInterval = 700 * time.Millisecond
	g.SuspicionMult = 2
	g.ProbeTimeout = 200 * time.Millisecond // p99 round-trip time, including starved processes
	// Higher than memberlist's defaults of 3, 3 and 4, which leave one suspicion per hour unrefuted at 30 nodes and 20%
	// loss.
	g.IndirectChecks, g.GossipNodes, g.RetransmitMult = 5, 16, gossipRetransmits
	// An update spreads in a few intervals: it is sent to GossipNodes other nodes, 6 * log10(N) times. An idle interval
	// costs one wake-up.
	g.GossipInterval = 200 * time.Millisecond
	g.PushPullInterval = 5 * time.Second // repairs what gossip missed
	g.TCPTimeout = 2 * time.Second
	g.GossipToTheDeadTime = time.Minute // lets a paused node learn that it was declared dead, and refute that
	g.DeadNodeReclaimTime = 0           // names include the boot ID, so none returns at another address
	// Packets are about 100 bytes. LZW would allocate 40 KB for each, and save little.
	g.EnableCompression = false
	if c.Profile == ProfileLocal {
		g.ProbeInterval = 600 * time.Millisecond
		g.GossipInterval = g.ProbeInterval / 2 // every node hears an update at first hand
		g.PushPullInterval = 15 * time.Second
		g.TCPTimeout = time.Second
	}
	return g
}
