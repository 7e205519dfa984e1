package save

import (
	"cmp"
	"context"
	"hash/maphash"
	"math"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/rs/zerolog"
	"golang.org/x/sync/errgroup"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/save/batch"
	"github.com/limpet-games/limpet/rooms/internal/save/recentwrites"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

// Config configures a [Service]. Its functions may be called on any goroutine, and must not block.
type Config struct {
	Store snapshot.Store
	Kinds map[string]*rooms.Kind

	// Writer limits the queue of checkpoints. New overrides its Store, Gather, Log and Metrics.
	Writer snapshot.WriterConfig
	// CheckpointBytes is the store's limit on the size of a checkpoint; default snapshot.DefaultMaxBytes.
	CheckpointBytes int

	// Rewrites decides when a checkpoint is repeated, because a rollback of the store may have lost it. A live room
	// repeats it from memory, after RepeatDelay.
	Rewrites    *recentwrites.Scheduler
	RepeatDelay time.Duration
	// Repeat must call [Saver.RequestRepeat] for a room and wake it, if it is live.
	Repeat func(wire.RoomID)
	// RepeatAll must make each live room call [Saver.SaveAgain].
	RepeatAll func()

	// Clock converts a time to the cluster's clock.
	Clock func(time.Time) time.Time
	// StateVersion returns the version in which a kind is saved now.
	StateVersion func(*rooms.Kind) uint32
	// Rejected is called when a room begins to have checkpoints that cannot be stored.
	Rejected func(wire.RoomID, error)
	// Go runs a function in a goroutine, for which the host waits when it stops.
	Go func(func())

	Log     zerolog.Logger
	Metrics prometheus.Registerer // nil registers no metrics
}

// Service is what the Savers of a host share. It combines their writes into few calls of the store. Its methods are safe
// for concurrent use.
type Service struct {
	cfg    Config
	kinds  map[string]*kind
	origin time.Time    // of the times that are kept as durations
	seed   maphash.Seed // for Spread

	writer      *snapshot.Writer // of checkpoints and deltas
	appender    *batch.Appender  // of journals
	checkpoints *recentwrites.Log[wire.RoomID, wire.RoomID]
	budget      atomic.Uint64 // the bits of a Budget
}

// kind is what the Savers of one kind share.
type kind struct {
	*Service
	rooms   *rooms.Kind
	metrics kindMetrics
}

// New returns a service, which writes nothing before Run is called.
func New(cfg Config) *Service {
	cfg.CheckpointBytes = cmp.Or(cfg.CheckpointBytes, snapshot.DefaultMaxBytes)
	v := &Service{cfg: cfg, kinds: map[string]*kind{}, origin: time.Now(), seed: maphash.MakeSeed()}
	v.setBudget(Full)
	m := newMetrics(cfg.Metrics, v.Budget)
	for name, k := range cfg.Kinds {
		v.kinds[name] = &kind{Service: v, rooms: k, metrics: m.of(name)}
	}

	w := cfg.Writer
	w.Store, w.Gather, w.Log, w.Metrics = batch.DeltaStore{Store: cfg.Store}, Gather, cfg.Log, cfg.Metrics
	v.writer = snapshot.NewWriter(w)
	v.appender = batch.NewAppender(cfg.Store, m.appended)
	v.checkpoints = recentwrites.Register[wire.RoomID](cfg.Rewrites, recentwrites.Kind[wire.RoomID]{
		Name: "checkpoints", Delay: cfg.RepeatDelay,
		Repeat: func(_ context.Context, ids []wire.RoomID) error {
			for _, id := range ids {
				cfg.Repeat(id)
			}
			return nil
		},
		RepeatAll: func(context.Context) error {
			cfg.RepeatAll()
			return nil
		},
	})
	return v
}

// Run writes to the store until ctx is done.
func (v *Service) Run(ctx context.Context) error {
	var eg errgroup.Group
	eg.Go(func() error { return v.writer.Run(ctx) })
	eg.Go(func() error { return v.appender.Run(ctx) })
	return eg.Wait()
}

// Budget returns the share of its optional checkpoints that the host can afford now.
func (v *Service) Budget() Budget { return Budget(math.Float64frombits(v.budget.Load())) }

// FollowLoad adjusts the budget to a sample of the host's load, which is 1 at its limit. Only one goroutine may call it.
func (v *Service) FollowLoad(load float64) { v.setBudget(v.Budget().Follow(load)) }

func (v *Service) setBudget(b Budget) { v.budget.Store(math.Float64bits(float64(b))) }

// Spread returns a room's offset in an interval, so that rooms that start together do not save together.
func (v *Service) Spread(id wire.RoomID, interval time.Duration) time.Duration {
	if interval <= 0 {
		return 0
	}
	return time.Duration(maphash.String(v.seed, string(id)) % uint64(interval))
}
