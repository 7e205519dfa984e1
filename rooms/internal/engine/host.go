package engine

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/rs/zerolog"
	"golang.org/x/sync/errgroup"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/base/callstats"
	"github.com/limpet-games/limpet/internal/base/cluster/clock"
	"github.com/limpet-games/limpet/internal/base/cluster/history"
	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/internal/base/sys/recent"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/admit"
	"github.com/limpet-games/limpet/rooms/internal/actor/creator"
	"github.com/limpet-games/limpet/rooms/internal/engine/balance"
	"github.com/limpet-games/limpet/rooms/internal/engine/builds"
	"github.com/limpet-games/limpet/rooms/internal/engine/claimer"
	"github.com/limpet-games/limpet/rooms/internal/engine/drain"
	"github.com/limpet-games/limpet/rooms/internal/engine/handoverfile"
	"github.com/limpet-games/limpet/rooms/internal/engine/inflight"
	"github.com/limpet-games/limpet/rooms/internal/engine/lag"
	"github.com/limpet-games/limpet/rooms/internal/engine/lease"
	"github.com/limpet-games/limpet/rooms/internal/engine/lossguard"
	"github.com/limpet-games/limpet/rooms/internal/engine/receipts"
	"github.com/limpet-games/limpet/rooms/internal/engine/stateversion"
	"github.com/limpet-games/limpet/rooms/internal/engine/storehealth"
	"github.com/limpet-games/limpet/rooms/internal/engine/tablecache"
	"github.com/limpet-games/limpet/rooms/internal/kind/compat"
	"github.com/limpet-games/limpet/rooms/internal/kind/gametable"
	"github.com/limpet-games/limpet/rooms/internal/mail/courier"
	"github.com/limpet-games/limpet/rooms/internal/save"
	"github.com/limpet-games/limpet/rooms/internal/save/recentwrites"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

// Host runs the rooms of one process. It starts rooms and serves the directory; everything else belongs to one of its
// parts. Its methods are safe for concurrent use.
type Host struct {
	matchmaking

	// The parts that code outside the engine calls.
	Commands   *Commands
	Records    *Records
	Drainer    *drain.Drainer
	Balancer   *balance.Balancer
	Handover   *Handover
	Supervisor *Supervisor
	Health     *storehealth.Monitor
	Versions   *stateversion.Tracker
	GameTables *tablecache.Cache
	Calls      *callstats.Stats
	LookUp     admit.LookupFunc

	cfg     Config // the parts point to it
	log     zerolog.Logger
	kinds   map[string]*rooms.Kind
	makers  map[string]creator.Rule // by kind
	metrics *metrics
	clock   *clock.Clock

	table     *roomTable
	gateways  *gatewayLinks
	migrator  *migrator
	incoming  *incomingMigrations
	transfers *transfers

	lease     *lease.Lease
	claims    *claimer.Claimer
	audit     *claimAudit
	saves     *save.Service
	archives  *receipts.Archives
	reminders *reminders
	builds    *builds.Mediator
	courier   *courier.Courier

	rewrites *recentwrites.Scheduler
}

var _ directory.Host = (*Host)(nil)

// New returns a host without rooms. It accepts rooms once Run has acquired a lease.
func New(cfg Config) (*Host, error) {
	cfg.setDefaults()
	if err := cfg.check(); err != nil {
		return nil, err
	}
	kinds, err := checkKinds(cfg.Kinds, &cfg.Log)
	if err != nil {
		return nil, err
	}
	h := &Host{cfg: cfg, log: cfg.Log, kinds: kinds, table: newRoomTable(cfg.Alarms)}
	h.cfg.hooks = noHooks{h.table}
	h.makers = make(map[string]creator.Rule, len(kinds))
	for name, k := range kinds {
		h.makers[name] = creator.RuleOf(k)
	}
	if h.Versions, err = h.newVersions(); err != nil {
		return nil, err
	}
	h.metrics = newMetrics(cfg.Metrics, kinds)
	h.Calls = &h.metrics.calls
	if cfg.Mesh != nil {
		h.clock = cfg.Mesh.Clock()
	} else {
		h.clock = clock.New(cfg.Log, cfg.Metrics)
	}
	stalls := new(history.Stalls)
	h.initStore(stalls)
	h.GameTables = h.newGameTables()
	h.Supervisor = newSupervisor(&h.cfg, h.clock, h.table, h.claims)
	h.Supervisor.calls = h.Calls
	h.Supervisor.lag = lag.New(cfg.History, h.lease, stalls)
	h.gateways = newGatewayLinks(&h.cfg, h.metrics, h.table)
	h.initMigration()
	h.initBuilds()
	h.matchmaking = matchmaking{h.table, h.gateways.redirects, h.metrics}
	h.transfers = &transfers{&h.cfg, h.table, h.builds}
	h.Commands = &Commands{h.table, h.archives, inflight.New(maxBackendCommands, "too many concurrent room commands")}
	h.Records = &Records{h.claims, h.Health, h.table, h.log, h.archives, h.reminders}
	targets := courierHost{&h.cfg, h.table, h.claims, h.Health}
	h.courier = courier.New(courier.Config{Node: cfg.Node, Host: targets, Mesh: cfg.Mesh, Log: h.log, Metrics: cfg.Metrics})
	h.LookUp = h.newRoomLookups(targets.Absent).lookUp
	h.gateways.admitter = newAdmitter(cfg.Metrics, h.Calls, kinds, h.LookUp)
	factory{cfg.Metrics}.add(&liveCollector{kinds: kinds, table: h.table, stuck: &h.Supervisor.stuck, draining: h.Drainer.Draining})
	factory{cfg.Metrics}.add(messageCollector{kinds, h.table})
	factory{cfg.Metrics}.add(costCollector{h.metrics.kinds, h.table})
	if cfg.Mesh != nil {
		h.gateways.register(cfg.Mesh)
		h.registerMoves(cfg.Mesh)
		h.Supervisor.lag.Register(cfg.Mesh)
	}
	return h, nil
}

