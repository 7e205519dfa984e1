package storehealth

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"

	"github.com/limpet-games/limpet/internal/base/cluster/clock"
	"github.com/limpet-games/limpet/internal/base/cluster/history"
	"github.com/limpet-games/limpet/internal/base/sys/fault"
	"github.com/limpet-games/limpet/internal/base/sys/metric"
	"github.com/limpet-games/limpet/internal/base/sys/timer"
	"github.com/limpet-games/limpet/rooms/internal/engine/lossguard"
	"github.com/limpet-games/limpet/rooms/internal/save/recentwrites"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/snapshot/shard"
	"github.com/limpet-games/limpet/snapshot/storeloss"
)

const (
	beatTimeout  = 250 * time.Millisecond // per call
	beatRetry    = 100 * time.Millisecond // after a failure
	beatFailures = 2                      // consecutive failures until durable acks pause
)

// heartbeat detects a store that has lost this host's writes. The host writes an increasing number. The store
// responds with the last number that it has, and with its mark (the store ID). A flushed or replaced store has a
// different mark. After a restart or Redis failover that lost writes, it has an older number or a different server. In
// each case package recentwrites repeats the writes, and new claims wait for a while.
type heartbeat struct {
	health     *Monitor
	cfg        *Config
	losses     *prometheus.CounterVec
	recoveries prometheus.Counter

	n, acked uint64
	ackedAt  time.Time // by the store's clock
	repeated repeatedBeats
	mark     string
	server   string
	sum      atomic.Uint32 // hash of mark; 0 until known
	failures int
	failedAt time.Time
	trips    roundTrips
	slept    atomic.Int64 // total machine suspend time at the last check
}

// BeatInterval returns the time between the heartbeats of a host with the given lease.
func BeatInterval(leaseTTL time.Duration) time.Duration { return leaseTTL / 4 }

func (b *heartbeat) init(s *Monitor) {
	reg := s.cfg.Lease.Metrics
	b.health, b.cfg, b.trips = s, &s.cfg, newRoundTrips(reg)
	b.recoveries = promauto.With(reg).NewCounter(prometheus.CounterOpts{Name: "limpet_host_store_recoveries_total",
		Help: "Store data losses recent enough for this host to repeat all its writes."})
	b.losses = metric.Counters(prometheus.CounterOpts{Name: "limpet_host_store_losses_total", Help: "Data losses detected in the store, by extent."},
		metric.By("lost", "everything", "old_writes", "last_writes"))
	if reg != nil {
		reg.MustRegister(b.losses)
	}
}

// StoreID returns the ID of the host's store, or 0 before the first heartbeat.
func (s *Monitor) StoreID() uint32 { return s.heartbeat.sum.Load() }

func (b *heartbeat) run(ctx context.Context) error {
	b.slept.Store(int64(clock.Asleep()))
	rest := time.NewTimer(0)
	defer rest.Stop()
	for ctx.Err() == nil {
		err := b.beat(ctx)
		wait := timer.Aligned(time.Now(), BeatInterval(b.cfg.Lease.TTL))
		if err == nil {
			b.failures = 0
			b.health.setDown(&b.health.beatDown, false)
			b.endShardOutage()
		} else if ctx.Err() == nil {
			outage, partial := errors.AsType[*shard.Outage](err)
			b.health.setShardOutage(outage)
			b.failedAt = time.Now()
			if !partial || b.failures < beatFailures { // the other shards get no extra load
				wait = beatRetry
			}
			b.health.Gate.beatFailed()
			b.health.recordError(err)
			if b.failures++; b.failures == beatFailures {
				b.health.log.Warn().Err(err).Msg("store writes are failing")
				b.health.setDown(&b.health.beatDown, true)
			}
		}
		rest.Reset(wait)
		select {
		case <-rest.C:
		case <-ctx.Done():
		}
	}
	return nil
}

// saveRetryTime is how long a save that has kept failing may wait for its next attempt.
const saveRetryTime = 2 * time.Second

// endShardOutage ends the outage of some shards once their saves have been retried. Until then, those would look like
// an outage of the whole store.
func (b *heartbeat) endShardOutage() {
	if !b.health.down.Load() || time.Since(b.failedAt) > saveRetryTime {
		b.health.setShardOutage(nil)
	}
}

