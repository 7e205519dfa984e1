package host

import (
	"context"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/cluster/history"
	"github.com/limpet-games/limpet/internal/cluster/link"
	"github.com/limpet-games/limpet/internal/node/isolate"
	"github.com/limpet-games/limpet/internal/sys/pressure"
	"github.com/limpet-games/limpet/internal/sys/timer"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/engine"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
	"github.com/limpet-games/limpet/wire/peer"
)

// Config configures a [Host]. Zero values select the defaults. It is frozen: new settings are flags of [Main].
type Config struct {
	// Required.
	Node  directory.NodeID // this process, as NAME#BOOT
	Kinds []rooms.Kind
	Store snapshot.Store

	Addr   string       // link address that gateways dial
	Served []rooms.Kind // Kinds and the kinds in isolated processes, for confirming state versions; nil means Kinds
	Bare   bool         // allows empty Kinds; such a host still serves the directory

	MaxRooms       int           // live rooms; more are rejected as unavailable; default 20,000
	MaxActivations int           // rooms starting concurrently; more are rejected as busy; default 256
	MaxHandles     int           // rooms per gateway link; default 65,536
	MailboxBytes   int           // queued input per room; clients resend the excess; default 1 MiB
	MaxArrivals    int           // concurrent incoming migrations; more are rejected as busy; default 64
	ArrivalBytes   int           // total size of incoming migrations; default 256 MiB
	ClaimWithin    time.Duration // timeout for starting a room; default 5 s
	SaveWithin     time.Duration // timeout for the final saves at shutdown; default 10 s

	// LeaseTTL is the duration of the host's lease in the store, which is renewed four times per TTL. A host that hangs for
	// longer can lose its rooms, and an undetected crash delays failover this long. The default is 2 s.
	LeaseTTL time.Duration
	// KeepRooms is how long empty saved rooms are kept, for kinds without KeepFor. 0 keeps them forever.
	KeepRooms time.Duration
	// Patient disables the watchdog for room code, so that a debugger can pause it.
	Patient bool
	// Writer limits the checkpoint queue. New overrides its Store, OnState, Log and Metrics.
	Writer snapshot.WriterConfig

	// Place picks the target of a migration. If it is nil, rooms migrate only to hosts that the caller names.
	Place func(w directory.Want, not func(directory.NodeID) bool) (*directory.Node, error)
	// Locate finds the destination of a transfer. If it is nil, transfers fail.
	Locate func(ctx context.Context, q directory.Request) (directory.Location, error)
	// Placed is called when a room has migrated here or was adopted. It must not block.
	Placed func(directory.Location)
	// Released is called when an instance has ended. It must not block.
	Released func(wire.RoomID, wire.Epoch)
	// Peers returns the cluster's hosts. If it is nil, rooms are never rebalanced.
	Peers func() []*directory.Node
	// Rebalance starts rebalancing automatically when the host's load stays well above the mean.
	Rebalance bool
	// Restarting reports whether a gateway is in a handover, and so keeps its players. It may be nil.
	Restarting func(directory.NodeID) bool
	// Admit returns an error if a member must not attach, for example because of a ban. It must not block, and may be nil.
	Admit func(*peer.Attach) *wire.Error

	// Inherited is the state from the handover that started this process, or nil.
	Inherited *HandoverState
	// Shared is the shared-memory file for handovers. If it is empty, rooms pass through the store.
	Shared string
	// Adopted is called once, when the previous process's rooms have been adopted. It must not block for long.
	Adopted func()
	// Back is called with the node whose handover is complete. It must not block for long.
	Back func(directory.NodeID)
	// Waits is called every few seconds with the node whose rooms still wait for the store. It must not block for long.
	Waits func(directory.NodeID)

	// These fields have internal types. Other modules can only leave them nil.
	Mesh     *link.Mesh
	Alarms   *timer.Clock
	Pressure func() pressure.Level
	Isolated *isolate.Child
	History  *history.Log

	Log     zerolog.Logger
	Metrics prometheus.Registerer // nil registers no metrics
}

func (c *Config) engine() engine.Config {
	return engine.Config{
		Node: c.Node, Kinds: c.Kinds, Store: c.Store, Addr: c.Addr, Served: c.Served, Bare: c.Bare,
		MaxRooms: c.MaxRooms, MaxActivations: c.MaxActivations, MaxHandles: c.MaxHandles,
		MailboxBytes: c.MailboxBytes, MaxArrivals: c.MaxArrivals, ArrivalBytes: c.ArrivalBytes,
		ClaimTimeout: c.ClaimWithin, SaveTimeout: c.SaveWithin, LeaseTTL: c.LeaseTTL, KeepRooms: c.KeepRooms,
		Patient: c.Patient, Writer: c.Writer, Place: c.Place, Locate: c.Locate, Placed: c.Placed,
		Released: c.Released, Peers: c.Peers, Rebalance: c.Rebalance, Restarting: c.Restarting, Admit: c.Admit,
		Inherited: (*engine.HandoverState)(c.Inherited), Shared: c.Shared, Adopted: c.Adopted, Back: c.Back,
		Waits: c.Waits, Mesh: c.Mesh, Alarms: c.Alarms, Pressure: c.Pressure, Isolated: c.Isolated,
		History: c.History, Log: c.Log, Metrics: c.Metrics,
	}
}

// DrainOptions control a drain. Zero values select the defaults.
type DrainOptions struct {
	Deadline time.Duration // after this the drain fails and the remaining rooms stay; default 5 min
	Rate     float64       // maximum rooms per second; default 200
	AtOnce   int           // maximum concurrent migrations; default 8
	Pause    time.Duration // target pause per room; concurrency drops when it is exceeded; default 25 ms
	Patience time.Duration // how long rooms may postpone migration; default half the deadline, at most 30 s
	Lonely   time.Duration // fail if no host accepts a room for this long; 0 waits until the deadline
}

// BalanceOptions control rebalancing. Zero values select the defaults.
type BalanceOptions struct {
	Rate float64 // maximum rooms per second; default 10
}
