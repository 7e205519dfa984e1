package engine

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/rs/zerolog"
	"golang.org/x/sync/errgroup"

	"github.com/limpet-games/limpet/internal/cluster/clock"
	"github.com/limpet-games/limpet/internal/sys/metric"
	"github.com/limpet-games/limpet/internal/sys/retry"
	"github.com/limpet-games/limpet/rooms/internal/actor"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

const (
	// receiptsFor is the minimum time for which a receipt is kept. It covers two retries of a task at the maximum
	// backoff, and a recovery.
	receiptsFor = 15 * time.Minute
	// receiptsSlack is added to it, so that a retried write can repeat the same batch.
	receiptsSlack = 30 * time.Second

	// At either size, new commands with a key are rejected until receipts expire.
	maxArchiveBytes  = 64 << 20  // of a room
	maxArchivesBytes = 512 << 20 // of a host

	archiveSweepInterval = 10 * time.Second
	// archiveLinger is how long an unused archive stays in memory. The store may yet lose its last batch.
	archiveLinger = 2 * recentWritesFor
	// repairWindow is how long after a data loss other hosts may still be rewriting their batches.
	repairWindow         = 3 * time.Second
	maxConcurrentRepairs = 16
)

// receiptArchives holds a host's cached archives. Its methods are safe for concurrent use.
type receiptArchives struct {
	store snapshot.Receipts // nil if the store keeps none: then archives are in memory only
	clock *clock.Clock
	log   zerolog.Logger
	// inUse reports whether a room runs here or the store is down, in which case a Redis failover may lose its archive.
	inUse func(wire.RoomID) bool
	// anonymous reports whether the store does not name its server, so that it can lose a batch unnoticed.
	anonymous func() bool

	maxRoomBytes, maxHostBytes int64

	bytes     atomic.Int64
	lostAt    atomic.Pointer[time.Time] // when the store was last found to have lost data; nil if never
	lost      chan struct{}             // capacity 1
	repeats   receiptRepeats
	refused   *prometheus.CounterVec
	discarded prometheus.Counter

	mu  sync.Mutex
	all map[wire.RoomID]*receiptArchive
}

func newReceiptArchives(cfg *Config, clock *clock.Clock, anonymous func() bool, inUse func(wire.RoomID) bool) *receiptArchives {
	f := factory{cfg.Metrics}
	s := &receiptArchives{
		store: snapshot.ReceiptsOf(cfg.Store), clock: clock, log: cfg.Log, inUse: inUse, anonymous: anonymous,
		repeats:      receiptRepeats{wake: make(chan struct{}, 1)},
		maxRoomBytes: maxArchiveBytes, maxHostBytes: maxArchivesBytes,
		lost: make(chan struct{}, 1), all: map[wire.RoomID]*receiptArchive{},
		refused: f.counters("limpet_command_keys_refused_total",
			"Commands with a new idempotency key that were rejected, by which limit was reached.",
			metric.By("full", "checkpoint", "room", "host")),
		discarded: f.counter("limpet_command_keys_discarded_total",
			"Idempotency keys of closing rooms that could not be stored."),
	}
	f.add(prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "limpet_command_keys_bytes",
		Help: "Memory used by archived idempotency keys and their responses."}, func() float64 { return float64(s.bytes.Load()) }))
	return s
}

// acquire returns a room's archive, which stays in memory until release.
func (s *receiptArchives) acquire(room wire.RoomID) *receiptArchive {
	s.mu.Lock()
	defer s.mu.Unlock()
	a := s.all[room]
	if a == nil {
		a = &receiptArchive{room: room, total: &s.bytes, loading: make(chan struct{}, 1)}
		s.all[room] = a
	}
	a.users++
	return a
}

func (s *receiptArchives) release(a *receiptArchive) {
	s.mu.Lock()
	defer s.mu.Unlock()
	a.users--
	a.lastUsed = time.Now()
}

