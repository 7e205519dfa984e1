package daemon

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"slices"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/base/cluster/certs"
	"github.com/limpet-games/limpet/internal/base/cluster/history"
	"github.com/limpet-games/limpet/internal/base/cluster/link"
	"github.com/limpet-games/limpet/internal/base/sys/timer"
	"github.com/limpet-games/limpet/internal/base/sys/version"
	"github.com/limpet-games/limpet/internal/node/flags"
	"github.com/limpet-games/limpet/internal/node/keyring"
	"github.com/limpet-games/limpet/internal/node/skew"
)

// ClusterFlags are the settings with which a node joins its cluster.
type ClusterFlags struct {
	Name, Cluster, KeyFile  string
	CA, Cert, Key           string
	Gossip, Link, Advertise string
	Join                    []string
	LocalLinks              string // auto or off
	UndoDir, HistoryDir     string
	LogHistory              bool

	// LinkListener, if set, is used instead of listening on Link.
	LinkListener func() (net.Listener, error)
	// Proves is the node name in this process's certificate, if it differs from Name. The process of an isolated kind
	// presents its host's certificate.
	Proves string

	strayLabel bool // Cluster has surrounding white space and was not quoted
}

// Register adds the flags, with the given defaults for the name and for the gossip and link addresses.
func (c *ClusterFlags) Register(f *flags.Set, name, gossip, link string) {
	f.String(&c.Name, "name", name, "NAME", "node name; unique, and stable across restarts", flags.NodeName)
	c.registerLabel(f)
	f.String(&c.KeyFile, "cluster-key-file", "", "FILE",
		"cluster secret for gossip, links and resume tokens, the same on all nodes; further lines are also accepted; "+
			"reloaded on change; required off loopback")
	f.String(&c.CA, "cluster-ca", "", "FILE",
		"PEM CA certificates for mTLS; with --node-cert and --node-key, replaces the secret on links")
	f.String(&c.Cert, "node-cert", "", "FILE", "node certificate from limpet certs, naming cluster, role and node; "+
		"reloaded on change")
	f.String(&c.Key, "node-key", "", "FILE", "private key for --node-cert")
	f.String(&c.Gossip, "gossip", gossip, "HOST:PORT", "gossip address, UDP and TCP", flags.Addr)
	f.String(&c.Link, "link", link, "HOST:PORT", "address for links from other nodes; if empty, a free port on the "+
		"--gossip host", flags.OptionalAddr)
	f.String(&c.LocalLinks, "local-links", "auto", "WHEN", "auto moves links between nodes on one Linux machine to shared memory; "+
		"off keeps them on TCP", flags.OneOf("auto", "off"))
	f.String(&c.Advertise, "advertise", "", "IP", "IP address advertised to other nodes; if empty, the listen address", flags.IP)
	f.List(&c.Join, "join", "HOST:PORT", "gossip addresses of seed nodes; some may be down", flags.Addr)
	f.String(&c.UndoDir, "undo-dir", "", "DIR", "where to keep the previous build for limpet rollout --undo, or off; if empty, in "+
		"systemd's state directory or the user's cache directory")
	f.String(&c.HistoryDir, "history-dir", "", "DIR", "where to keep the events of limpet history across restarts; if empty, only in memory")
	f.Bool(&c.LogHistory, "log-history", "log each event of limpet history and limpet player, at any --log-level, to keep it longer")
}

// LinkAddr returns the address to listen on for links.
func (c *ClusterFlags) LinkAddr() string {
	if c.Link != "" {
		return c.Link
	}
	host, _, _ := net.SplitHostPort(c.Gossip)
	return net.JoinHostPort(host, "0")
}

// keys reads the cluster's secrets. It returns nil if there is no key file.
func (c *ClusterFlags) keys(log zerolog.Logger) (*keyring.Keyring, error) {
	if c.KeyFile != "" {
		k, err := keyring.Open(c.KeyFile, log)
		if err != nil {
			return nil, fmt.Errorf("--cluster-key-file: %w", err)
		}
		return k, nil
	}
	for _, f := range [][2]string{{"gossip", c.Gossip}, {"link", c.LinkAddr()}} {
		if !flags.Loopback(f[1]) {
			return nil, fmt.Errorf("--%s %s is reachable from other machines: it requires --cluster-key-file", f[0], f[1])
		}
	}
	return nil, nil
}

