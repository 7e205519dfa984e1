// Package lease maintains a room host's lease in the store, and detects hosts that use different stores.
//
// The lease fences output. As soon as it may have expired by the local clock, rooms wait for the store's response. If
// the store renews the lease, they continue. If the lease has expired, the host takes a new one and revalidates every
// claim first. Rooms continue without a lease only after the store has been unreachable for a second.
package lease

import (
	"context"
	"errors"
	"fmt"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"
	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/base/reason"
	"github.com/limpet-games/limpet/internal/base/sys/fault"
	"github.com/limpet-games/limpet/internal/base/sys/retry"
	"github.com/limpet-games/limpet/internal/base/sys/timer"
	"github.com/limpet-games/limpet/snapshot"
)

const (
	clockMargin   = 200 * time.Millisecond // the lease expires locally this much earlier than in the store
	callTimeout   = 250 * time.Millisecond
	retryInterval = 50 * time.Millisecond // constant: the store's recovery must be noticed quickly
	outageAfter   = time.Second           // of consecutive failures, until rooms continue without a lease
)

var confirmBackoff = retry.Backoff{Initial: 10 * time.Millisecond, Max: 250 * time.Millisecond, Jitter: 0.5}

// Store is the part of a snapshot.Store that holds leases.
type Store interface {
	TakeLease(ctx context.Context, h snapshot.Holder, ttl time.Duration) error
	RenewLease(ctx context.Context, h snapshot.Holder, ttl time.Duration) error
	EndLease(ctx context.Context, h snapshot.Holder) error
	LeaseAlive(ctx context.Context, h snapshot.Holder) (bool, error)
}

// Config configures a Lease. Run calls its functions, all of which are required.
type Config struct {
	Node  directory.NodeID
	Store Store
	TTL   time.Duration // the lease is renewed four times per TTL

	// Inherited is the lease that the process held before a handover, or "". Taken counts its leases until then.
	Inherited snapshot.Holder
	Taken     int

	// SyncClock sets the host's clock from the store's. It must succeed once before a lease is taken.
	SyncClock func(context.Context) error
	// Revalidate moves the claims of all live rooms to a new lease. It must succeed before that lease becomes valid.
	Revalidate func(context.Context, snapshot.Holder) error
	// OnError receives the error of each failed attempt.
	OnError func(error)
	// OnReachable receives false after two consecutive failures, and true after each success.
	OnReachable func(bool)
	// KeepOnExit reports whether Run must leave the lease to the next process instead of ending it.
	KeepOnExit func() bool

	Log     zerolog.Logger
	Metrics prometheus.Registerer // may be nil
}

// Lease is a process's lease in the store. Its methods are safe for concurrent use.
type Lease struct {
	cfg  Config
	base time.Time     // origin of the monotonic times below
	done chan struct{} // closed when Run has returned

	state         prometheus.Gauge
	waits, losses prometheus.Counter

	until  atomic.Int64 // the lease is valid before this monotonic time
	outage atomic.Bool  // rooms continue without a lease
	holds  atomic.Uint32

	mu      sync.Mutex
	holder  snapshot.Holder // the last lease taken; guarded by mu
	changed chan struct{}   // closed and replaced when until changes; guarded by mu
	lapse   lapses          // guarded by mu

	// calls is a lock, held during store calls. Unlike a mutex, a channel lets virtual time advance in tests.
	calls       chan struct{}
	minExpiry   time.Time       // renewals last at least until then; guarded by calls
	confirmed   snapshot.Holder // the last lease that confirm renewed; guarded by calls
	confirmedAt time.Duration   // guarded by calls
	taken       int             // guarded by calls

	retryNow chan struct{} // capacity 1

	// Owned by Run.
	held         bool // holder was taken, and the store has not reported it as expired
	revalidated  bool // all claims were moved to holder
	clockSynced  bool
	failures     int // consecutive
	failingSince time.Duration
	lastAttempt  time.Duration // when it ended
}

// New returns a Lease that is invalid until Run has acquired it.
func New(cfg Config) *Lease {
	f := promauto.With(cfg.Metrics)
	inherited := cfg.Inherited != ""
	return &Lease{
		cfg: cfg, base: time.Now(), done: make(chan struct{}), changed: make(chan struct{}),
		calls: make(chan struct{}, 1), retryNow: make(chan struct{}, 1),
		holder: cfg.Inherited, taken: cfg.Taken, held: inherited, revalidated: inherited,
		state: f.NewGauge(prometheus.GaugeOpts{Name: "limpet_host_lease",
			Help: "Lease state: 1 held, 0 not held, -1 rooms running without a lease during a store outage."}),
		waits: f.NewCounter(prometheus.CounterOpts{Name: "limpet_host_holds_total",
			Help: "Times a room waited for the lease."}),
		losses: f.NewCounter(prometheus.CounterOpts{Name: "limpet_host_leases_lost_total",
			Help: "Leases of this process that expired."}),
	}
}

