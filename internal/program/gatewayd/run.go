package gatewayd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"runtime/debug"
	"time"

	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/gateway"
	"github.com/limpet-games/limpet/internal/node/daemon"
	"github.com/limpet-games/limpet/internal/node/flags"
	"github.com/limpet-games/limpet/internal/node/keyring"
	"github.com/limpet-games/limpet/internal/node/opshttp"
	"github.com/limpet-games/limpet/internal/ops/access"
	"github.com/limpet-games/limpet/internal/ops/admin"
	"github.com/limpet-games/limpet/internal/ops/alert"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/internal/ops/health"
	"github.com/limpet-games/limpet/internal/ops/signin"
	"github.com/limpet-games/limpet/internal/program/site/autotls"
	"github.com/limpet-games/limpet/wire"
)

// settings holds the flags of a gateway process.
type settings struct {
	cluster daemon.ClusterFlags
	ops     opshttp.Flags
	alerts  alert.Flags
	memory  daemon.MemoryFlags
	log     daemon.LogFlags
	auth    authFlags
	tls     tlsFlags
	ioURing ioURing
	listen  string
	origins []string
	pages   pageFlags
	control string // of limpet dev
	limits  gateway.Limits
	maxCPU  int           // percent
	spread  time.Duration // over which a drain moves clients
	shed    time.Duration // how long an imbalance must last before clients are moved

	canonical string   // --canonical-host
	given     []string // all flags that are set, as NAME=VALUE
}

func newFlags(s *settings) *flags.Set {
	f := flags.New("gatewayd", "Holds players' WebSocket connections and forwards their inputs to room hosts.")
	f.String(&s.listen, "listen", "127.0.0.1:8080", "HOST:PORT",
		"address for clients: wss:// with --domain or --tls-cert, otherwise ws://", flags.Addr)
	s.tls.register(f)
	f.List(&s.origins, "origins", "ORIGIN",
		"allowed web origins besides the gateway's own host: https://game.example, https://*.game.example, "+
			"capacitor://localhost (packaged app) or null (files)",
		gateway.CheckOrigin)
	f.String(&s.canonical, "canonical-host", "", "NAME", "send visitors of this name with or without www. to this name, with their "+
		"guests, or off; defaults to the first of such a pair in --domain", checkCanonicalHost)
	s.cluster.Register(f, daemon.GatewayName(flags.HostName()), "127.0.0.1:7410", "")
	s.auth.register(f)
	s.registerLimits(f)
	f.Duration(&s.spread, "drain-spread", 5*time.Second, 0, time.Hour,
		"time over which clients move to other gateways on shutdown or restart")
	f.Duration(&s.shed, "shed-after", 45*time.Second, 0, 24*time.Hour,
		"rebalance clients to other gateways after an imbalance this long; 0 disables")
	s.pages.register(f)
	f.String(&s.control, "dev-control", "", "URL",
		"set by limpet dev: proxy HTTP requests to its supervisor and allow loopback origins")
	s.ioURing.register(f)
	s.memory.Register(f)
	s.ops.Register(f, "127.0.0.1:7412")
	s.alerts.Register(f)
	s.log.Register(f)
	return f
}

