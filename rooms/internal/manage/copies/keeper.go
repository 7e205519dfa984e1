// Package copies keeps a way back from deploys and operators' commands.
//
// A change is the record of a deploy or of a command. A copy is the data that a room had before a change touched it.
// Copies are made on write, so their cost follows the rooms in use and not the size of the store:
//
//   - before a room runs under another deploy than the one that ran it last;
//   - before and after it handles messages from the rooms of another deploy;
//   - before an operator replaces its state;
//   - when it ends, unless it was short-lived.
//
// A room's copies therefore divide its past into spans, in each of which one deploy has run it. What a deploy has done
// to the room is the difference between the copies at the ends of its spans.
//
// If a room's copy for a deploy cannot be stored, its start fails. But if the build loses none of its data, the room goes
// on without a copy at the second failure, or at the first after a migration or a handover. Copies are not written again
// after a store rollback.
//
// # Layout in the store
//
//   - Changes are rows of the table "changes".
//   - Copies are expiring values under the room's name; see format.go.
//   - An archive is the room KIND/NAME~aside-N, where N is its incarnation in base 36 (before 0.10.0, its epoch).
//   - The list of a name's archives is kept as receipts under KIND/NAME/archived, for 366 days.
//   - Outcomes of messages for a room that is gone are receipts under KIND/NAME/outcomes.
//   - Deleted users are rows of the tables "deleted-0" to "deleted-f", and of "deletions-to-repeat" after a restore.
package copies

import (
	"context"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/rs/zerolog"
	"golang.org/x/sync/errgroup"

	"github.com/limpet-games/limpet/internal/base/sys/metric"
	"github.com/limpet-games/limpet/internal/base/sys/recent"
	"github.com/limpet-games/limpet/internal/base/sys/retry"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/rooms/internal/save/batch"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

// KeptFor is how long copies are kept. Tombstones last as long, so the store's listing leads to every copy.
const KeptFor = api.CopiesKeptFor

const (
	day            = 24 * time.Hour
	keepTimeout    = 2 * time.Second // for one copy; well within the time that a room has to start
	followInterval = 5 * time.Second // between reads of the changes
	expireInterval = time.Minute
	maxRefused     = 4096 // rooms remembered in Keeper.refused
)

var storeRetry = retry.Backoff{Initial: 20 * time.Millisecond, Max: 200 * time.Millisecond, Jitter: 0.5}

// Host is what a Keeper needs from its room host.
type Host interface {
	// Now returns the cluster's time.
	Now() time.Time
	// OtherBuilds reports whether a host with another build serves one of this host's kinds.
	OtherBuilds() bool
	// StoreFill returns the used share of the store's capacity, or 0 if that is unknown.
	StoreFill() float64
	// Current returns a room as it is after the events that it has begun to handle, if it runs on the host.
	Current(context.Context, wire.RoomID) (_ api.StoredCopy, runs bool)
	// Author returns the number that the messages of the host's build carry.
	Author() uint64
}

// Config configures a Keeper.
type Config struct {
	Host  Host
	Store snapshot.Store

	// These three identify the deploy.
	Build      string
	Executable string                   // see version.Executable
	KeepFor    map[string]time.Duration // the retention of each kind that the program serves; 0 is forever

	Program string // see version.MainPackage

	// Accepted is closed once the host may run its build, and so record its deploy. If it is nil, the host may.
	Accepted <-chan struct{}

	Alone   bool // the host is not part of a cluster
	Log     zerolog.Logger
	Metrics prometheus.Registerer // may be nil
}

// Keeper records changes, and keeps and finds their copies. Its methods are safe for concurrent use.
type Keeper struct {
	cfg     Config
	changes *changeTable
	lists   *batch.Batcher[wire.RoomID, []entry]
	writes  *batch.Batcher[[]snapshot.Copy, struct{}]

	firstMessages, lastMessages *reachQueue

	deploy atomic.Pointer[deploy] // nil until it is recorded
	missed atomic.Bool            // a copy of the deploy was not kept

	kept, skipped, lossy *prometheus.CounterVec

	mu      sync.Mutex
	losses  lossReport                    // guarded by mu
	refused recent.Map[wire.RoomID, bool] // rooms whose last start failed for want of a copy; guarded by mu
}

var _ api.Changes = (*Keeper)(nil)

// New returns a Keeper, which works while Run runs.
func New(cfg Config) *Keeper {
	causes := metric.By("cause", string(api.CauseDeploy), string(api.CauseLoss), string(api.CauseEdit), string(api.CauseEnd),
		string(api.CauseMessage), string(api.CauseMessaged))
	k := &Keeper{
		cfg: cfg, changes: newChangeTable(cfg.Store, cfg.Log), refused: recent.NewMap[wire.RoomID, bool](maxRefused),
		firstMessages: newReachQueue(api.CauseMessage), lastMessages: newReachQueue(api.CauseMessaged),
		kept: metric.Counters(prometheus.CounterOpts{Name: "limpet_room_copies_total",
			Help: "Copies of rooms that this host has kept for repairs, by cause."}, causes),
		skipped: metric.Counters(prometheus.CounterOpts{Name: "limpet_room_copies_skipped_total",
			Help: "Copies that this host has not kept, because the store was nearly full or has failed, by cause."}, causes),
		lossy: metric.Counters(prometheus.CounterOpts{Name: "limpet_room_originals_total",
			Help: "Rooms that have lost data on this host, because the build has no place for a part of it or replayed " +
				"their journal differently. Each has a copy."}, metric.By("kind", slices.Collect(maps.Keys(cfg.KeepFor))...)),
	}
	k.lists = batch.New("list copies", batch.MaxSize, k.entriesOf)
	k.writes = batch.New("keep copies", batch.MaxSize, func(ctx context.Context, all [][]snapshot.Copy) ([]struct{}, error) {
		return make([]struct{}, len(all)), k.cfg.Store.PutCopies(ctx, slices.Concat(all...))
	})
	if cfg.Metrics != nil {
		cfg.Metrics.MustRegister(k.kept, k.skipped, k.lossy)
	}
	return k
}

// Run works until ctx is done.
func (k *Keeper) Run(ctx context.Context) error {
	tasks := []func(context.Context) error{k.lists.Run, k.writes.Run, k.followDeploys, k.freeExpired, k.copyFirstMessages, k.copyLastMessages}
	var all errgroup.Group
	for _, task := range tasks {
		all.Go(func() error { return task(ctx) })
	}
	return all.Wait()
}

// freeExpired lets the store delete expired copies while no new ones are written.
func (k *Keeper) freeExpired(ctx context.Context) error {
	for retry.Sleep(ctx, expireInterval) {
		if err := k.cfg.Store.PutCopies(ctx, nil); err != nil {
			k.cfg.Log.Debug().Err(err).Msg("failed to delete expired copies") // the host reports the store's trouble
		}
	}
	return nil
}

// persist calls f until it succeeds or ctx is done, and returns its last result.
func persist[R any](ctx context.Context, f func() (R, error)) (result R, err error) {
	for range storeRetry.Attempts(ctx) {
		if result, err = f(); err == nil {
			break
		}
	}
	return result, err
}

// createdAt returns when a room's incarnation began.
func createdAt(c snapshot.Claim) time.Time { return time.UnixMilli(int64(c.Incarnation)) }
