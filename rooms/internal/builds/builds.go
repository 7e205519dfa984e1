// Package builds brings a room to a build that can read its state and what it is sent. Packages compat and declared say what a
// build would lose. See docs/design/room-messages.md.
//
// Nothing here holds data or is durable. A room that is told to hold a payload simply does not accept it, and its
// sender repeats it, so order and exactly-once delivery remain those of package mail.
//
// After a renaming, neither build reads the other, and a room could move back and forth. So a sender that calls a room back
// to the earlier build is itself moved to the later one. While builds differ, rooms with messages are not rebalanced, and a
// room whose state does not fit a build is passed to one that it fits.
package builds

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/cluster/link"
	"github.com/limpet-games/limpet/internal/sys/metric"
	"github.com/limpet-games/limpet/internal/sys/quiet"
	"github.com/limpet-games/limpet/internal/sys/recent"
	"github.com/limpet-games/limpet/rooms/internal/compat"
	"github.com/limpet-games/limpet/rooms/internal/declared"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

// Host is what a Mediator needs from its room host.
type Host interface {
	// Peers returns the cluster's hosts.
	Peers() []*directory.Node
	Place(w directory.Want, skip func(directory.NodeID) bool) (*directory.Node, error)
	Locate(ctx context.Context, q directory.Request) (directory.Location, error)
	// Want returns the placement requirements of a room, and false if it does not run here.
	Want(wire.RoomID) (directory.Want, bool)
	// ReadsStored reports whether this build loads a stored room without a loss.
	ReadsStored(context.Context, wire.RoomID) (bool, error)
	// StoreDown reports a store outage, during which no room can migrate.
	StoreDown() bool
	// Move migrates a room of this host.
	Move(ctx context.Context, room wire.RoomID, to *directory.Node, t Terms) error
}

// Terms accompany a migration that must lose nothing. Its target refuses it unless it has a place for all of the room's state.
type Terms struct {
	From    compat.ID `cbor:"1,keyasint,omitempty"` // the build that could not read something, if that is the cause
	To      compat.ID `cbor:"2,keyasint,omitempty"` // if set, the target must run this build
	Replies bool      `cbor:"3,keyasint,omitempty"` // the target must have the routes for all outcomes that the room awaits
}

// Config configures a Mediator.
type Config struct {
	Node     directory.NodeID
	Build    *compat.Build
	Declared *declared.Fields
	Host     Host
	Store    snapshot.Tables // may be nil
	Mesh     *link.Mesh      // must not be running yet; nil on a host without links
	Log      zerolog.Logger
	Metrics  prometheus.Registerer // may be nil
	// Unavailable returns an error while this host must not be chosen as a reader. It may be nil.
	Unavailable func() error
}

// Limits of a Mediator.
const (
	maxWaits    = 4096 // rooms that it tries to move at a time, and as many senders; the payloads of others are held
	maxMoves    = 16   // in flight
	maxArrivals = 32 << 10
	maxNames    = 200 // bytes of a reason that name what is lost
	callTimeout = 2 * time.Second
)

// Mediator implements compat.Checker for the rooms of one host. Its methods are safe for concurrent use.
type Mediator struct {
	cfg     Config
	log     zerolog.Logger // rate-limited
	catalog *catalog
	counts  *prometheus.CounterVec
	moves   chan struct{} // a semaphore
	running sync.WaitGroup

	mu       sync.Mutex
	ctx      context.Context // nil unless Run is running; guarded by mu, like the rest
	waits    map[waitKey]*wait
	invited  map[wire.RoomID]bool
	arrivals recent.Map[wire.RoomID, arrival]
	silences recent.Map[wire.RoomID, silence]
}

// The labels of limpet_host_unreadable_total.
const (
	held     = "held"
	rejected = "rejected"
	unsure   = "unchecked"
)

