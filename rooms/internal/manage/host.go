// Package manage adds operators' features to a host's engine, which knows none of them. [New] wires them:
//
//   - Package live has the commands and queries for the rooms that the host runs, and package stored those for the others.
//   - Package copies keeps a way back from deploys, edits and closes.
//   - Package retention deletes the rooms that have been unused for too long.
//   - Package declared records the fields that builds have declared.
//
// They act through the engine's hooks (hooks.go), and through commands that run in a room's loop.
package manage

import (
	"cmp"
	"context"
	"errors"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/limpet-games/limpet/internal/base/sys/version"
	"github.com/limpet-games/limpet/internal/node/overload"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/engine"
	"github.com/limpet-games/limpet/rooms/internal/engine/inflight"
	"github.com/limpet-games/limpet/rooms/internal/mail"
	"github.com/limpet-games/limpet/rooms/internal/manage/copies"
	"github.com/limpet-games/limpet/rooms/internal/manage/declared"
	"github.com/limpet-games/limpet/rooms/internal/manage/live"
	"github.com/limpet-games/limpet/rooms/internal/manage/retention"
	"github.com/limpet-games/limpet/rooms/internal/manage/stored"
	"github.com/limpet-games/limpet/snapshot"
)

// maxRequests is the number of operators' requests in flight on a host. Further ones are refused as busy.
const maxRequests = 64

// Config configures a Host.
type Config struct {
	Engine engine.Config

	// KeepRooms is how long empty saved rooms are kept, for kinds without KeepFor. 0 keeps them forever.
	KeepRooms time.Duration
	// Seal wraps another store with the keys of the engine's, for reading backups. It may be nil if that is not sealed.
	Seal func(snapshot.Store) (snapshot.Store, error)
	// Pacer paces scans of the store. If it is nil, they run at their highest rate.
	Pacer *overload.Pacer
}

// Host is an engine with its managers. It implements api.Data, and all of api.Host that does not concern the process. Its
// methods are safe for concurrent use.
type Host struct {
	*live.Commands
	*live.Activations
	*stored.Rooms

	Engine   *engine.Host
	Copies   *copies.Keeper
	Troubles *live.Troubles
	Declared *declared.Fields // call Run within its During

	cfg       engine.Config
	retention *retention.Service
	gone      *stored.GoneCheck
}

var _ api.Data = (*Host)(nil)

// New returns a host without rooms.
func New(cfg Config) (*Host, error) {
	ec := cfg.Engine
	e, err := engine.New(ec)
	if err != nil {
		return nil, err
	}
	h := &Host{Engine: e, cfg: ec, Activations: live.NewActivations(ec.Node), Troubles: live.NewTroubles(ec.Metrics)}
	build, _ := e.Build()
	inFlight := inflight.New(maxRequests, "too many concurrent operator requests")
	served, keepFor := map[string]rooms.Kind{}, map[string]time.Duration{}
	for name, k := range e.Versions.Kinds() {
		served[name] = *k
		keepFor[name], _ = retention.Period(k, cfg.KeepRooms)
	}
	var accepted <-chan struct{}
	if e.CheckGate() != nil {
		accepted = ec.Gate.Opened()
	}

	h.Declared = declared.New(declared.Config{Build: build, Kinds: e.Kinds(), Store: ec.Store, Log: ec.Log})
	h.Copies = copies.New(copies.Config{
		Host: keeperHost{e, &h.cfg}, Store: ec.Store, Build: build, Executable: version.Executable(), Program: version.MainPackage(),
		KeepFor: keepFor, Accepted: accepted, Alone: ec.Peers == nil, Log: ec.Log, Metrics: ec.Metrics,
	})
	h.retention = retention.New(retention.Config{
		Node: ec.Node, Host: retentionHost{e, e.Records}, Store: ec.Store, Unsealed: snapshot.Unsealed(ec.Store), Copies: h.Copies,
		Kinds: e.Kinds(), Served: e.Versions.Kinds(), KeepFor: cfg.KeepRooms, Peers: ec.Peers, Now: e.Now, Log: ec.Log, Metrics: ec.Metrics,
	})
	h.Rooms = stored.New(stored.Config{
		Node: ec.Node, Host: storedHost{e, inFlight}, Claims: e.Records, Store: ec.Store, Seal: cfg.Seal, Copies: h.Copies, Retention: h.retention,
		Reader: &copies.Reader{Store: ec.Store, Kinds: served, Tables: e.GameTables, NewTimer: ec.Alarms.New, Rest: cfg.Pacer.Rest},
		Log:    ec.Log,
	})
	h.gone = h.NewGoneCheck(func(p *mail.Packet) { e.Deliver(p) })
	h.Commands = live.New(live.Config{
		Node: ec.Node, Engine: e, Store: ec.Store, CheckpointBytes: cmp.Or(ec.CheckpointBytes, snapshot.DefaultMaxBytes),
		InFlight: inFlight, Stored: h.Rooms, Copies: h.Copies,
	})
	e.UseHooks(hooks{h})
	return h, nil
}

// Run runs the engine and its managers until ctx is done; see engine.Host.Run.
func (h *Host) Run(ctx context.Context) error {
	services, stopServices := context.WithCancel(context.WithoutCancel(ctx)) // rooms need them until they have stopped
	var all errgroup.Group
	all.Go(func() error { return h.Copies.Run(services) })
	all.Go(func() error { return h.gone.Run(services) })
	all.Go(func() error { return h.Troubles.Sweep(ctx, h.Commands) })
	all.Go(func() error {
		if !h.Engine.AwaitGate(ctx) {
			return nil
		}
		return h.retention.Run(ctx)
	})
	err := h.Engine.Run(ctx)
	stopServices()
	return errors.Join(err, all.Wait())
}