// initStore creates the parts that use the store.
func (h *Host) initStore(stalls *history.Stalls) {
	cfg := &h.cfg
	h.audit = &claimAudit{store: cfg.Store, table: h.table, log: h.log}
	lc := lease.Config{Node: cfg.Node, TTL: cfg.LeaseTTL, Revalidate: h.audit.revalidateAll, Log: h.log, Metrics: cfg.Metrics}
	gc := lossguard.Config{Store: cfg.Store, LeaseTTL: cfg.LeaseTTL, Disposable: cfg.Disposable, NewestBackup: cfg.NewestBackup, Log: h.log}
	if in := cfg.Inherited; in != nil {
		lc.Inherited, lc.Taken = in.Lease, in.Leases
		gc.Inherited, gc.WholeStore = true, in.WholeStore
	}
	h.rewrites = recentwrites.New(storehealth.BeatInterval(cfg.LeaseTTL), h.log)
	h.Health = storehealth.New(storehealth.Config{
		Store: cfg.Store, Lease: lc, Loss: lossguard.New(gc), Rewrites: h.rewrites, Clock: h.clock, Peers: cfg.Peers, RepairTime: remindAhead,
		Changed: h.table.wakeAll, RoundTrip: h.followLoad, Rooms: func() int { return h.Load().Rooms }, Stalls: stalls, History: cfg.History,
	})
	h.lease = h.Health.Lease
	h.saves = h.newSaves()
	h.claims = claimer.New(claimer.Config{
		Node: cfg.Node, Store: cfg.Store, Health: h.Health, Rewrites: h.rewrites, Clock: h.clock, Rooms: h.table, MaxQueued: cfg.MaxActivations,
		Shared: cfg.Shared, BeforeReplace: h.spareStored, Go: h.table.running.Go, Context: h.table.runCtx, Log: h.log,
	})
	h.audit.claims = h.claims
	h.archives = receipts.New(receipts.Config{
		Store: cfg.Store, Clock: h.clock, Rewrites: h.rewrites, Live: func(id wire.RoomID) bool { return h.table.find(id) != nil },
		MaxRoomBytes: cfg.maxArchiveBytes, Go: h.table.running.Go, Log: h.log, Metrics: cfg.Metrics,
	})
	h.reminders = newReminders(cfg, h.clock, h.kinds, h.table, h.Health, h.rewrites, h, h.claims)
}

// initMigration creates the parts that move rooms between hosts and processes.
func (h *Host) initMigration() {
	cfg := &h.cfg
	h.migrator = &migrator{cfg: cfg, metrics: h.metrics, table: h.table, health: h.Health}
	h.incoming = &incomingMigrations{
		cfg: cfg, log: h.log, metrics: h.metrics, table: h.table, lease: h.lease, supervisor: h.Supervisor, starter: h,
		all: map[snapshot.Nonce]*incomingMigration{}, decided: recent.NewMap[snapshot.Nonce, bool](maxDecided),
	}
	h.Drainer = drain.New(drain.Config{
		Node: cfg.Node, Host: h.migrator, Context: h.table.context, Go: h.table.running.Go, History: cfg.History, Log: h.log,
	})
	h.Balancer = balance.New(balance.Config{
		Node: cfg.Node, Host: h.migrator, Peers: cfg.Peers, Auto: cfg.Rebalance, Log: h.log,
		Serves:  func(kind string) bool { return h.kinds[kind] != nil },
		Leaving: func() bool { return h.Drainer.Draining() || h.table.restarting.Load() },
	})
	h.Handover = &Handover{
		cfg: cfg, log: h.log, kinds: h.kinds, metrics: h.metrics, table: h.table, lease: h.lease, health: h.Health,
		claims: h.claims, supervisor: h.Supervisor, starter: h, draining: h.Drainer.Draining, tables: h.GameTables,
		adoption: adoption{done: make(chan struct{})},
		file: handoverfile.New(handoverfile.Config{
			Path: cfg.Shared, Inherited: cfg.Inherited != nil, Store: cfg.Store, StoreAddress: cfg.StoreAddress,
			StoreID: h.Health.StoreID, Load: h.claims.Load, Replaced: h.Health.Loss.Replaced, Log: h.log,
		}),
	}
}

