// Package drain migrates all rooms of a host to other hosts, on an operator's command or during a graceful shutdown.
package drain

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/base/cluster/history"
	"github.com/limpet-games/limpet/internal/base/reason"
	"github.com/limpet-games/limpet/rooms/internal/engine/migration"
	"github.com/limpet-games/limpet/wire"
)

// Host is the host to drain.
type Host interface {
	migration.Host
	// Has reports whether a room is live on the host.
	Has(wire.RoomID) bool
	// Clustered reports whether the host has a directory. Place must not be called otherwise.
	Clustered() bool
	// Place picks a host for a room, other than those that skip matches.
	Place(w directory.Want, skip func(directory.NodeID) bool) (*directory.Node, error)
	// FreeSlots asks another host how many more rooms it accepts.
	FreeSlots(context.Context, *directory.Node) (int, error)
}

// Config configures a Drainer.
type Config struct {
	Node directory.NodeID
	Host Host
	// Context returns the context that ends when the host stops, or nil if it has not started.
	Context func() context.Context
	// Go runs a function in a goroutine that the host waits for when it stops.
	Go func(func())

	History *history.Log // may be nil
	Log     zerolog.Logger
}

// Options control one drain. Zero values select the defaults.
type Options struct {
	Deadline time.Duration // after this the drain fails and the remaining rooms stay; default 5 min
	Rate     float64       // maximum rooms per second; default 200
	AtOnce   int           // maximum concurrent migrations; default 8
	Pause    time.Duration // target pause per room; concurrency drops when it is exceeded; default 25 ms
	Patience time.Duration // how long rooms may postpone migration; default half the deadline, at most 30 s
	Lonely   time.Duration // fail if no host accepts a room for this long; 0 waits until the deadline
}

func (o *Options) setDefaults() {
	setDefault(&o.Deadline, 5*time.Minute)
	setDefault(&o.Rate, 200)
	setDefault(&o.AtOnce, 8)
	setDefault(&o.Pause, 25*time.Millisecond)
	setDefault(&o.Patience, min(o.Deadline/2, 30*time.Second))
}

func setDefault[T int | float64 | time.Duration](v *T, to T) {
	if *v <= 0 {
		*v = to
	}
}

// Drainer runs a host's drains, one at a time. Its methods are safe for concurrent use.
type Drainer struct {
	cfg      Config
	draining atomic.Bool
	changed  chan struct{} // capacity 1
	turn     chan struct{} // held while a drain starts or is cancelled; waiting for a mutex would stop virtual time
	last     atomic.Pointer[run]
}

// New returns an idle Drainer.
func New(cfg Config) *Drainer {
	return &Drainer{cfg: cfg, changed: make(chan struct{}, 1), turn: make(chan struct{}, 1)}
}

// Draining reports whether the host must reject new rooms. It stays true after a drain ends, until Cancel.
func (d *Drainer) Draining() bool { return d.draining.Load() }

// Changed returns a channel that signals one receiver when Draining may have changed.
func (d *Drainer) Changed() <-chan struct{} { return d.changed }

func (d *Drainer) setDraining(on bool) {
	d.draining.Store(on)
	select {
	case d.changed <- struct{}{}:
	default:
	}
}

var errAlreadyDraining = wire.Refuse(wire.CodeBusy, "host is already draining")

// Start takes the host out of placement and migrates its rooms in the background. It fails if the plan, which it
// returns, has no target for some room. Status reports the progress.
func (d *Drainer) Start(ctx context.Context, opts Options) (Plan, error) {
	plan, err := d.Plan(ctx)
	if err != nil {
		return plan, err
	}
	if !plan.Fits {
		return plan, wire.Refuse(wire.CodeUnavailable, fmt.Sprintf("%s: no target for %d of %d rooms",
			reason.TextNoPlace, len(plan.Unplaced), plan.Rooms))
	}
	return plan, d.StartUnplanned(opts)
}

// StartUnplanned is like Start, but does not check that the rooms fit on other hosts.
func (d *Drainer) StartUnplanned(opts Options) error {
	opts.setDefaults()
	ctx := d.cfg.Context()
	if ctx == nil {
		return wire.Refuse(wire.CodeUnavailable, "host is not running")
	}
	d.turn <- struct{}{}
	defer func() { <-d.turn }()
	if last := d.last.Load(); last != nil && !last.finished() {
		return errAlreadyDraining
	}
	d.setDraining(true)
	ctx, cancel := context.WithTimeout(ctx, opts.Deadline)
	now, total := time.Now(), d.cfg.roomsLeft()
	r := &run{cfg: &d.cfg, opts: opts, started: now, lastProgress: now, cancel: cancel, done: make(chan struct{}),
		state: Running, total: total, blocked: map[wire.RoomID]*blocker{}}
	d.last.Store(r)
	d.cfg.Log.Info().Int("rooms", total).Dur("deadline", opts.Deadline).Msg("drain started")
	d.cfg.record("started draining: %d rooms to migrate", total)
	d.cfg.Go(func() { r.run(ctx) })
	return nil
}

// Cancel stops the drain and makes the host accept rooms again. Migrations in flight complete, and migrated rooms do
// not return.
func (d *Drainer) Cancel() error {
	r := d.last.Load()
	if r == nil || !d.Draining() {
		return wire.Refuse(wire.CodeBadRequest, "host is not draining")
	}
	r.cancel()
	<-r.done // a migration may wait for the store indefinitely, which must not block a shutdown
	d.turn <- struct{}{}
	defer func() { <-d.turn }()
	if d.last.Load() != r {
		return wire.Refuse(wire.CodeBusy, "another drain has started")
	}
	r.mu.Lock()
	r.state, r.err = Cancelled, nil
	r.mu.Unlock()
	d.setDraining(false)
	d.cfg.Log.Info().Msg("drain cancelled: host accepts rooms again")
	d.cfg.record("accepts rooms again: the drain was cancelled")
	return nil
}

func (c *Config) roomsLeft() int {
	n, _ := c.Host.Load()
	return n
}

// record adds an event to the host's history.
func (c *Config) record(format string, args ...any) {
	c.History.Add(history.Event{What: history.Drain, Text: fmt.Sprintf(format, args...)})
}