// identity returns the credentials for links: the node's certificate, or else the cluster secret. It returns nil if
// there is neither, which is allowed only on loopback.
func (c *ClusterFlags) identity(keys *keyring.Keyring, self Self) (*certs.Links, error) {
	name := certs.Name{Cluster: c.Cluster, Role: self.Role.String(), Node: cmp.Or(c.Proves, c.Name)}
	switch given := c.CA != "" || c.Cert != "" || c.Key != ""; {
	case given && (c.CA == "" || c.Cert == "" || c.Key == ""):
		return nil, errors.New("--cluster-ca, --node-cert and --node-key must be set together")
	case given && keys == nil:
		return nil, errors.New("--node-cert covers only links: gossip and resume tokens still require --cluster-key-file")
	case given:
		l, err := certs.FromFiles(name, c.CA, c.Cert, c.Key, certs.Watch{Log: self.Log, Metrics: self.Metrics,
			What: "links"})
		if err != nil {
			return nil, fmt.Errorf("--node-cert: %w", err)
		}
		return l, nil
	case keys == nil:
		self.Log.Warn().Msg("no --cluster-key-file: any process on this machine can link and gossip with this one")
		return nil, nil
	}
	return certs.FromKeys(name, keys.Links)
}

// Self describes a process to its cluster.
type Self struct {
	Role  directory.Role
	Kinds []string // hosts only
	// Placements has the strategies of kinds that are not placed by load. Labels are the host's labels.
	Placements map[string]string
	Labels     map[string]string
	Routes     bool     // the host serves HTTP routes of the game
	PerUser    []string // those of Kinds that have one room per user
	Codes      []string // those that name their rooms with codes

	Ops string // bound address of the operations listener
	// Inherited is set after a handover. The process then keeps its predecessor's name, boot ID and addresses.
	Inherited *Inheritance
	Log       zerolog.Logger
	Metrics   prometheus.Registerer
	Alarms    *timer.Clock // nil means Go timers
	Network   Network      // nil means the operating system's network
}

// Cluster is a node's connection to its cluster: its identity, its links and its view of the members.
type Cluster struct {
	ID       directory.NodeID
	Label    string           // the value of --cluster
	Keys     *keyring.Keyring // nil if the cluster has no secret
	Members  *directory.Members
	Mesh     *link.Mesh
	Releases *skew.Watcher
	Addr     string // advertised link address
	Began    time.Time
	Log      zerolog.Logger
	History  *history.Log // events recorded by this process

	boot   uint64
	links  net.Listener
	gate   chan struct{} // closed by Open
	seeded bool

	build     atomic.Pointer[Build]
	network   Network
	kept      keptValues
	restarted bool // this process took over in a handover

	historyFile *history.File // nil without --history-dir
}

// OpenCluster listens for links, and creates the member list and the mesh. Handlers can be registered on both until the
// process's parts run.
func OpenCluster(settings ClusterFlags, self Self) (*Cluster, error) {
	keys, err := settings.keys(self.Log)
	if err == nil {
		err = settings.check(self)
	}
	if err != nil {
		return nil, BadSetting(err)
	}
	if self.Network == nil {
		self.Network = systemNetwork{}
	}
	boot := rand.Uint64()>>1 + 1 // never 0
	in := self.Inherited
	if in != nil {
		boot = in.Boot
		settings.Join = append(slices.Clone(settings.Join), in.Peers...)
	}
	c := &Cluster{
		ID: directory.MakeNodeID(settings.Name, boot), Label: settings.Cluster, Keys: keys, boot: boot, gate: make(chan struct{}),
		seeded: len(settings.Join) > 0, Began: time.Now(), Log: self.Log,
		History: history.New(self.Metrics),
	}
	if settings.LogHistory {
		c.History.OnAdd = c.logEvent
	}
	c.inheritHistory(in)
	c.openHistoryFile(settings, in != nil)
	c.restarted = in != nil
	c.network = self.Network
	c.build.Store(buildAfter(in, buildOf(self.Network), c.Began))
	if c.kept.log = self.Log; in != nil {
		c.kept.inherited = in.Kept
	}
	_, simulated := self.Network.(Machine)
	switch {
	case in != nil && !simulated:
		c.links, err = InheritedListener(in.Link)
	case settings.LinkListener != nil:
		c.links, err = settings.LinkListener()
	default:
		c.links, err = self.Network.Listen(settings.LinkAddr())
	}
	if err != nil {
		return nil, fmt.Errorf("listen for links: %w", err)
	}
	if c.Members, err = c.members(settings, boot, self); err != nil {
		c.links.Close()
		return nil, err
	}
	identity, err := settings.identity(keys, self)
	if err != nil {
		c.links.Close()
		return nil, BadSetting(err)
	}
	c.Mesh = link.New(link.Config{
		Self: string(c.ID), Cluster: settings.Cluster, Identity: identity, Dial: self.Network.Dial,
		Local: settings.LocalLinks == "auto", Log: self.Log, Metrics: self.Metrics, Alarms: self.Alarms,
	})
	c.Releases = &skew.Watcher{Members: c.Members, Mesh: c.Mesh, Own: releaseOf(self.Network), Began: c.Began, Restarted: c.restarted}
	return c, nil
}