// beat sends a heartbeat and acts on its result. While some shards are down, it does so for the others, and returns a
// *shard.Outage.
func (b *heartbeat) beat(ctx context.Context) error {
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	b.n++
	short, cancel := context.WithTimeout(context.Background(), beatTimeout)
	defer cancel()
	fault.Point("beat.before")
	sent := time.Now()
	got, err := b.send(short, b.n)
	b.cfg.RoundTrip(b.trips.add(time.Since(sent)))
	outage, partial := errors.AsType[*shard.Outage](err)
	switch {
	case err == nil:
		b.health.NoteSuspended(clock.Asleep())
	case partial:
		got = outage.Beat
		b.health.Gate.beatFailed() // so that this heartbeat does not open it
	default:
		return err
	}
	fault.Point("beat.counted")
	lost := ""
	switch {
	case b.mark == "":
	case got.Mark != b.mark:
		lost = "everything"
	case got.Last < b.acked:
		lost = "last_writes"
	case got.Server != b.server:
		lost = lostUnknown
	}
	isDeep := b.repeated.isBeyond(got.Last) && got.Time.Sub(b.ackedAt) < beatsKept
	if isDeep && lost == "last_writes" {
		lost = "old_writes"
	}
	if got.Mark != b.mark || lost != "" {
		b.cfg.Loss.Observe(lossguard.Heartbeat{Store: storeloss.ID(got.Mark), Now: got.Time, Lacks: b.ackedAt, IsDeep: isDeep, KnowsHost: got.Last > 0})
		b.sum.Store(storeloss.ID(got.Mark))
	}
	if lost == "last_writes" && got.Last > 0 && b.cfg.Rewrites.Covers(b.acked-got.Last) {
		b.recoveries.Inc()
	}
	b.n = max(b.n, got.Last) // after a handover, the store has the previous program's count
	b.mark, b.server, b.acked = got.Mark, got.Server, b.n
	// If the earlier store comes back, it lacks all that was written meanwhile. So that time does not count, like an outage.
	isInterim := b.cfg.Loss.MayComeBack(got.Time)
	b.ackedAt = got.Time
	if !isInterim {
		b.repeated.add(b.n, b.cfg.Rewrites.Uptime())
	}
	b.health.Gate.beat(snapshot.Guard{Process: string(b.cfg.Lease.Node), Beat: b.n, Server: b.server}, lost != "")
	if lost != "" {
		b.health.storeLost(lost)
	}
	b.cfg.Rewrites.Beat(recentwrites.Heartbeat{Sent: sent, Anonymous: got.Server == "", Rollback: lost != "", Partial: partial || isInterim})
	return err
}

// beatsKept is less than the time for which a store keeps the heartbeat of a host that it does not hear from.
const beatsKept = 20 * time.Hour

// repeatedBeats has the heartbeats of the time whose writes a host repeats after a rollback. Failed ones skip numbers.
type repeatedBeats struct {
	recent []ackedBeat
	before uint64 // the last heartbeat before those, or 0
}

type ackedBeat struct {
	n  uint64
	at time.Duration // see [recentwrites.Scheduler.Uptime]
}

func (r *repeatedBeats) add(n uint64, uptime time.Duration) {
	for len(r.recent) > 0 && uptime-r.recent[0].at > recentwrites.Window {
		r.before, r.recent = r.recent[0].n, r.recent[1:]
	}
	if last := len(r.recent) - 1; last < 0 || r.recent[last].at != uptime { // it stands still while a shard is down
		r.recent = append(r.recent, ackedBeat{n, uptime})
	}
}

// isBeyond reports whether a store whose last heartbeat is n lacks writes that the host no longer has.
func (r *repeatedBeats) isBeyond(n uint64) bool { return n < r.before }

// sleptFrom is the shortest machine suspend that rooms are notified of.
const sleptFrom = time.Second

// Suspended returns for how long the machine has been suspended since it has started, as of the last heartbeat.
func (s *Monitor) Suspended() time.Duration { return time.Duration(s.heartbeat.slept.Load()) }

// NoteSuspended updates that. Call it just after the clock has been set from the store.
func (s *Monitor) NoteSuspended(total time.Duration) {
	if total-s.Suspended() < sleptFrom {
		return
	}
	s.heartbeat.slept.Store(int64(total))
	s.cfg.Changed()
}

// send sends a heartbeat, and sets the clock from the response.
func (b *heartbeat) send(ctx context.Context, n uint64) (snapshot.Beat, error) {
	sent := time.Now()
	got, err := b.cfg.Store.Beat(ctx, string(b.cfg.Lease.Node), n)
	if err == nil {
		b.cfg.Clock.Asked(sent, time.Now(), got.Time)
	}
	return got, err
}

// lostUnknown stands for a store restart or Redis failover that lost no heartbeat, but may have lost later writes.
const lostUnknown = "unknown"

// storeLost reports a data loss.
func (s *Monitor) storeLost(what string) {
	s.shaken.Store(new(time.Now()))
	if what == lostUnknown {
		s.log.Warn().Int("rooms", s.cfg.Rooms()).Msg("store restarted or failed over: saving all rooms again")
		s.recordEvent(history.StoreChanged, "saves all rooms again: the store has restarted or has a new primary")
	} else {
		s.heartbeat.losses.WithLabelValues(what).Inc()
		s.log.Error().Str("lost", what).Int("rooms", s.cfg.Rooms()).Msg("store lost data: saving all rooms again")
		text := "the store has lost its latest writes, after a restart, a restore or a change of primary"
		switch what {
		case "everything":
			text = "the store has lost all its data"
		case "old_writes":
			text = "the store has gone back in time"
		}
		s.recordEvent(history.StoreLost, "saves all rooms again: "+text)
	}
}
