package engine

import (
	"context"
	"math"
	"sync"
	"time"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/base/sys/timer"
	"github.com/limpet-games/limpet/rooms/internal/actor"
	"github.com/limpet-games/limpet/rooms/internal/actor/share"
)

// status is what a room's loop publishes for other goroutines.
type status struct {
	mu        sync.Mutex
	members   *memberList // nil until the first member; the loop alone replaces it
	listing   actor.Listing
	durable   *durableListing // nil unless the room is journaled
	reserved  int
	rev       uint64
	connected int32
	watching  int32 // spectators
	saves     uint64
	changed   time.Time // time of the oldest unsaved change
	lasting   bool
	refused   bool           // its checkpoint was rejected
	tasks     int32          // awaiting a result
	bytes     int            // of its last checkpoint, uncompressed
	messages  *MessageStatus // nil unless it uses any

	inputs, ticks, skipped uint64 // of this instance
	late                   windowMax
	numbers                []actor.Number
}

// publish updates what other goroutines see of the room.
func (r *room) publish() {
	if n := r.actor.TicksRun(); n > r.stats.ticks {
		r.metrics.ticks.Add(float64(n - r.stats.ticks))
		r.stats.ticks = n
	}
	if n := r.actor.TicksSkipped(); n > r.stats.skipped {
		r.metrics.ticksSkipped.Add(float64(n - r.stats.skipped))
		r.stats.skipped = n
	}
	r.countShown()
	r.host.cfg.hooks.AfterStep(Loop{Instance{r}})
	r.publishMembers()
	listing, connected := r.actor.Listing(), int32(r.actor.Connected())
	s := &r.status
	s.mu.Lock()
	defer s.mu.Unlock()
	r.host.table.members.Add(int64(listing.Members - s.listing.Members))
	if holds := int(connected) < listing.Members; holds != (int(s.connected) < s.listing.Members) {
		r.host.table.holding.set(r, holds)
	}
	listing = r.withoutUnstoredLocked(listing)
	r.rev++
	s.reserved, s.rev = r.reserved.Taken()+listing.Expected, r.rev
	s.listing, s.connected, s.saves, s.changed = listing, connected, r.save.Seq(), r.save.UnsavedSince()
	s.watching, s.lasting = int32(r.actor.Spectators()), r.actor.Lasting()
	s.refused, s.bytes = r.save.IsRejected(), r.save.Bytes()
	tasks := r.actor.WaitingTasks()
	s.tasks = int32(tasks)
	r.publishMessagesLocked()
	s.inputs, s.ticks, s.skipped, s.late = r.stats.inputs, r.stats.ticks, r.stats.skipped, r.stats.late
	s.numbers = append(s.numbers[:0], r.stats.numbers...)
}

func (r *room) countShown() {
	now, was := r.actor.SyncStats(), r.stats.shown
	if now == was {
		return
	}
	r.stats.shown = now
	r.metrics.states.Add(float64(now.States - was.States))
	r.metrics.stateBytes.Add(float64(now.Bytes - was.Bytes))
	r.metrics.statesLeftOut.Add(float64(now.LeftOut - was.LeftOut))
}

// withoutUnstoredLocked returns a listing without the labels and seats that are not yet durable. The caller holds
// status.mu.
func (r *room) withoutUnstoredLocked(l actor.Listing) actor.Listing {
	if !r.save.HasJournal() {
		return l
	}
	d := r.status.durable
	d.update(listedOf(l, r.actor.Connected()), r.actor.Depends(), r.save.Released())
	l.Labels, l.Open = d.Labels, d.Open && l.Open
	return l
}

// clear subtracts the room's members from the host's count.
func (s *status) clear(t *roomTable) {
	s.mu.Lock()
	defer s.mu.Unlock()
	t.members.Add(-int64(s.listing.Members))
	s.listing = actor.Listing{}
}

// want returns the room's placement requirements.
func (r *room) want() directory.Want {
	r.status.mu.Lock()
	defer r.status.mu.Unlock()
	return directory.Want{Room: r.id, Labels: r.status.listing.Labels}
}

// Rooms counts the live rooms. It implements directory.Host.
func (h *Host) Rooms() int {
	h.table.mu.RLock()
	defer h.table.mu.RUnlock()
	return len(h.table.live)
}