func (c *Cluster) members(settings ClusterFlags, boot uint64, self Self) (*directory.Members, error) {
	linkAddr, err := Advertised(c.links.Addr(), settings.Advertise)
	if err != nil {
		return nil, err
	}
	c.Addr = linkAddr
	bound, err := net.ResolveTCPAddr("tcp", settings.Gossip)
	if err != nil {
		return nil, fmt.Errorf("gossip address: %w", err)
	}
	if in := self.Inherited; in != nil {
		if bound.Port, err = in.gossipPort(); err != nil {
			return nil, err
		}
	}
	bind, advertise := "0.0.0.0", ""
	if bound.IP != nil {
		bind = bound.IP.String()
	}
	if settings.Advertise != "" || bound.IP == nil || bound.IP.IsUnspecified() {
		// Advertise the same host for gossip as for links.
		if advertise, _, err = net.SplitHostPort(linkAddr); err != nil {
			return nil, fmt.Errorf("advertise gossip: %w", err)
		}
	}
	cfg := directory.MembersConfig{
		Name: settings.Name, Boot: boot, Role: self.Role,
		BindAddr: bind, BindPort: bound.Port, AdvertiseAddr: advertise,
		LinkAddr: linkAddr, OpsAddr: self.Ops, Kinds: self.Kinds, Placements: self.Placements, Labels: self.Labels,
		PerUser: self.PerUser, Codes: self.Codes,
		Build: c.Build().Name, Executable: version.Executable(), Release: int(releaseOf(self.Network)), Routes: self.Routes,
		Cluster: settings.Cluster, Seeds: settings.Join, Transport: self.Network.Gossip(settings.Gossip),
		Log: self.Log, Metrics: self.Metrics,
	}
	if flags.Loopback(settings.Gossip) {
		cfg.Profile = directory.ProfileLocal
	}
	cfg.Keys = c.Keys.Gossip()
	m, err := directory.NewMembers(cfg)
	if err != nil {
		return nil, BadSetting(err)
	}
	c.Keys.OnChange(func([]keyring.Keys) {
		if err := m.SetKeys(c.Keys.Gossip()); err != nil {
			c.Log.Error().Err(err).Msg("cannot update gossip keys")
		}
	})
	c.Keys.OnChange(c.recordSecrets)
	return m, nil
}

// AddTo adds links and gossip to the process's parts. Links start first, so that a node that discovers this one can
// reach it.
func (c *Cluster) AddTo(parts *Parts) {
	if c.historyFile != nil {
		parts.Add("history file", c.keepHistory)
	}
	parts.Add("links", func(ctx context.Context) error {
		c.Opened(ctx) // earlier connections wait in the listen backlog
		return c.Mesh.Run(ctx, c.links)
	})
	parts.Add("gossip", func(ctx context.Context) error {
		err := c.Members.Run(ctx)
		if errors.Is(err, directory.ErrNameInUse) {
			return BadSetting(fmt.Errorf("%w: give each process its own --name", err))
		}
		return err
	})
	parts.Add("releases", func(ctx context.Context) error {
		if err := c.Releases.Run(ctx); err != nil {
			return BadSetting(err)
		}
		return nil
	})
	parts.Add("cluster history", c.watchNodes)
	if c.Keys != nil {
		parts.Add("keyring", c.Keys.Run)
	}
}

// Open starts accepting links from other nodes. Call it once.
func (c *Cluster) Open() { close(c.gate) }

// Opened blocks until Open is called or ctx is done, and reports whether Open was called.
func (c *Cluster) Opened(ctx context.Context) bool {
	select {
	case <-c.gate:
		return true
	case <-ctx.Done():
		return false
	}
}

// Close releases the link listener. It is needed only if the process's parts never run.
func (c *Cluster) Close() { c.links.Close() }

// joinTimeout is how long a node with seeds stays unready while it finds no other node. After that it assumes that it
// is the first.
const joinTimeout = 3 * time.Second

var (
	errNoGossip = errors.New("gossip is not running yet")
	errNoHosts  = errors.New("no room host is known")
)

// Joined is a readiness check: gossip is running, and has found another node if seeds are configured, and the
// releases of the nodes fit.
func (c *Cluster) Joined() error {
	select {
	case <-c.Members.Ready():
	default:
		return errNoGossip
	}
	if c.seeded && len(c.Members.View().Nodes) < 2 && time.Since(c.Began) < joinTimeout {
		return errors.New("no other node found yet")
	}
	return c.Releases.Checked()
}

// SomeHost is a readiness check: the cluster has a room host.
func (c *Cluster) SomeHost() error {
	if len(c.Members.View().Hosts) == 0 {
		return errNoHosts
	}
	return nil
}