// UseDirectory sets Config.Place, Locate, Placed and Released from a directory service, which itself needs the host in
// order to be created. Call it before Run and before the links run.
func (h *Host) UseDirectory(s *directory.Service) {
	h.cfg.Place, h.cfg.Locate, h.cfg.Released = s.Place, s.Locate, s.Unregister
	h.cfg.Placed = func(l directory.Location) { s.Register(l) }
}

// UseRules sets Config.Admit, for rules that need the host's store. Call it before Run and before the links run.
func (h *Host) UseRules(admit func(*peer.Attach) *wire.Error) { h.cfg.Admit = admit }

// Kinds returns the kinds that this process runs, with their defaults. The caller must not modify them.
func (h *Host) Kinds() map[string]*rooms.Kind { return h.kinds }

// Build returns the name of the host's build, and the ID that its messages carry as their author.
func (h *Host) Build() (name string, author compat.ID) {
	return h.Supervisor.quarantine.Build(), h.builds.ID()
}

// Now returns the time by the cluster's clock.
func (h *Host) Now() time.Time { return h.clock.At(time.Now()) }

// RoomsContext returns a context that is done when the host stops its rooms.
func (h *Host) RoomsContext() context.Context { return h.table.runCtx() }

// ErrNoDirectory is the error of a host that is not part of a cluster, if it needs to find a room.
var ErrNoDirectory = errors.New("host has no directory")

// Locate has the directory find a room that exists, and start it on some host if necessary.
func (h *Host) Locate(ctx context.Context, id wire.RoomID) (directory.Location, error) {
	if h.cfg.Locate == nil {
		return directory.Location{}, ErrNoDirectory
	}
	return h.cfg.Locate(ctx, directory.Request{Room: id, Mode: wire.ModeJoin})
}

// AwaitTurn waits for the rooms that are waiting for the CPU, or until ctx is done.
func (h *Host) AwaitTurn(ctx context.Context) { h.table.queue.Await(ctx) }

// Tables returns the tables of the host's store, or nil if it has none.
func (h *Host) Tables() snapshot.Tables { return h.cfg.Store }

// Run runs the host until ctx is done. The host then stops accepting rooms, saves its rooms within Config.SaveTimeout,
// ends its lease and notifies the gateways. Run returns when its goroutines have ended, except the run queue's idle
// workers, which exit immediately afterwards. The links and the store must outlive it. Call it once.
func (h *Host) Run(ctx context.Context) error {
	services, stopServices := context.WithCancel(gametable.NewContext(context.WithoutCancel(ctx), h.GameTables))
	defer stopServices()
	defer h.table.queue.Close()
	leased, stopLease := context.WithCancel(services)
	defer stopLease()
	var eg errgroup.Group
	goAll(leased, &eg, h.Health.HoldLease)
	goAll(services, &eg, h.Health.Run, h.saves.Run, h.claims.Run, h.audit.run, h.rewrites.Run, h.Versions.Run, h.archives.Run,
		h.reminders.writer.Run, h.Supervisor.watch, h.gateways.rollCalls.Run, h.courier.Run, h.GameTables.Run, h.cfg.afterGate(h.builds.Run))
	roomsCtx, stopRooms := context.WithCancelCause(services)
	h.Handover.reserve()
	h.table.open(roomsCtx)
	eg.Go(func() error { h.Handover.adopt(roomsCtx); return nil })
	goAll(roomsCtx, &eg, h.Balancer.Run, h.reminders.run)
	<-ctx.Done()
	err := h.shutdown(stopRooms, stopLease)
	stopServices()
	return errors.Join(err, eg.Wait())
}

// Live calls yield for each live room. It implements directory.Host.
func (h *Host) Live(yield func(directory.Location) bool) {
	for _, r := range h.table.all() {
		if !yield(r.location()) {
			return
		}
	}
}

// Ready returns nil if the host accepts new rooms, and otherwise the reason why not.
func (h *Host) Ready() error {
	h.table.mu.RLock()
	defer h.table.mu.RUnlock()
	switch {
	case h.table.stoppedLocked():
		return errors.New("host is not running")
	case h.Drainer.Draining():
		return errors.New("host is draining")
	case h.table.restarting.Load():
		return errors.New("host is restarting")
	case h.cfg.gateHolds():
		return h.cfg.checkGate()
	case !isDone(h.Handover.adoption.done):
		return errors.New("host is adopting the rooms of its previous process")
	case !h.lease.Granted():
		return h.Health.NoLease()
	case h.GameTables.Check() != nil:
		return h.GameTables.Check()
	case len(h.table.live) >= h.cfg.MaxRooms:
		return fmt.Errorf("host is full: %d rooms", len(h.table.live))
	case h.pressed():
		return errors.New("host is short of memory or file descriptors")
	}
	return h.cfg.checkGate()
}
