// Package receipts archives the receipts of commands with an idempotency key in the store, and caches them on a host.
//
// An archive belongs to a room's name, so it outlasts instances and incarnations. It holds only durable commands, so any host may
// add to it without a claim. An [Archiver] moves the receipts of a live room there.
//
// These invariants hold:
//
//  1. A receipt is in the room's checkpoint, in the archive of the room's name, or in both.
//  2. It is archived only once its command is durable, so the archive never records what a crash can undo.
//  3. A closing room archives all receipts before its tombstone is written. If the store cannot take them and the close
//     must not wait, they are discarded, which is logged and counted.
package receipts

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"
	"github.com/rs/zerolog"
	"golang.org/x/sync/errgroup"

	"github.com/limpet-games/limpet/internal/base/cluster/clock"
	"github.com/limpet-games/limpet/internal/base/sys/metric"
	"github.com/limpet-games/limpet/internal/base/sys/retry"
	"github.com/limpet-games/limpet/rooms/internal/actor/checkpoint"
	"github.com/limpet-games/limpet/rooms/internal/actor/command"
	"github.com/limpet-games/limpet/rooms/internal/save/batch"
	"github.com/limpet-games/limpet/rooms/internal/save/envelope"
	"github.com/limpet-games/limpet/rooms/internal/save/recentwrites"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

const (
	// KeptFor is the minimum time for which a receipt is kept. It covers two retries of a task at the maximum
	// backoff, and a recovery.
	KeptFor = 15 * time.Minute
	// receiptsSlack is added to it, so that a retried write can repeat the same batch.
	receiptsSlack = 30 * time.Second

	// At either size, new commands with a key are rejected until receipts expire.
	maxArchiveBytes  = 64 << 20  // of a room
	maxArchivesBytes = 512 << 20 // of a host; beyond it new keys are refused

	archiveSweepInterval = 10 * time.Second
	// Linger is how much of the store's uptime an unused archive stays in memory, for repairs.
	Linger               = 2 * recentwrites.Window
	maxConcurrentRepairs = 16
)

// Archives holds a host's cached archives. Its methods are safe for concurrent use.
type Archives struct {
	store snapshot.Receipts
	clock *clock.Clock
	log   zerolog.Logger
	live  func(wire.RoomID) bool // reports whether a room runs here
	spawn func(func())

	rewrites *recentwrites.Scheduler
	written  *recentwrites.Log[uint64, writtenBatch] // by ID

	maxRoomBytes int64

	bytes     atomic.Int64
	refused   *prometheus.CounterVec
	discarded prometheus.Counter

	mu  sync.Mutex
	all map[wire.RoomID]*Archive
}

// writtenBatch shares its data with the room's archive.
type writtenBatch struct {
	snapshot.ReceiptBatch
	room wire.RoomID
}

// Config configures Archives.
type Config struct {
	Store        snapshot.Receipts
	Clock        *clock.Clock
	Rewrites     *recentwrites.Scheduler
	Live         func(wire.RoomID) bool // reports whether a room runs on the host
	Go           func(func())           // runs a function in a goroutine, for which the host waits when it stops
	MaxRoomBytes int64                  // of one archive; 0 selects the default
	Log          zerolog.Logger
	Metrics      prometheus.Registerer // may be nil
}

// New returns an empty cache, which expires its entries while Run runs.
func New(cfg Config) *Archives {
	f, rewrites := promauto.With(cfg.Metrics), cfg.Rewrites
	s := &Archives{
		store: cfg.Store, clock: cfg.Clock, log: cfg.Log, live: cfg.Live, spawn: cfg.Go, rewrites: rewrites,
		maxRoomBytes: cmp.Or(cfg.MaxRoomBytes, maxArchiveBytes), all: map[wire.RoomID]*Archive{},
		refused: metric.Counters(prometheus.CounterOpts{Name: "limpet_command_keys_refused_total",
			Help: "Commands with a new idempotency key that were rejected, by which limit was reached."}, metric.By("full", "checkpoint", "room", "host")),
		discarded: f.NewCounter(prometheus.CounterOpts{Name: "limpet_command_keys_discarded_total",
			Help: "Idempotency keys of closing rooms that could not be stored."}),
	}
	if cfg.Metrics != nil {
		cfg.Metrics.MustRegister(s.refused)
	}
	s.written = recentwrites.Register[uint64](rewrites, recentwrites.Kind[writtenBatch]{
		Name: "idempotency keys", Repeat: s.repeat, RepeatAll: s.repair, BatchSize: 1, Concurrency: maxConcurrentRepairs,
	})
	f.NewGaugeFunc(prometheus.GaugeOpts{Name: "limpet_command_keys_bytes",
		Help: "Memory used by archived idempotency keys and their responses."}, func() float64 { return float64(s.Bytes()) })
	return s
}

// Acquire returns a room's archive, which stays in memory until Release.
func (s *Archives) Acquire(room wire.RoomID) *Archive {
	s.mu.Lock()
	defer s.mu.Unlock()
	a := s.all[room]
	if a == nil {
		a = &Archive{room: room, total: &s.bytes, loading: make(chan struct{}, 1)}
		s.all[room] = a
	}
	a.users++
	return a
}

// Release ends a use of an archive.
func (s *Archives) Release(a *Archive) {
	s.mu.Lock()
	defer s.mu.Unlock()
	a.users--
	a.lastUsed = s.rewrites.Uptime()
}