// New returns a mediator, and registers its handlers on the mesh.
func New(cfg Config) *Mediator {
	m := &Mediator{
		cfg: cfg, log: quiet.Log(cfg.Log, 4, 10*time.Second), catalog: newCatalog(cfg.Build, cfg.Store, cfg.Log),
		moves: make(chan struct{}, maxMoves), waits: map[waitKey]*wait{}, invited: map[wire.RoomID]bool{},
		arrivals: recent.NewMap[wire.RoomID, arrival](maxArrivals),
		silences: recent.NewMap[wire.RoomID, silence](maxArrivals),
		counts: metric.Counters(prometheus.CounterOpts{
			Name: "limpet_host_unreadable_total",
			Help: "Attempts to deliver data between rooms that the target's build does not read in full, by result.",
		}, metric.By("result", held, rejected, unsure)),
	}
	if cfg.Metrics != nil {
		cfg.Metrics.MustRegister(m.counts)
	}
	if mesh := cfg.Mesh; mesh != nil {
		mesh.Only(directory.RoleHost.String(), callReads, callInvite, callLoads)
		mesh.OnCall(callLoads, m.handleLoads)
		mesh.OnCall(callReads, m.handleReads)
		mesh.OnCall(callInvite, m.handleInvite)
	}
	return m
}

// Run moves rooms until ctx is done.
func (m *Mediator) Run(ctx context.Context) error {
	m.mu.Lock()
	m.ctx = ctx
	m.mu.Unlock()
	m.catalog.run(ctx)
	<-ctx.Done()
	m.mu.Lock()
	m.ctx = nil
	m.mu.Unlock()
	m.running.Wait()
	return nil
}

// ID identifies this host's build.
func (m *Mediator) ID() compat.ID { return m.cfg.Build.ID }

// Check implements compat.Checker. While it holds a payload, it tries to move the room.
func (m *Mediator) Check(p compat.Payload) compat.Verdict {
	if p.Author == compat.Outsider { // before Judge, which may move p to the heap
		return m.judgeOutsider(p)
	}
	v := m.Judge(p)
	if v.Action != compat.Reject {
		return v
	}
	return m.await(waitKey{room: p.Room, author: p.Author}, p, v.Why, m.moveToReader)
}

// CheckLookupReply is like Check, but ignores fields that this build has removed, unless the author's callers are known to read them.
func (m *Mediator) CheckLookupReply(p compat.Payload) compat.Verdict {
	mayIgnore := p.Author == compat.Unknown || (m.catalog.precedes(p.Author) && !m.cfg.Build.SharesType(&p))
	if mayIgnore {
		if l := m.cfg.Build.Loses(&p, nil); !l.Renamed && !l.Retyped {
			return compat.Verdict{}
		}
	}
	return m.Check(p)
}

// Judge is like Check for a reader that cannot move: it rejects whatever this build would lose a part of.
func (m *Mediator) Judge(p compat.Payload) compat.Verdict {
	switch p.Author {
	case m.ID():
		return compat.Verdict{}
	case compat.Outsider:
		return m.judgeOutsider(p)
	}
	author, sure := m.catalog.get(p.Author)
	if !sure && !m.cfg.Build.ReadsAll(&p) {
		return compat.Verdict{Action: compat.Hold, Why: "the description of the sender's build is being read from the store"}
	}
	l := m.cfg.Build.Loses(&p, author)
	if len(l.Lost) > 0 {
		return compat.Verdict{Action: compat.Reject, Why: fmt.Sprintf("build %s has no place for %s", m.cfg.Build.Name, list(l.Lost))}
	}
	if len(l.Unsure) > 0 && p.Author == compat.Unknown {
		m.counts.WithLabelValues(unsure).Inc()
		m.log.Warn().Str("room", string(p.Room)).Str("fields", list(l.Unsure)).
			Msg("room ignores fields from a release before 0.11.0, which does not say whether they matter")
	}
	return compat.Verdict{}
}

// Misreads reports whether this build would get a zero from p in place of a field that has another name.
func (m *Mediator) Misreads(p compat.Payload) bool { return m.cfg.Build.Loses(&p, nil).Renamed }

func list(names []string) string { return wire.Clip(strings.Join(names, ", "), maxNames) }
