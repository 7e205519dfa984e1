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

	"github.com/limpet-games/limpet/internal/base/cluster/clock"
	"github.com/limpet-games/limpet/internal/base/sys/metric"
	"github.com/limpet-games/limpet/internal/base/sys/retry"
	"github.com/limpet-games/limpet/rooms/internal/actor"
	"github.com/limpet-games/limpet/rooms/internal/save/recentwrites"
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
	maxArchivesBytes = 512 << 20 // of a host; beyond it new keys are refused

	archiveSweepInterval = 10 * time.Second
	// archiveLinger is how much of the store's uptime an unused archive stays in memory, for repairs.
	archiveLinger        = 2 * recentwrites.Window
	maxConcurrentRepairs = 16
)

// receiptArchives holds a host's cached archives. Its methods are safe for concurrent use.
type receiptArchives struct {
	store snapshot.Receipts
	clock *clock.Clock
	log   zerolog.Logger
	live  func(wire.RoomID) bool // reports whether a room runs here

	rewrites *recentwrites.Scheduler
	written  *recentwrites.Log[uint64, writtenBatch] // by ID

	maxRoomBytes, maxHostBytes int64

	bytes     atomic.Int64
	refused   *prometheus.CounterVec
	discarded prometheus.Counter

	mu  sync.Mutex
	all map[wire.RoomID]*receiptArchive
}

// writtenBatch shares its data with the room's archive.
type writtenBatch struct {
	snapshot.ReceiptBatch
	room wire.RoomID
}

func newReceiptArchives(cfg *Config, clock *clock.Clock, rewrites *recentwrites.Scheduler, live func(wire.RoomID) bool) *receiptArchives {
	f := factory{cfg.Metrics}
	s := &receiptArchives{
		store: cfg.Store, clock: clock, log: cfg.Log, live: live, rewrites: rewrites,
		maxRoomBytes: maxArchiveBytes, maxHostBytes: maxArchivesBytes, all: map[wire.RoomID]*receiptArchive{},
		refused: f.counters("limpet_command_keys_refused_total",
			"Commands with a new idempotency key that were rejected, by which limit was reached.",
			metric.By("full", "checkpoint", "room", "host")),
		discarded: f.counter("limpet_command_keys_discarded_total",
			"Idempotency keys of closing rooms that could not be stored."),
	}
	s.written = recentwrites.Register[uint64](rewrites, recentwrites.Kind[writtenBatch]{
		Name: "idempotency keys", Repeat: s.repeat, RepeatAll: s.repair, BatchSize: 1, Concurrency: maxConcurrentRepairs,
	})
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
	a.lastUsed = s.rewrites.Uptime()
}

// load ensures that an archive has everything that was stored at the given time.
func (s *receiptArchives) load(ctx context.Context, a *receiptArchive, since time.Time) error {
	return a.load(ctx, s.store, s.rewrites.ReadAfter(since))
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
		sent := time.Now()
		if err = s.store.AddReceipts(ctx, room, b); err == nil {
			err = a.add(b)
			s.written.Add(sent, b.ID, writtenBatch{b, room})
			return err
		}
		if errors.Is(err, snapshot.ErrFull) {
			retry.Sleep(ctx, maxRetryDelay) // the caller may retry immediately
			break
		}
	}
	return err
}

// run expires and evicts archives until ctx is done.
func (s *receiptArchives) run(ctx context.Context) error {
	sweep := time.NewTicker(archiveSweepInterval)
	defer sweep.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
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

// repeat writes batches again, unless they have expired.
func (s *receiptArchives) repeat(ctx context.Context, batches []writtenBatch) (err error) {
	for _, b := range batches {
		if b.Expires.After(s.clock.At(time.Now())) {
			err = errors.Join(err, s.store.AddReceipts(ctx, b.room, b.ReceiptBatch))
		}
	}
	return err
}

// repair writes all batches that the store lacks.
func (s *receiptArchives) repair(ctx context.Context) error {
	var eg errgroup.Group
	eg.SetLimit(maxConcurrentRepairs)
	for _, a := range s.list() {
		eg.Go(func() error { return a.repair(ctx, s.store) })
	}
	return eg.Wait()
}

func (s *receiptArchives) sweep() {
	now, uptime := s.clock.At(time.Now()), s.rewrites.Uptime()
	for _, a := range s.list() {
		a.expire(now)
		live := s.live(a.room)
		s.mu.Lock()
		if live {
			a.lastUsed = uptime
		} else if a.users == 0 && (a.bytes() == 0 || uptime-a.lastUsed >= archiveLinger) {
			delete(s.all, a.room)
			s.bytes.Add(-a.bytes())
		}
		s.mu.Unlock()
	}
}