// Load ensures that an archive has everything that was stored at the given time.
func (s *Archives) Load(ctx context.Context, a *Archive, since time.Time) error {
	return a.load(ctx, s.store, s.rewrites.ReadAfter(since))
}

// Refusal returns an error if a room has no space for another key. checkpointFull says that it holds as many as it may itself.
func (s *Archives) Refusal(a *Archive, checkpointFull bool) *wire.Error {
	if checkpointFull {
		s.refused.WithLabelValues("checkpoint").Inc()
		return &wire.Error{Code: wire.CodeBusy, RetryMS: 100, Text: "room is archiving its idempotency keys"}
	}
	full := "room"
	switch {
	case a.bytes() >= s.maxRoomBytes:
	case s.bytes.Load() >= maxArchivesBytes:
		full = "host"
	default:
		return nil
	}
	s.refused.WithLabelValues(full).Inc()
	return &wire.Error{Code: wire.CodeUnavailable, RetryMS: uint32(archiveSweepInterval.Milliseconds()),
		Text: "the " + full + " has no space for another Idempotency-Key until older ones expire"}
}

// Write archives receipts of durable commands. It retries until that is done, the store is full, or ctx ends.
func (s *Archives) Write(ctx context.Context, room wire.RoomID, list []checkpoint.Receipt) error {
	data, err := packReceipts(room, list)
	if err != nil {
		return err
	}
	a := s.Acquire(room)
	defer s.Release(a)
	var b snapshot.ReceiptBatch
	for range batch.Backoff.Attempts(ctx) {
		if until := s.clock.At(time.Now()).Add(KeptFor); b.Expires.Before(until) {
			b = snapshot.ReceiptBatch{ID: newBatchID(), Expires: until.Add(receiptsSlack).Truncate(time.Millisecond), Data: data}
		}
		sent := time.Now()
		if err = s.store.AddReceipts(ctx, room, b); err == nil {
			err = a.add(b)
			s.written.Add(sent, b.ID, writtenBatch{b, room})
			return err
		}
		if errors.Is(err, snapshot.ErrFull) {
			retry.Sleep(ctx, batch.MaxRetryDelay) // the caller may retry immediately
			break
		}
	}
	return err
}

// Run expires and evicts archives until ctx is done.
func (s *Archives) Run(ctx context.Context) error {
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

func (s *Archives) list() []*Archive {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Collect(maps.Values(s.all))
}

// repeat writes batches again, unless they have expired.
func (s *Archives) repeat(ctx context.Context, batches []writtenBatch) (err error) {
	for _, b := range batches {
		if b.Expires.After(s.clock.At(time.Now())) {
			err = errors.Join(err, s.store.AddReceipts(ctx, b.room, b.ReceiptBatch))
		}
	}
	return err
}

// repair writes all batches that the store lacks.
func (s *Archives) repair(ctx context.Context) error {
	var eg errgroup.Group
	eg.SetLimit(maxConcurrentRepairs)
	for _, a := range s.list() {
		eg.Go(func() error { return a.repair(ctx, s.store) })
	}
	return eg.Wait()
}

func (s *Archives) sweep() {
	now, uptime := s.clock.At(time.Now()), s.rewrites.Uptime()
	for _, a := range s.list() {
		a.expire(now)
		live := s.live(a.room)
		s.mu.Lock()
		if live {
			a.lastUsed = uptime
		} else if a.users == 0 && (a.bytes() == 0 || uptime-a.lastUsed >= Linger) {
			delete(s.all, a.room)
			s.bytes.Add(-a.bytes())
		}
		s.mu.Unlock()
	}
}

// WriteStored archives the receipts of a room that no host runs, ahead of its tombstone. A room that cannot be read, or
// whose store accepts only closes, is closed without them.
func (s *Archives) WriteStored(ctx context.Context, l snapshot.LoadResult) error {
	list, err := storedReceipts(l)
	if err == nil && len(list) > 0 {
		ctx, cancel := context.WithTimeout(ctx, batch.Timeout)
		defer cancel()
		if err = s.Write(ctx, l.Claim.Room, list); !acceptsOnlyCloses(err) {
			return err
		}
	}
	if err != nil {
		s.discarded.Add(float64(len(list)))
		s.log.Warn().Err(err).Str("room", string(l.Claim.Room)).Msg("idempotency keys of a closing room were discarded")
	}
	return nil
}

func storedReceipts(l snapshot.LoadResult) ([]checkpoint.Receipt, error) {
	if l.Err != nil {
		return nil, l.Err
	}
	c, err := envelope.Open(l.Claim.Room.Kind(), l.Data, l.Journal)
	if err != nil {
		return nil, err
	}
	return command.StoredReceipts(c.Body, c.Journal.Entries)
}

// acceptsOnlyCloses reports whether err comes from a full store in which closing rooms frees space, as in Redis. On a full disk,
// a tombstone needs space like any other write, so discarding receipts would gain nothing.
func acceptsOnlyCloses(err error) bool {
	return errors.Is(err, snapshot.ErrFull) && !errors.Is(err, syscall.ENOSPC)
}

// Bytes returns the memory of all archives.
func (s *Archives) Bytes() int64 { return s.bytes.Load() }

func newBatchID() uint64 {
	var b [8]byte
	_, _ = rand.Read(b[:]) // never fails
	return binary.BigEndian.Uint64(b[:])
}
