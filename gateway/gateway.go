package gateway

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/gateway/internal/lobby"
	"github.com/limpet-games/limpet/gateway/internal/origin"
	"github.com/limpet-games/limpet/gateway/internal/ratelimit"
	"github.com/limpet-games/limpet/gateway/internal/resumetoken"
	"github.com/limpet-games/limpet/internal/sys/quiet"
)

// Gateway serves clients. Create one with New, then call Run once.
type Gateway struct {
	// Static.
	cfg        Config
	limits     Limits
	origins    origin.Policy
	metrics    *metrics
	sampledLog zerolog.Logger // for events that clients can trigger
	start      time.Time      // of this process; connections' times count from it

	// Each part has its own synchronization. No part calls another while it holds a lock, except group.
	group     runGroup
	tokens    *resumetoken.Signer
	addresses *ratelimit.Addresses
	accepts   *ratelimit.AcceptPacer
	admission admission
	lobby     *lobby.Lobby
	loops     loopPool
	http      httpConns
	pending   pendingConns
	conns     connTable
	routes    routeTable
	hosts     hostTable
	warnings  setupWarnings
	auth      authState
	lag       lagWatch
	versions  versionState
}

// New creates a gateway and registers its handlers with the mesh. Call it before Mesh.Run.
func New(cfg Config) (*Gateway, error) {
	if cfg.Mesh == nil || cfg.Directory == nil {
		return nil, errors.New("gateway needs a mesh and a directory")
	}
	cfg.Limits.setDefaults()
	cfg.timeouts = cmp.Or(cfg.timeouts, defaultTimeouts)
	tokens, err := resumetoken.NewSigner(cfg.Cluster, cfg.Keys)
	if err == nil && len(cfg.Keys) == 0 && len(cfg.OwnKey) > 0 {
		err = tokens.UseOwnKey(cfg.OwnKey)
	}
	if err != nil {
		return nil, err
	}
	origins, err := origin.NewPolicy(origin.Config{Allowed: cfg.Origins, TLS: cfg.TLS != nil, Local: cfg.LocalPages})
	if err != nil {
		return nil, fmt.Errorf("allowed origin: %w", err)
	}
	if len(cfg.Keys) == 0 {
		cfg.Log.Warn().Msg("no token key is set: members can resume through this process only")
	}
	m := newMetrics(cfg.Metrics)
	g := &Gateway{
		cfg: cfg, limits: cfg.Limits, origins: origins, metrics: m, sampledLog: quiet.Log(cfg.Log, 5, time.Second),
		start: time.Now(), tokens: tokens,
		accepts: newAcceptPacer(&cfg), admission: admission{Admission: ratelimit.NewAdmission(cfg.Limits.Admits, cfg.Limits.Joins)},
	}
	g.warnings.log = cfg.Log.Sample(&zerolog.BurstSampler{Burst: 10, Period: time.Hour})
	g.addresses = newAddressLimits(&cfg, m, &g.warnings)
	g.auth.newGuests = ratelimit.NewGuests(cfg.Limits.AddressGuests)
	g.deriveGuestKeys()
	g.lag.g, g.lag.log = g, cfg.History
	if cfg.Sessions != nil {
		cfg.Sessions.Drop = g.dropGuest
	}
	g.group.init()
	g.lobby = lobby.New(lobby.Config{
		Directory: cfg.Directory, Watches: m.watches, PagesSent: m.pages,
		Go: func(f func(context.Context)) bool { return g.group.spawn(func() { f(g.group.ctx) }) },
	})
	g.http.init(cfg.Limits.HTTP, g.addresses, m.handshakes.WithLabelValues("http_full"))
	g.http.static.init(&g.limits, g.addresses, m)
	g.pending.init()
	g.conns.init(cfg.Limits.Connections, m.connections)
	g.routes.init(&g.limits, m, g.newRoute)
	g.hosts.init(&cfg, &g.group)
	g.watchWaiting()
	if cfg.Metrics != nil {
		cfg.Metrics.MustRegister(versionMetric(g.ClientVersions))
	}
	g.loops.open(cfg.Batcher, cfg.Alarms, cfg.Log)
	g.registerHandlers(cfg.Mesh)
	return g, nil
}

// removeConn removes a connection that has ended.
func (g *Gateway) removeConn(c *conn) {
	g.conns.remove(c)
	g.lag.forget(c)
	c.leaveAddress()
	g.metrics.closes.WithLabelValues(closeLabel(uint16(c.ensureExtra().code.Load()))).Inc()
	g.group.untrack()
}
