package engine

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/base/cluster/history"
	"github.com/limpet-games/limpet/internal/base/cluster/link"
	"github.com/limpet-games/limpet/internal/base/isolate"
	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/internal/base/sys/pressure"
	"github.com/limpet-games/limpet/internal/base/sys/timer"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/snapshot/storeloss"
	"github.com/limpet-games/limpet/wire"
)

// Config configures a Host. Zero values select the defaults.
type Config struct {
	// Required.
	Node  directory.NodeID // this process, as NAME#BOOT
	Kinds []rooms.Kind
	Store snapshot.Store

	Addr    string       // link address that gateways dial
	Served  []rooms.Kind // Kinds and the kinds in isolated processes, for confirming state versions; nil means Kinds
	Program []rooms.Kind // all kinds of the program, also in an isolated process; nil means Kinds
	Bare    bool         // allows empty Kinds; such a host still serves the directory

	MaxRooms       int           // live rooms; more are rejected as unavailable; default 20,000
	MaxActivations int           // rooms starting concurrently; more are rejected as busy; default 256
	MaxHandles     int           // rooms per gateway link; default 65,536
	MailboxBytes   int           // queued input per room; clients resend the excess; default 1 MiB
	MaxArrivals    int           // concurrent incoming migrations; more are rejected as busy; default 64
	ArrivalBytes   int           // total size of incoming migrations; default 256 MiB
	ClaimTimeout   time.Duration // timeout for starting a room; default 5 s
	SaveTimeout    time.Duration // timeout for the final saves at shutdown; default 10 s

	// LeaseTTL is the duration of the host's lease in the store, which is renewed four times per TTL. A host that hangs for
	// longer can lose its rooms, and an undetected crash delays failover this long. The default is 2 s.
	LeaseTTL time.Duration
	// WithholdTask, if set, returns the error with which a task fails instead of running, or nil. It must not block.
	WithholdTask func(rooms.Task) *rooms.TaskError
	// Patient disables the watchdog for room code, so that a debugger can pause it.
	Patient bool
	// Disposable is set if the store's data is of no value, as in development. Its loss then holds no room up.
	Disposable bool
	// NewestBackup reads the newest backup of the store from its bucket. It is nil if the host knows of no bucket.
	NewestBackup func(context.Context) (storeloss.Backup, error)
	// CheckpointBytes is the store's limit on the size of a checkpoint; default snapshot.DefaultMaxBytes.
	CheckpointBytes int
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
	// Nodes returns the cluster's nodes. If it is nil, rooms cannot ask the gateways for their members, and do not wait for
	// them after an outage.
	Nodes func() []*directory.Node
	// Rebalance starts rebalancing automatically when the host's load stays well above the mean.
	Rebalance bool
	// Restarting reports whether a gateway is in a handover, and so keeps its players. It may be nil.
	Restarting func(directory.NodeID) bool
	// Crowded reports whether clients are waiting for a gateway to accept them. It may be nil.
	Crowded func() bool
	// Admit returns an error if a member must not attach, for example because of a ban. It must not block, and may be nil.
	Admit func(*peer.Attach) *wire.Error
	// Gate may be nil.
	Gate Gate

	// Inherited is the state from the handover that started this process, or nil.
	Inherited *HandoverState
	// Shared is the shared-memory file for handovers. If it is empty, rooms pass through the store.
	Shared string
	// StoreAddress says where the store is, so that no other store gets the rooms in that file.
	StoreAddress string
	// Adopted is called once, when the previous process's rooms have been adopted. It must not block for long.
	Adopted func()
	// Back is called with the node whose handover is complete. It must not block for long.
	Back func(directory.NodeID)
	// Waits is called every few seconds with the node whose rooms still wait for the store. It must not block for long.
	Waits func(directory.NodeID)

	Mesh       *link.Mesh            // must not be running yet: New registers handlers on it
	Alarms     *timer.Clock          // wakes rooms and must outlive the host; nil uses one runtime timer per room
	Pressure   func() pressure.Level // for load shedding; nil means no limit
	Background Pacer                 // paces the rooms that no player has asked for; nil means no limit
	CPULoad    func() float64        // 1 at the limit; nil means idle
	CPU        func() pressure.CPU   // of the process, for the watchdog; may be nil
	Embedded   bool                  // the process has other hosts, whose rooms may have the same names
	Isolated   *isolate.Child        // connects an isolated kind's process to its parent; nil in other processes
	History    *history.Log          // may be nil
	Log        zerolog.Logger
	Metrics    prometheus.Registerer // nil registers no metrics

	hooks Hooks // see Host.UseHooks

	// Set only by tests.
	build           string // overrides the program's build
	maxReminded     int
	maxArchiveBytes int64
}

const defaultMaxRooms = 20_000

func (c *Config) setDefaults() {
	setDefault(&c.MaxRooms, defaultMaxRooms)
	setDefault(&c.MaxActivations, 256)
	setDefault(&c.MaxHandles, 65_536)
	setDefault(&c.MailboxBytes, 1<<20)
	setDefault(&c.ClaimTimeout, 5*time.Second)
	setDefault(&c.SaveTimeout, 10*time.Second)
	setDefault(&c.LeaseTTL, 2*time.Second)
	setDefault(&c.maxReminded, maxReminded)
	setDefault(&c.MaxArrivals, 64)
	setDefault(&c.ArrivalBytes, 256<<20)
	if c.Background == nil {
		c.Background = unpaced{}
	}
}

func setDefault[T int | time.Duration](v *T, to T) {
	if *v <= 0 {
		*v = to
	}
}

func (c *Config) check() error {
	switch {
	case c.Node == "":
		return errors.New("room host: Node is not set")
	case c.Store == nil:
		return errors.New("room host: Store is not set")
	case c.MailboxBytes < 2*wire.MaxInput:
		return fmt.Errorf("room host: MailboxBytes is %d, want at least %d", c.MailboxBytes, 2*wire.MaxInput)
	case len(c.Kinds) == 0 && !c.Bare:
		return errors.New("room host: no kinds to serve")
	}
	return nil
}

// othersAccept reports whether another host could take the room.
func (c *Config) othersAccept(id wire.RoomID) bool {
	if c.Place == nil {
		return false
	}
	_, err := c.Place(directory.Want{Room: id}, func(n directory.NodeID) bool { return n == c.Node })
	return err == nil
}

// gossipedBuild returns the build by which the host's peers know it, or "" if it has none.
func (c *Config) gossipedBuild() string {
	if c.build == "" && c.Peers != nil {
		for _, n := range c.Peers() {
			if n.ID == c.Node {
				return n.Build
			}
		}
	}
	return c.build
}

// placed notifies the directory of an instance that it did not activate. Without an entry, a lookup needs the store.
func (c *Config) placed(at directory.Location) {
	if c.Placed != nil {
		c.Placed(at)
	}
}