func (l *Lease) now() time.Duration { return time.Since(l.base) }

// Valid reports whether rooms may send output: the lease is granted, or the store is unreachable.
func (l *Lease) Valid() bool { return int64(l.now()) < l.until.Load() }

// Granted reports whether the lease is certainly alive in the store.
func (l *Lease) Granted() bool { return l.Valid() && !l.outage.Load() }

// Holder returns the lease that new claims must name, or "" before the first is taken.
func (l *Lease) Holder() snapshot.Holder {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.holder
}

// Taken returns the number of leases that this process has requested.
func (l *Lease) Taken() int {
	defer l.lockCalls()()
	return l.taken
}

// Done returns a channel that is closed when Run has returned.
func (l *Lease) Done() <-chan struct{} { return l.done }

// AwaitValid blocks until the lease is valid. If ctx is done it returns the cause, even if the lease is valid, so that
// a stopped room sends nothing more.
func (l *Lease) AwaitValid(ctx context.Context) error {
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	if l.Valid() {
		return nil
	}
	l.waits.Inc()
	l.holds.Add(1)
	return l.await(ctx, l.Valid)
}

// Holds counts the calls of AwaitValid that have blocked.
func (l *Lease) Holds() uint32 { return l.holds.Load() }

// AwaitGranted blocks until the lease is granted, or returns the cause of ctx.
func (l *Lease) AwaitGranted(ctx context.Context) error { return l.await(ctx, l.Granted) }