// Load is a host's load, as reported in gossip.
type Load struct{ Rooms, Members int }

// Load counts the rooms, including those that are starting, and their members.
func (h *Host) Load() Load { return h.table.load() }

// clipRooms and clipMembers limit counts to what gossip can carry.
func clipRooms(n int) uint16   { return uint16(min(n, math.MaxUint16)) }
func clipMembers(n int) uint32 { return uint32(min(int64(n), math.MaxUint32)) }

const reportInterval = 2 * time.Second

// ReportLoad calls tell with the host's load every two seconds, and when a drain starts or is cancelled. When ctx is
// done, it reports the host as draining and returns. tell adds the process's CPU and memory use.
func (h *Host) ReportLoad(ctx context.Context, tell func(draining bool, l directory.Load)) error {
	full := fullness{maxRooms: h.cfg.MaxRooms}
	for {
		h.table.takeovers.flush(h.cfg.History)
		h.cfg.History.SettleLag(time.Now())
		l := h.Load()
		load := directory.Load{Rooms: clipRooms(l.Rooms), Members: clipMembers(l.Members), Store: h.Health.SplitReport()}
		load.Full = full.now(l.Rooms, h.pressed()) || h.Health.InMinority()
		opened := h.cfg.gateOpened()
		tell(h.Drainer.Draining() || h.cfg.gateHolds(), load)
		select {
		case <-opened:
		case <-h.Drainer.Changed():
		case <-ctx.Done():
			tell(true, load)
			return nil
		case <-time.After(timer.Aligned(time.Now(), reportInterval)):
		}
	}
}

// fullness decides whether the host is full: at its room limit, or short of memory or file descriptors. A full host
// accepts rooms again only well below the limit, so that its state does not flap.
type fullness struct {
	maxRooms int
	atLimit  bool
}

func (f *fullness) now(rooms int, pressed bool) bool {
	least := f.maxRooms
	if f.atLimit {
		least = f.maxRooms*95/100 + 1
	}
	f.atLimit = rooms >= least
	return f.atLimit || pressed
}

const (
	measureInterval = time.Second     // for a room's custom numbers
	windowFor       = 5 * time.Second // a room's lag is the maximum over one to two such windows
)

// roomStats are a room's statistics for operators. The loop owns them.
type roomStats struct {
	inputs  uint64
	ticks   uint64
	skipped uint64 // ticks
	shown   share.Stats
	late    windowMax
	numbers []actor.Number
	fresh   time.Time // when the numbers were measured
	stale   bool      // the room has run since then
}

// windowMax is the maximum of recent values.
type windowMax struct {
	since    time.Time
	now, was time.Duration
}

func (w *windowMax) add(at time.Time, d time.Duration) {
	w.turn(at)
	w.now = max(w.now, d)
}

func (w *windowMax) turn(at time.Time) {
	switch age := at.Sub(w.since); {
	case age >= 2*windowFor:
		w.since, w.now, w.was = at, 0, 0
	case age >= windowFor:
		w.since, w.now, w.was = at, 0, w.now
	}
}

func (w *windowMax) value() time.Duration { return max(w.now, w.was) }

// observeLateness records the timer's lag.
func (r *room) observeLateness(now time.Time, late time.Duration) {
	r.recordLateness(now, late)
	r.calls.cost.late = late
	r.noteLate(now, late)
}

func (r *room) recordLateness(now time.Time, late time.Duration) {
	r.metrics.lateness.Observe(late.Seconds())
	r.stats.late.add(now, late)
}

// measure collects the room's custom numbers if that is due.
func (r *room) measure(now time.Time) error {
	if !r.measures {
		return nil
	}
	v := &r.stats
	if v.stale = now.Before(v.fresh.Add(measureInterval)); v.stale {
		return nil
	}
	v.fresh = now
	v.numbers = r.actor.Measure(now, v.numbers[:0])
	return r.failed()
}

// measureAt returns when to refresh stale numbers, or zero.
func (r *room) measureAt() time.Time {
	if !r.stats.stale || r.save.AwaitsFailover() { // then with the checkpoint
		return time.Time{}
	}
	return r.stats.fresh.Add(measureInterval)
}
