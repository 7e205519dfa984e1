package drain

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/base/sys/retry"
	"github.com/limpet-games/limpet/rooms/internal/engine/migration"
	"github.com/limpet-games/limpet/wire"
)

const (
	pollInterval  = 50 * time.Millisecond
	retryInterval = 250 * time.Millisecond // between attempts to migrate one room
	maxTargets    = 3                      // hosts tried per attempt
)

var (
	errDeadline    = errors.New("deadline exceeded")
	errStoreOutage = errors.New("deadline exceeded during a store outage")
	errNoTarget    = errors.New("no other host accepts rooms")
	errNoCluster   = errors.New("host is not part of a cluster")
)

// run is one drain.
type run struct {
	cfg     *Config
	opts    Options
	started time.Time
	cancel  context.CancelFunc
	done    chan struct{}
	waiting atomic.Bool // for the store

	mu           sync.Mutex
	state        State // guarded by mu, like all fields below
	err          error
	ended        time.Time
	total        int
	moved        int // including rooms that ended in the meantime
	failures     int
	lastProgress time.Time
	pauses       migration.Pauses
	blocked      map[wire.RoomID]*blocker
}

// blocker tracks the attempts to migrate one room.
type blocker struct {
	Blocker
	retryAt  time.Time
	inFlight bool
}

func (r *run) finished() bool {
	select {
	case <-r.done:
		return true
	default:
		return false
	}
}

// run migrates rooms until none is left or ctx is done.
func (r *run) run(ctx context.Context) {
	defer close(r.done)
	defer r.cancel()
	var inFlight sync.WaitGroup
	err := r.migrateAll(ctx, &inFlight)
	inFlight.Wait()
	if r.cfg.roomsLeft() == 0 {
		err = nil
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.ended = time.Now()
	if r.state, r.err = Done, err; err != nil {
		r.state = Failed
	}
	r.cfg.Log.Info().AnErr("cause", err).Str("state", string(r.state)).Int("moved", r.moved).Dur("took", r.ended.Sub(r.started)).
		Msg("drain finished")
	switch {
	case err == nil:
		r.cfg.record("has drained: %d rooms migrated", r.moved)
	case ctx.Err() != context.Canceled: // Cancel records its own event
		r.cfg.record("failed to drain: %d rooms migrated, %d left: %v", r.moved, r.cfg.roomsLeft(), err)
	}
}

func (r *run) migrateAll(ctx context.Context, inFlight *sync.WaitGroup) error {
	pace := newPacer(r.opts, time.Now())
	for {
		if r.awaitStore(ctx); ctx.Err() != nil && r.cfg.Host.StoreDown() {
			return errStoreOutage
		}
		due := r.due(time.Now())
		for _, room := range due {
			if !pace.start(ctx, r.cfg.roomsLeft()) {
				return errDeadline
			}
			inFlight.Go(func() {
				start := time.Now()
				pause := r.migrate(ctx, room)
				pace.finish(start, pause, r.cfg.roomsLeft())
			})
		}
		switch {
		case ctx.Err() != nil:
			return errDeadline
		case r.cfg.roomsLeft() == 0:
			return nil
		case r.stalled():
			return errNoTarget
		case len(due) == 0:
			retry.Sleep(ctx, pollInterval)
		}
	}
}

// awaitStore blocks during a store outage, when no claim can be transferred.
func (r *run) awaitStore(ctx context.Context) {
	if !r.cfg.Host.StoreDown() {
		return
	}
	r.cfg.Log.Warn().Msg("drain paused: store unreachable")
	r.waiting.Store(true)
	defer r.waiting.Store(false)
	for r.cfg.stranded() && ctx.Err() == nil {
		retry.Sleep(ctx, pollInterval)
	}
	r.mu.Lock()
	r.lastProgress = time.Now()
	r.mu.Unlock()
}

// stalled reports whether no host has accepted a room for longer than Options.Lonely.
func (r *run) stalled() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.opts.Lonely > 0 && time.Since(r.lastProgress) > r.opts.Lonely
}

// due returns the rooms to try now, and marks them as in flight until migrate returns.
func (r *run) due(now time.Time) (due []migration.Room) {
	all := r.cfg.Host.Rooms()
	r.mu.Lock()
	defer r.mu.Unlock()
	r.total = max(r.total, r.moved+len(all))
	for _, room := range all {
		b := r.blocked[room.ID()]
		if room.HasEnded() || b != nil && (b.inFlight || now.Before(b.retryAt)) {
			continue
		}
		if b == nil {
			b = &blocker{Blocker: Blocker{Room: room.ID()}}
			r.blocked[room.ID()] = b
		}
		b.inFlight = true
		due = append(due, room)
	}
	return due
}

// migrate makes one attempt. It returns how long the room was paused, or 0 if it did not migrate.
func (r *run) migrate(ctx context.Context, room migration.Room) time.Duration {
	if ctx.Err() != nil {
		return 0
	}
	pause, err := r.migrateToAny(ctx, room, max(0, r.opts.Patience-time.Since(r.started)))
	r.mu.Lock()
	defer r.mu.Unlock()
	if err == nil || room.HasEnded() {
		delete(r.blocked, room.ID())
		r.moved++
		r.lastProgress = time.Now()
		if err == nil {
			r.pauses.Add(pause)
		}
		return pause
	}
	if b := r.blocked[room.ID()]; b != nil {
		b.inFlight, b.Tries, b.Error = false, b.Tries+1, err.Error()
		b.retryAt = time.Now().Add(retryInterval)
	}
	if errors.Is(err, migration.ErrNotReady) {
		r.lastProgress = time.Now() // the room is waiting for its own code, not for a host
	}
	r.failures++
	return 0
}

// migrateToAny migrates a room to the first host that accepts it.
func (r *run) migrateToAny(ctx context.Context, room migration.Room, patience time.Duration) (pause time.Duration, err error) {
	host := r.cfg.Host
	if !host.Clustered() {
		return 0, errNoCluster
	}
	tried := map[directory.NodeID]bool{r.cfg.Node: true}
	for range maxTargets {
		to, placeErr := host.Place(room.Want(), func(id directory.NodeID) bool { return tried[id] })
		if placeErr != nil {
			return pause, errors.Join(err, placeErr)
		}
		tried[to.ID] = true
		pause, err = host.Migrate(ctx, room.ID(), to, patience, migration.Drain)
		if err == nil || errors.Is(err, migration.ErrNotReady) || room.HasEnded() {
			return pause, err
		}
		err = fmt.Errorf("to %s: %w", to.ID.Name(), err)
	}
	return pause, err
}