// load ensures that an archive has everything that was stored at the given time.
func (s *receiptArchives) load(ctx context.Context, a *receiptArchive, since time.Time) error {
	if s.store == nil {
		return nil
	}
	if repeated := since.Add(repairWindow); s.anonymous() && time.Now().After(repeated) {
		since = repeated // the room's previous host may have rewritten a batch since
	}
	if lost := s.lostAt.Load(); lost != nil {
		since = later(since, earliest(time.Now(), lost.Add(repairWindow)))
	}
	return a.load(ctx, s.store, since)
}

// refusal returns an error if an archive is full.
func (s *receiptArchives) refusal(a *receiptArchive) *wire.Error {
	full := "room"
	switch {
	case a.bytes() >= s.maxRoomBytes:
	case s.bytes.Load() >= s.maxHostBytes:
		full = "host"
	default:
		return nil
	}
	s.refused.WithLabelValues(full).Inc()
	return &wire.Error{Code: wire.CodeUnavailable, RetryMS: uint32(archiveSweepInterval.Milliseconds()),
		Text: "the " + full + " has no space for another Idempotency-Key until older ones expire"}
}

// write archives receipts of durable commands. It retries until that is done, the store is full, or ctx ends.
func (s *receiptArchives) write(ctx context.Context, room wire.RoomID, list []actor.Receipt) error {
	data, err := packReceipts(room, list)
	if err != nil {
		return err
	}
	a := s.acquire(room)
	defer s.release(a)
	var b snapshot.ReceiptBatch
	for range storeBackoff.Attempts(ctx) {
		if until := s.clock.At(time.Now()).Add(receiptsFor); b.Expires.Before(until) {
			b = snapshot.ReceiptBatch{ID: seed(), Expires: until.Add(receiptsSlack).Truncate(time.Millisecond), Data: data}
		}
		lostAt := s.lostAt.Load()
		if s.store != nil {
			err = s.store.AddReceipts(ctx, room, b)
		}
		if err == nil {
			err = a.add(b)
			if s.store != nil && s.anonymous() {
				s.repeats.add(room, b)
			}
			if s.lostAt.Load() != lostAt { // the repair may have missed this batch
				s.requestRepair()
			}
			return err
		}
		if errors.Is(err, snapshot.ErrFull) {
			retry.Sleep(ctx, maxRetryDelay) // the caller may retry immediately
			break
		}
	}
	return err
}

// storeLost schedules a repair of all archives.
func (s *receiptArchives) storeLost() {
	s.lostAt.Store(new(time.Now()))
	s.requestRepair()
}

func (s *receiptArchives) requestRepair() {
	select {
	case s.lost <- struct{}{}:
	default:
	}
}

// run repairs, expires and evicts archives until ctx is done.
func (s *receiptArchives) run(ctx context.Context) error {
	sweep := time.NewTicker(archiveSweepInterval)
	defer sweep.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-s.lost:
			s.repair(ctx)
		case <-s.repeats.wake:
			if s.repeats.write(ctx, s.store) != nil {
				s.requestRepair()
			}
		case <-sweep.C:
			s.sweep()
		}
	}
}

func (s *receiptArchives) list() []*receiptArchive {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Collect(maps.Values(s.all))
}

// repair retries until the store has all archives, or ctx ends.
func (s *receiptArchives) repair(ctx context.Context) {
	if s.store == nil {
		return
	}
	for range storePoll.Attempts(ctx) {
		var eg errgroup.Group
		eg.SetLimit(maxConcurrentRepairs)
		for _, a := range s.list() {
			eg.Go(func() error { return a.repair(ctx, s.store) })
		}
		err := eg.Wait()
		if err == nil {
			return
		}
		s.log.Debug().Err(err).Msg("failed to rewrite idempotency keys; retrying")
	}
}

func (s *receiptArchives) sweep() {
	now := time.Now()
	for _, a := range s.list() {
		a.expire(s.clock.At(now))
		if s.inUse(a.room) {
			s.mu.Lock()
			a.lastUsed = now
			s.mu.Unlock()
			continue
		}
		s.mu.Lock()
		if a.users == 0 && (a.bytes() == 0 || now.Sub(a.lastUsed) >= archiveLinger) {
			delete(s.all, a.room)
			s.bytes.Add(-a.bytes())
		}
		s.mu.Unlock()
	}
}