func (l *Lease) await(ctx context.Context, ok func() bool) error {
	for {
		l.mu.Lock()
		changed := l.changed
		l.mu.Unlock()
		if ok() {
			return nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

// AwaitConfirmed blocks until the store confirms, after this call, that the lease is alive and its claims are
// revalidated, or returns the cause of ctx. Call it before restoring a claim: a store that lost data has lost the lease
// too, and any host can take a claim whose lease does not exist.
func (l *Lease) AwaitConfirmed(ctx context.Context) error {
	start := l.now()
	for range confirmBackoff.Attempts(ctx) {
		holder := l.Holder()
		switch err := l.confirm(ctx, holder, start); {
		case err == nil && holder == l.Holder() && l.Granted():
			return nil
		case errors.Is(err, snapshot.ErrLeaseEnded):
			select {
			case l.retryNow <- struct{}{}:
			default:
			}
		}
	}
	return context.Cause(ctx)
}

// confirm renews a lease, unless another caller has done so after since.
func (l *Lease) confirm(ctx context.Context, holder snapshot.Holder, since time.Duration) error {
	defer l.lockCalls()()
	if l.confirmed == holder && l.confirmedAt > since {
		return nil
	}
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	sent := l.now()
	call, cancel := context.WithTimeout(context.Background(), callTimeout)
	defer cancel()
	err := l.cfg.Store.RenewLease(call, holder, max(l.cfg.TTL, time.Until(l.minExpiry)))
	if err == nil {
		l.confirmed, l.confirmedAt = holder, sent
	}
	return err
}

// ExtendUntil makes the lease last at least until the given time; later renewals do not shorten it. The lease must be
// granted.
func (l *Lease) ExtendUntil(ctx context.Context, until time.Time) error {
	defer l.lockCalls()()
	if err := l.cfg.Store.RenewLease(ctx, l.Holder(), time.Until(until)); err != nil {
		return fmt.Errorf("extend lease: %w", err)
	}
	l.minExpiry = until
	return nil
}

// SetValidFor overrides the local expiry until the next renewal. Tests use it to simulate a paused process.
func (l *Lease) SetValidFor(d time.Duration) { l.setExpiry(l.now() + d) }

func (l *Lease) setExpiry(until time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.lapse.setExpiry(l.now(), until)
	l.until.Store(int64(until))
	close(l.changed)
	l.changed = make(chan struct{})
}

func (l *Lease) lockCalls() (unlock func()) {
	l.calls <- struct{}{}
	return func() { <-l.calls }
}

// Run acquires and renews the lease until ctx is done, and then ends it. Call it once.
func (l *Lease) Run(ctx context.Context) error {
	defer close(l.done)
	defer l.release()
	next := time.NewTimer(0)
	defer next.Stop()
	for ctx.Err() == nil {
		sent := l.now()
		err := l.attempt(ctx)
		wait := timer.Aligned(time.Now(), l.cfg.TTL/4)
		switch {
		case err == nil:
			l.renewed(sent)
		case errors.Is(err, snapshot.ErrLeaseEnded):
			l.lost()
			wait = retryInterval
		case ctx.Err() == nil:
			l.failed(err)
			wait = retryInterval
		}
		l.lastAttempt = l.now()
		next.Reset(wait)
		select {
		case <-next.C:
		case <-l.retryNow:
		case <-ctx.Done():
		}
	}
	return nil
}

// attempt renews the lease, or takes a new one and revalidates the claims.
func (l *Lease) attempt(ctx context.Context) error {
	defer l.lockCalls()()
	call, cancel := context.WithTimeout(context.Background(), callTimeout)
	defer cancel()
	ttl := max(l.cfg.TTL, time.Until(l.minExpiry))
	if !l.clockSynced { // no room may start before this
		if err := l.cfg.SyncClock(call); err != nil {
			return fmt.Errorf("read store clock: %w", err)
		}
		l.clockSynced = true
	}
	if l.held {
		fault.Point("lease.before-renew")
		if err := l.cfg.Store.RenewLease(call, l.holder, ttl); err != nil {
			return fmt.Errorf("renew lease: %w", err)
		}
		fault.Point("lease.renewed")
	} else if err := l.take(call); err != nil {
		return fmt.Errorf("take lease: %w", err)
	}
	if l.revalidated {
		return nil
	}
	if err := l.cfg.Revalidate(ctx, l.holder); err != nil {
		return fmt.Errorf("check claims: %w", err)
	}
	l.revalidated = true
	return nil
}

// take requests a lease under a new name each time, so a lost response to an earlier request does not matter.
func (l *Lease) take(ctx context.Context) error {
	l.taken++
	holder := Name(l.cfg.Node, l.taken)
	if err := l.cfg.Store.TakeLease(ctx, holder, l.cfg.TTL); err != nil {
		return err
	}
	l.mu.Lock()
	l.holder = holder
	l.mu.Unlock()
	l.held, l.revalidated = true, false
	return nil
}

// renewed extends the local expiry. The store's TTL starts no earlier than sent; 1% allows for clock drift.
func (l *Lease) renewed(sent time.Duration) {
	if l.outage.Swap(false) {
		l.cfg.Log.Info().Msg("store reachable again: lease renewed")
	}
	l.failures = 0
	l.state.Set(1)
	l.cfg.OnReachable(true)
	l.setExpiry(sent + l.cfg.TTL - l.cfg.TTL/100 - clockMargin)
}

// lost fences all rooms, because other hosts may have taken them over.
func (l *Lease) lost() {
	l.outage.Store(false)
	l.setExpiry(0)
	l.failures = 0
	l.state.Set(0)
	if l.held {
		l.losses.Inc()
		l.cfg.Log.Warn().Str("lease", string(l.holder)).Msg(reason.LogLeaseExpired)
	}
	l.held, l.revalidated = false, false
}

// failed records that the store did not respond. A gap between attempts means that this process was paused, which is
// no evidence of an outage, so the count restarts.
func (l *Lease) failed(err error) {
	l.cfg.OnError(err)
	now := l.now()
	if now-l.lastAttempt > l.cfg.TTL/4+4*callTimeout {
		l.failures = 0
	}
	if l.failures++; l.failures == 1 {
		l.failingSince = now
	}
	if l.failures == 2 {
		l.cfg.OnReachable(false)
	}
	if l.failures < 3 || now-l.failingSince < outageAfter || l.outage.Load() {
		return
	}
	l.cfg.Log.Error().Err(err).Msg("store unreachable: rooms continue without a lease")
	l.outage.Store(true)
	l.state.Set(-1)
	l.setExpiry(math.MaxInt64)
}

// release ends the lease, so that other hosts can claim the rooms immediately.
func (l *Lease) release() {
	if !l.held || l.cfg.KeepOnExit() {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	if err := l.cfg.Store.EndLease(ctx, l.holder); err != nil {
		l.cfg.Log.Warn().Err(err).Msg("failed to end lease; it will expire")
	}
}
