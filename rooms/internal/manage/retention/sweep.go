// Package retention lists the rooms in the store and deletes those that have been unused for longer than their kind's
// retention period.
//
// A room is deleted under the claim that it had when it was inspected. Every start creates a new claim, so a room that
// is in use again is never deleted. A claim shows who holds a room, not whether it has members. A host that unloads an
// empty room therefore passes the claim to lease.Idle; the rooms of a crashed host are judged by their checkpoints.
//
// A sweep deletes only the rooms whose game would not notice. It has the others loaded, and they close.
//
// A room counts as unused from the moment when it is unloaded. If its host has crashed, an empty room counts from its last
// save. The members of any other room may be reconnecting, so a sweep first releases its claim, and the room counts as
// unused once the kind's grace period has passed after that.
package retention

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"
	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/base/sys/metric"
	"github.com/limpet-games/limpet/internal/base/sys/retry"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor"
	"github.com/limpet-games/limpet/rooms/internal/manage/copies"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

const (
	sweepInterval = 10 * time.Minute // between scans for expired rooms, or less if retention is short
	firstSweep    = 10 * time.Second // after the start, so that the rooms whose players return start first
	dutyDivisor   = 10               // a sweep keeps the store busy for 1/dutyDivisor of the time
	pageTimeout   = time.Minute
	pageSize      = 1000 // rooms per List call

	// A store restored from a backup shows running rooms as idle. Their hosts have this long to correct that.
	minStable = 30 * time.Second
)

// Store is the part of a snapshot.Store that a Service uses.
type Store interface {
	List(ctx context.Context, cursor string, limit int) ([]snapshot.Entry, string, error)
	Load(context.Context, []wire.RoomID) ([]snapshot.LoadResult, error)
	Close(context.Context, []snapshot.CloseRequest) ([]error, error)
	LeaseAlive(context.Context, snapshot.Holder) (bool, error)
}

// Host is what a Service needs from its room host.
type Host interface {
	// StoreUsable reports whether the store is reachable and is the one that most hosts use.
	StoreUsable() bool
	// StoreStable reports whether the store has been reachable, without losing data, for at least d.
	StoreStable(d time.Duration) bool
	// Inspect decodes a stored room without running its code, and returns when it was saved.
	Inspect(snapshot.LoadResult) (actor.CheckpointSummary, time.Time, error)
	// KeepReceipts archives the idempotency keys of a room that is about to be deleted, unless they have expired
	// because the room was unused for so long.
	KeepReceipts(ctx context.Context, l snapshot.LoadResult, unused time.Duration) error
	// Release releases a crashed host's claim in the background.
	Release(snapshot.Claim)
	// ResumeTasks starts a room in the background, so that it can finish its tasks.
	ResumeTasks(wire.RoomID)
	// StartInTurn starts a room once the host has capacity for background work. It returns false if that takes too long.
	StartInTurn(context.Context, wire.RoomID) bool
	// Expire is like StartInTurn. The room closes once it is idle, and then calls ended, unless it has been used since the claim.
	Expire(ctx context.Context, c snapshot.Claim, ended func()) bool
}

// Config configures a Service.
type Config struct {
	Node     directory.NodeID
	Host     Host
	Store    Store
	Unsealed Store // the same store without verification of seals, for reading the claim of an unreadable room
	Copies   *copies.Keeper

	Kinds   map[string]*rooms.Kind // kinds that this process runs
	Served  map[string]*rooms.Kind // Kinds and the kinds in isolated processes
	KeepFor time.Duration          // for kinds that set none; 0 keeps rooms forever

	Peers func() []*directory.Node // all hosts; nil outside a cluster
	Now   func() time.Time         // the cluster's clock

	Log     zerolog.Logger
	Metrics prometheus.Registerer // may be nil
}

// Service sweeps the store periodically and serves operators' queries about saved rooms. A sweep deletes expired rooms
// and the records that crashes left of rooms without durability, and counts the rest.
//
// The oldest host that serves a kind sweeps it. If gossip makes two hosts do so, they only duplicate work.
type Service struct {
	cfg          Config
	rooms, bytes *prometheus.GaugeVec
	originals    *prometheus.GaugeVec
	removed      *prometheus.CounterVec

	// Owned by Run.
	hosts  map[directory.NodeID]bool // see hostHasGone
	folded map[remains]bool          // found without interrupted rooms
}

// New returns a Service. Its methods are safe for concurrent use.
func New(cfg Config) *Service {
	f, kind := promauto.With(cfg.Metrics), []string{"kind"}
	s := &Service{
		cfg: cfg,
		rooms: f.NewGaugeVec(prometheus.GaugeOpts{Name: "limpet_store_rooms",
			Help: "Stored rooms, live or not, by kind. One host counts each kind every 10 minutes."}, kind),
		bytes: f.NewGaugeVec(prometheus.GaugeOpts{Name: "limpet_store_rooms_bytes",
			Help: "Size of stored rooms' latest checkpoints, by kind. Excludes the previous checkpoints that the store keeps."}, kind),
		originals: f.NewGaugeVec(prometheus.GaugeOpts{Name: "limpet_store_originals",
			Help: "Copies of rooms that have lost data, by kind. One host counts each kind every 10 minutes."}, kind),
		removed: metric.Counters(prometheus.CounterOpts{Name: "limpet_store_rooms_removed_total",
			Help: "Unused saved rooms deleted by this host, by kind."},
			metric.By("kind", slices.AppendSeq([]string{otherKinds}, maps.Keys(cfg.Kinds))...)),
	}
	if cfg.Metrics != nil {
		cfg.Metrics.MustRegister(s.removed)
	}
	return s
}