func (s *settings) registerLimits(f *flags.Set) {
	l := &s.limits
	f.Int(&l.Connections, "max-connections", 20_000, 1, 10_000_000,
		"maximum WebSocket connections; others get 503 with Retry-After")
	f.Int(&l.Static, "max-http-connections", 4096, 16, 1_000_000,
		"maximum connections for pages and the game's HTTP routes; others get 503 with Retry-After")
	f.Int(&l.AddressConnections, "address-connections", 0, 0, 1_000_000,
		"maximum WebSocket connections, and maximum pending handshakes, per address (IPv6: /64); loopback is exempt; "+
			"0 limits an address to its share when the gateway is nearly full")
	f.Int(&l.AddressHandshakes, "address-handshakes", 0, 0, 100_000,
		"handshakes per second per address (burst 2x); others get 429; loopback is exempt; 0 sets no limit")
	f.Int(&l.AddressGuests, "address-guests", 3000, 1, 1_000_000,
		"new guests per hour per address (IPv6: /64, and 8x per /48); others get a retry delay; loopback is exempt")
	f.Int(&l.Accepts, "accepts", 10_000, 1, 1_000_000,
		"connections accepted per second (TLS counts as three); others wait in the kernel's queue")
	f.Int(&l.Admits, "admits", 10_000, 1, 1_000_000,
		"joins and resumes per second, resumes first; others get a retry delay")
	f.Int(&s.maxCPU, "max-cpu", 85, 0, 100,
		"percent of this machine's or the hosts' CPUs that Limpet may use; beyond that new players wait; 0 sets no limit")
	f.Int(&l.Routes, "max-routes", 100_000, 1, 10_000_000,
		"maximum rooms with members on this gateway; other joins get busy")
	f.Int(&l.Joins, "max-joins", 4096, 1, 1_000_000, "maximum joins and resumes in flight; others get busy")
	f.Int(&l.Rooms, "connection-rooms", 16, 1, 1024, "maximum rooms per connection")
	f.Int(&l.JoinRate, "connection-joins", 20, 1, 10_000, "joins and resumes per second per connection (burst 2x)")
	f.Int(&l.Frames, "connection-frames", 600, 1, 100_000,
		"frames per second per connection (burst 2x); faster clients are throttled, then disconnected")
	f.Int(&l.Bytes, "connection-bytes", 64<<10, 1<<10, 1<<30,
		"bytes per second per connection (burst 2x); faster clients are throttled, then disconnected")
	f.Int(&l.OutboxBytes, "outbox-bytes", 256<<10, 64<<10, 1<<30,
		"maximum bytes queued per connection; beyond it the client must reconnect")
	f.Int(&l.OutboxFrames, "outbox-frames", 1024, 16, 1<<20,
		"maximum frames queued per connection; beyond it the client must reconnect")
	f.Duration(&l.Heartbeat, "heartbeat", 10*time.Second, time.Second, 10*time.Minute,
		"client heartbeat interval; a connection idle for twice as long is closed")
	f.Duration(&l.JoinWithin, "join-within", 10*time.Second, time.Second, time.Minute, "timeout for a join or resume")
	f.Duration(&l.TokenFor, "token-for", 7*24*time.Hour, time.Minute, 365*24*time.Hour, "lifetime of a resume token")
}

// Run runs a gateway with the arguments and returns its exit status.
func Run(args []string) int { return Command(args, os.Stdout, os.Stderr) }

// Command is Run with other streams for help and errors. The status is 0 after a graceful shutdown, 1 after a failure,
// and 2 for an invalid setting.
func Command(args []string, out, errOut io.Writer) int {
	return CommandOf(args, out, errOut, Game{})
}

// Game is what a gateway knows of the game whose executable it is.
type Game struct {
	Pages       fs.FS // served unless --pages or --demo is set
	HasAccounts bool  // makes --guests the default
}

// CommandOf is Command for a game's executable.
func CommandOf(args []string, out, errOut io.Writer, game Game) int {
	s := settings{pages: pageFlags{embedded: game.Pages}}
	f := newFlags(&s)
	describes := len(args) > 0 && args[0] == "describe"
	if describes {
		args = args[1:]
	}
	f.Out, f.Err, f.Logs = out, errOut, true
	if status, ok := f.Parse(args); !ok {
		return status
	}
	if !f.IsSet("name") {
		s.cluster.KeepMachineName()
	}
	if game.HasAccounts && !f.IsSet("guests") && !s.auth.anonymous { // every account begins as a guest
		s.auth.guests = true
	}
	if !f.IsSet("listen") && len(s.tls.acme.domains) > 0 {
		s.listen = ":443"
	}
	if err := s.check(); err != nil {
		return f.Bad(err)
	}
	if describes {
		return describe(out)
	}
	s.given = f.Environment()
	return daemon.Run(f, s.process())
}

// Embed assembles the gateway that Run would run with these arguments, on another network; see daemon.Embed.
func Embed(args []string, network daemon.Network, log zerolog.Logger) (*daemon.Embedded, error) {
	var s settings
	if err := newFlags(&s).ParseArgs(args); err != nil {
		return nil, err
	}
	if err := s.check(); err != nil {
		return nil, err
	}
	return daemon.Embed(s.process(), network, log)
}

// check rejects settings that contradict each other.
func (s *settings) check() error {
	s.auth.dev = s.control != ""
	if err := s.auth.check(s.listen); err != nil {
		return err
	}
	if s.auth.tickets && s.cluster.KeyFile == "" {
		return errors.New("--auth-tickets needs --cluster-key-file, whose secret signs the tickets")
	}
	if err := s.pages.check(); err != nil {
		return err
	}
	return s.tls.check(s.listen)
}

func (s *settings) process() daemon.Process {
	return daemon.Process{Program: "gatewayd", Node: s.cluster.Name, Log: s.log, Ops: s.ops, Wire: s.wire,
		Cluster: s.cluster.Cluster, UndoDir: s.cluster.UndoDir}
}

