package gateway

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"time"

	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/gateway/internal/lobby"
	"github.com/limpet-games/limpet/gateway/internal/metrics"
	"github.com/limpet-games/limpet/gateway/internal/origin"
	"github.com/limpet-games/limpet/gateway/internal/ratelimit"
	"github.com/limpet-games/limpet/gateway/internal/resumetoken"
	"github.com/limpet-games/limpet/gateway/internal/routing"
	"github.com/limpet-games/limpet/gateway/internal/rungroup"
	"github.com/limpet-games/limpet/gateway/internal/socket"
	"github.com/limpet-games/limpet/internal/base/sys/quiet"
)

// Gateway serves clients. Create one with New, then call Run once.
type Gateway struct {
	// Static.
	cfg        Config
	limits     Limits
	origins    origin.Policy
	metrics    *metrics.Set
	sampledLog zerolog.Logger // for events that clients can trigger
	setupLog   zerolog.Logger // for settings that do not match the incoming traffic
	start      time.Time      // of this process; connections' times count from it

	// Each part has its own synchronization. No part calls another while it holds a lock, except group.
	group     *rungroup.Group
	sockets   *socket.Server
	router    *routing.Router
	tokens    *resumetoken.Signer
	addresses *ratelimit.Addresses
	admission admission
	lobby     *lobby.Lobby
	conns     connTable
	warnings  struct{ noClientAddress, noUpgrade socket.Warning }
	auth      authState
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
	m := metrics.New(cfg.Metrics)
	g := &Gateway{
		cfg: cfg, limits: cfg.Limits, origins: origins, metrics: m, sampledLog: quiet.Log(cfg.Log, 5, time.Second),
		start: time.Now(), tokens: tokens,
		group: rungroup.New(), admission: admission{Admission: ratelimit.NewAdmission(cfg.Limits.Admits, cfg.Limits.Joins)},
	}
	g.setupLog = cfg.Log.Sample(&zerolog.BurstSampler{Burst: 10, Period: time.Hour})
	g.addresses = newAddressLimits(&cfg, m, &g.setupLog)
	g.auth.newGuests = ratelimit.NewGuests(cfg.Limits.AddressGuests)
	g.deriveGuestKeys()
	if cfg.Sessions != nil {
		cfg.Sessions.Drop = g.dropGuest
	}
	g.lobby = lobby.New(lobby.Config{
		Directory: cfg.Directory, Watches: m.Watches, PagesSent: m.Pages,
		Go: func(f func(context.Context)) bool { return g.group.Spawn(func() { f(g.group.Context()) }) },
	})
	g.conns.init(cfg.Limits.Connections, m.Connections)
	g.router, g.sockets = g.newRouter(), g.newSockets()
	g.watchWaiting()
	if cfg.Metrics != nil {
		cfg.Metrics.MustRegister(versionMetric(g.ClientVersions))
	}
	return g, nil
}

func (g *Gateway) newRouter() *routing.Router {
	cfg, l := &g.cfg, &g.limits
	return routing.New(routing.Config{
		Mesh: cfg.Mesh, Directory: cfg.Directory, Names: joinNames{g}, Draining: g.Draining,
		Limits: routing.Limits{
			Rooms: l.Rooms, Routes: l.Routes, Finds: l.Finds,
			JoinWithin: l.JoinWithin, CutOff: l.CutOff, FindFor: l.FindFor, RedialWithin: cfg.timeouts.redial,
		},
		Start: g.start, Group: g.group, Metrics: g.metrics, History: cfg.History, Log: cfg.Log, Sampled: g.sampledLog, Alarms: cfg.Alarms,
	})
}

func (g *Gateway) newSockets() *socket.Server {
	cfg := &g.cfg
	return socket.NewServer(socket.Config{
		Owner: door{g}, TLS: cfg.TLS, Limits: g.socketLimits(), Addresses: g.addresses,
		Proxies: cfg.Proxies, ClientIPHeader: cfg.ClientIPHeader, ProxyProtocol: cfg.ProxyProtocol, RequireProxyProtocol: cfg.RequireProxyProtocol,
		Start: g.start, Group: g.group, Metrics: g.metrics, Log: cfg.Log, Sampled: g.sampledLog, SetupLog: g.setupLog,
		Alarms: cfg.Alarms, Batcher: cfg.Batcher,
	})
}

func (g *Gateway) socketLimits() socket.Limits {
	l := &g.limits
	return socket.Limits{
		HTTP: l.HTTP, AddressConnections: l.AddressConnections, Accepts: l.Accepts,
		Frames: l.Frames, Bytes: l.Bytes, Controls: l.Controls, Reads: l.Reads, FloodAfter: l.FloodAfter,
		OutboxBytes: l.OutboxBytes, OutboxFrames: l.OutboxFrames, SendBuffer: l.SendBuffer, WriteStall: l.WriteStall,
		HelloWithin: l.HelloWithin, Heartbeat: l.Heartbeat, Linger: l.Linger,
		HeaderWithin: g.cfg.timeouts.header, HTTPIdle: g.cfg.timeouts.httpIdle,
	}
}

// Run serves ln until ctx is done. It then closes every connection, asking clients to reconnect elsewhere, and returns
// when all goroutines have ended.
func (g *Gateway) Run(ctx context.Context, ln net.Listener) error {
	sweeping, stop := context.WithCancel(ctx)
	g.group.Spawn(func() { g.sweep(sweeping) })
	g.group.Spawn(func() { g.newHeartbeats().run(sweeping) })
	err := g.sockets.Serve(ctx, ln)
	stop()
	g.conns.close()
	g.group.Close()
	g.closeAll(goingAway)
	g.sockets.EndPending()
	g.group.Stop()
	g.sockets.Free()
	return err
}