func (s *Service) countRemoved(kind string) {
	if s.cfg.Kinds[kind] == nil {
		kind = otherKinds
	}
	s.removed.WithLabelValues(kind).Inc()
}

// period returns how long empty rooms of a kind are kept. It returns false if they never expire, or if this program
// does not serve the kind.
func (s *Service) period(kind string) (keep time.Duration, expires bool) {
	return Period(s.cfg.Served[kind], s.cfg.KeepFor)
}

// Period returns the retention of a kind, which may be nil, on a host with the given default.
func Period(k *rooms.Kind, byDefault time.Duration) (keep time.Duration, expires bool) {
	switch {
	case k == nil || k.KeepFor == rooms.ForEver:
		return 0, false
	case k.Durability == rooms.None():
		return 0, true // only a crash leaves a record of such a room
	}
	keep = cmp.Or(k.KeepFor, byDefault)
	return keep, keep > 0
}

// interval returns the time between sweeps, which is shorter for short retention periods.
func (s *Service) interval() time.Duration {
	interval := sweepInterval
	for kind := range s.cfg.Kinds {
		if keep, expires := s.period(kind); expires && keep > 0 {
			interval = min(interval, max(keep/4, time.Second))
		}
	}
	return interval
}

// Run sweeps the store periodically until ctx is done.
func (s *Service) Run(ctx context.Context) error {
	interval := s.interval()
	for wait := min(interval, firstSweep); s.awaitSweep(ctx, wait); wait = interval {
		if err := s.sweep(ctx); err != nil && ctx.Err() == nil {
			s.cfg.Log.Warn().Err(err).Msg("failed to sweep the store for expired rooms")
		}
	}
	return nil
}

// responsibleFor reports whether this is the oldest host that serves a kind or, if none serves it, the oldest of all.
func (s *Service) responsibleFor(kind string) bool {
	if s.cfg.Peers == nil {
		return true
	}
	var oldest, serving *directory.Node
	for _, n := range s.cfg.Peers() {
		if n.Draining && n.ID != s.cfg.Node { // such as a host whose build is refused, which never sweeps
			continue
		}
		if oldest == nil || n.Before(oldest) {
			oldest = n
		}
		if n.Serves(kind) && (serving == nil || n.Before(serving)) {
			serving = n
		}
	}
	oldest = cmp.Or(serving, oldest)
	return oldest == nil || oldest.ID == s.cfg.Node
}

// sweep scans the store once.
func (s *Service) sweep(ctx context.Context) error {
	cache := map[string]bool{}
	mine := func(kind string) bool {
		yes, known := cache[kind]
		if !known {
			yes = s.responsibleFor(kind)
			cache[kind] = yes
		}
		return yes
	}
	needed := mine("") // stands for the kinds that no host serves
	for kind := range s.cfg.Kinds {
		needed = mine(kind) || needed
	}
	if !needed || !s.cfg.Host.StoreUsable() {
		s.publish(nil, nil)
		return nil
	}
	usage, originals := usageByKind{}, usageByKind{}
	rem := s.newRemoval(func(id wire.RoomID) (time.Duration, bool) {
		keep, expires := s.period(id.Kind())
		return keep, expires && s.cfg.Kinds[id.Kind()] != nil && mine(id.Kind())
	})
	rem.onRemove = func(kind string, bytes int64) { usage.add(kind, -1, -bytes) }
	journals := folding{removal: rem, mine: mine, seen: map[remains]bool{}}
	for cursor := ""; ; {
		for !s.cfg.Host.StoreStable(minStable) {
			if !retry.Sleep(ctx, time.Second) {
				return nil
			}
		}
		start := time.Now()
		page, next, err := s.sweepPage(ctx, cursor, rem)
		if err == nil {
			err = rem.expireOriginals(ctx, page, mine, originals)
		}
		if err != nil {
			return err
		}
		for _, e := range page {
			if !e.Closed && mine(e.Claim.Room.Kind()) {
				usage.add(e.Claim.Room.Kind(), 1, e.Bytes)
			}
		}
		took := time.Since(start)
		if err := journals.page(ctx, page); err != nil {
			return err
		}
		if cursor = next; cursor == "" {
			break
		}
		if !retry.Sleep(ctx, (dutyDivisor-1)*took) {
			return nil
		}
	}
	journals.end()
	s.publish(usage, originals)
	if rem.rooms > 0 {
		s.cfg.Log.Info().Int64("rooms", rem.rooms).Int64("bytes", rem.bytes).Msg("expired rooms deleted from the store")
	}
	return nil
}

// sweepPage lists one page of rooms and deletes those that have expired.
func (s *Service) sweepPage(ctx context.Context, cursor string, rem *removal) (page []snapshot.Entry, next string, err error) {
	ctx, cancel := context.WithTimeout(ctx, pageTimeout)
	defer cancel()
	if page, next, err = s.cfg.Store.List(ctx, cursor, pageSize); err != nil {
		return nil, "", err
	}
	return page, next, rem.page(ctx, page)
}

func (s *Service) publish(usage, originals usageByKind) {
	s.originals.Reset()
	for kind, u := range originals {
		s.originals.WithLabelValues(kind).Set(float64(u.Rooms))
	}
	s.rooms.Reset()
	s.bytes.Reset()
	for kind, u := range usage {
		s.rooms.WithLabelValues(kind).Set(float64(u.Rooms))
		s.bytes.WithLabelValues(kind).Set(float64(u.Bytes))
	}
}