// wire assembles the parts of the process. Each may rely on those before it.
func (s *settings) wire(p *daemon.Wiring) error {
	site, err := s.site(p)
	if err != nil {
		return daemon.BadSetting(err)
	}
	verifier, err := s.auth.open(p)
	if err != nil {
		return daemon.BadSetting(err)
	}
	secure, err := s.tls.open(s.listen, p)
	if err != nil {
		return daemon.BadSetting(err)
	}
	p.CheckBeforeRestart(func(trial *daemon.Wiring) error {
		_, keys := s.auth.open(trial)
		_, certificate := s.tls.open(s.listen, trial)
		return errors.Join(keys, certificate)
	})
	last, err := inherited(p)
	if err != nil {
		return err
	}
	if last != nil { // players are waiting, and nothing allocated now is garbage
		defer debug.SetGCPercent(debug.SetGCPercent(-1))
	}
	ln, err := s.listener(p.Network, last)
	if err != nil {
		return fmt.Errorf("listen for players: %w", autotls.ExplainListen(err))
	}
	p.Defer(func() error { ln.Close(); return nil })
	https, err := s.tls.start(secure, ln.Addr(), p)
	if err != nil {
		return daemon.BadSetting(err)
	}
	secure = https.config
	cluster, err := p.OpenCluster(s.cluster, daemon.Self{Role: directory.RoleGateway})
	if err != nil {
		return err
	}
	detector := directory.NewFailureDetector(directory.FailureDetectorConfig{
		Members: cluster.Members, Mesh: cluster.Mesh, Log: p.Log, Metrics: p.Metrics,
	})
	unknown := &health.UnknownKinds{Log: p.Log, Known: func(kind string) bool { return cluster.Members.View().Known(kind) }}
	crashes := &health.Crashes{View: cluster.Members.View, Ended: cluster.Members.Ended}
	resolver := directory.NewResolver(directory.ResolverConfig{
		Members: cluster.Members, Mesh: cluster.Mesh, FailureDetector: detector, Log: p.Log, Metrics: p.Metrics,
	})
	pressed := s.memory.Watch(p)
	rules := access.New(access.Config{Cluster: cluster, Metrics: p.Metrics})
	versions := s.clientVersions(cluster.Members, p.Log)
	cfg := gateway.Config{
		Name: s.cluster.Name, Mesh: cluster.Mesh,
		Directory: kindWatch{directoryClient{resolver, detector, cluster.Members}, unknown},
		Cluster:   s.cluster.Cluster, Keys: tokenKeys(cluster, p),
		Origins: s.origins, LocalPages: s.control != "", Proxies: s.auth.prefixes(), ProxyProtocol: s.auth.proxyProtocol, Static: site,
		RequireProxyProtocol: s.auth.requireProxyProtocol, ClientIPHeader: s.auth.clientIPHeader,
		Limits: s.limits, TLS: secure, Pressure: pressed.Level, Gate: s.newGate(p, cluster),
		Ready: p.Ops.IsReady, Log: p.Log, Metrics: p.Metrics, Alarms: p.Alarms,
		History: cluster.History, Batcher: s.ioURing.open(p), Versions: versions.policy,
	}
	cfg.Banned, cfg.Closed = func(user string) *wire.Error { return rules.Banned(user, wire.CloseBanned) }, rules.Closed
	if verifier != nil {
		verifier.GoBy(func() time.Time { return cluster.Mesh.Clock().At(time.Now()) })
	}
	cfg.Authenticate, cfg.Guests, cfg.HashAddresses = s.auth.verify(verifier), s.auth.guests, s.auth.hashAddresses
	cfg.Sessions = signin.NewChecker(rules, cluster.Members.View, p.Metrics)
	if last != nil {
		cfg.OwnKey = last.OwnKey
	}
	g, err := gateway.New(cfg)
	if err != nil {
		return daemon.BadSetting(err)
	}
	pressed.Count("connections", func() (used, most int) { return g.Connections(), s.limits.Connections })
	cluster.Keys.OnChange(func([]keyring.Keys) {
		if err := g.SetTokenKeys(cluster.Keys.Tokens()); err != nil {
			p.Log.Error().Err(err).Msg("cannot update resume token keys")
		}
	})
	restarter := &restarter{
		gateway: g, wiring: p, cluster: cluster, detector: detector, listener: ln, spread: s.spread,
		site: site, previous: last, commands: make(chan daemon.Target, 1)}
	cluster.OfferSettings((&offered{settings: s, files: map[string][]byte{}}).get)
	cluster.Open()
	cluster.AddTo(&p.Parts)
	if secure != nil && cluster.Keys != nil {
		p.Parts.Add("TLS sessions", func(ctx context.Context) error { return shareSessions(ctx, secure, cluster.Keys, p.Log) })
	}
	p.Parts.Add("time", func(ctx context.Context) error { return syncClock(ctx, cluster) })
	p.Parts.Add("failure detector", detector.Run)
	p.Parts.Add("bans and maintenance", rules.Run)
	p.Parts.Add("page version", versions.run)
	p.Parts.Add("directory", resolver.Run)
	if verifier != nil {
		p.Parts.Add("keys for players' tokens", verifier.Run)
		p.Ops.Ready("keys", verifier.Ready)
	}
	site.forward(g, cluster, p)
	site.offerGuestCookie(g)
	if s.auth.guests {
		site.offerGuestCodes(g, cluster, p)
		site.offerSignOut()
	}
	p.Parts.Add("gateway", restarter.serve)
	p.Parts.Add("sign-outs", cfg.Sessions.Run)
	hurry := p.Hurry()
	p.Parts.Add("HTTP requests", func(ctx context.Context) error { <-ctx.Done(); site.finish(hurry); return nil })
	p.Parts.Add("load", func(ctx context.Context) error { return s.rebalance(ctx, g, cluster.Members, pressed, p.Log) })
	p.Parts.Add("drain", func(ctx context.Context) error { return s.drainOnShutdown(ctx, g, cluster.Members, hurry) })
	p.Parts.Add("restarts", restarter.run) // stops before the drain, or a handover would lose the request to stop

	p.Ops.Warn("clock", cluster.Mesh.Clock().Wrong)
	p.Ops.Ready("cluster", cluster.Joined)
	p.Ops.Ready("hosts", cluster.SomeHost)
	p.Ops.Ready("bans", rules.Ready)
	p.Ops.Ready("players", g.Ready)
	backups, players := watchBackups(p), countPlayers(p, g)
	checkServe := watchServe(p)
	cfg.Sessions.Cluster = admin.Serve(admin.Node{
		Cluster: cluster, Ops: p.Ops, Metrics: p.Metrics, Parts: &p.Parts, Locate: locateWith(g),
		Alerts: admin.Alerts{URLs: s.alerts, Transport: p.Transport(), Dir: s.cluster.HistoryDir, Public: site.own},
		Check: func(l *health.Findings) {
			s.checkHealth(l, g, verifier)
			s.checkGate(l, cfg.Gate)
			https.checkHealth(l)
			unknown.Check(l)
			crashes.Check(l)
			health.CheckBackups(l, backups.status())
			checkServe(l)
		},
		Report: func(r *api.NodeReport) {
			r.Connections, r.TokensUntil = g.Connections(), cluster.Keys.TokensUntil(s.limits.TokenFor)
			r.Clients = &api.Clients{Release: versions.policy().Release, Versions: g.ClientVersions()}
			r.Backups, r.Players = backups.status(), new(players())
		},
		InBackup: backupReader(), AskServe: serveAsker(),
		Pressure: pressed, Builds: p.Builds, Rooms: resolver, Access: rules, Gateway: commands{g, restarter, s.cluster.Name},
	})
	p.Log.Info().Stringer("listen", ln.Addr()).Msg("accepting players")
	return nil
}

// drainOnShutdown moves the clients to other gateways when the process shuts down. hurry ends the drain early.
func (s *settings) drainOnShutdown(ctx context.Context, g *gateway.Gateway, members *directory.Members,
	hurry <-chan struct{}) error {
	<-ctx.Done()
	members.Update(true, members.View().Node(members.Self()).Load)
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), s.spread+drainMargin)
	defer cancel()
	go func() {
		select {
		case <-hurry:
			cancel()
		case <-ctx.Done():
		}
	}()
	// The gateway closes any remaining connections when it stops.
	_ = g.Drain(ctx, s.spread)
	return nil
}

// drainMargin is the time for the gateway to find the silent players, and for the last connections to close.
const drainMargin = 5 * time.Second

// tokenKeys returns the keys for resume tokens. Without a cluster secret it returns nil, and the gateway generates a
// key: its tokens are then invalid at other gateways and after a restart.
func tokenKeys(c *daemon.Cluster, p *daemon.Wiring) [][]byte {
	if c.Keys == nil {
		p.Log.Warn().Msg("no --cluster-key-file: players cannot resume at another gateway, or at this one after a " +
			"restart")
		return nil
	}
	return c.Keys.Tokens()
}
