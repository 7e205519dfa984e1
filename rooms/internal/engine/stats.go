package engine

import (
	"context"
	"math"
	"sync"
	"time"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/base/sys/timer"
	"github.com/limpet-games/limpet/rooms/internal/actor/seating"
	"github.com/limpet-games/limpet/rooms/internal/engine/exchange"
	"github.com/limpet-games/limpet/rooms/internal/engine/meter"
	"github.com/limpet-games/limpet/rooms/internal/engine/roster"
)

// status is what a room's loop publishes for other goroutines.
type status struct {
	mu        sync.Mutex
	listing   seating.Listing
	durable   *durableListing // nil unless the room is journaled
	rev       uint64
	connected int32
	watching  int32 // spectators
	saves     uint64
	changed   time.Time // time of the oldest unsaved change
	lasting   bool
	refused   bool  // its checkpoint was rejected
	tasks     int32 // awaiting a result
	reserved  int32
	bytes     int32            // of its last checkpoint, uncompressed
	messages  *exchange.Status // nil unless it uses any

	meter meter.Reading
}

// publish updates what other goroutines see of the room.
func (r *room) publish() {
	r.stats.Count(&r.metrics.meter, r.actor.Ticks().Ran(), r.actor.Ticks().Skipped(), r.actor.Sync().Stats())
	r.host.cfg.hooks.AfterStep(Loop{Instance{r}})
	if r.members.IsBehind(r.actor.Roster().Changes()) {
		h := r.host
		r.members.Publish(r.actor, roster.Recorder{History: h.cfg.History, Log: &h.log, Room: r.id, Epoch: r.claim.Epoch, Grace: r.kind.Grace,
			UserSeats: r.kind.UserSeats})
	}
	listing, connected := r.actor.Listing(), int32(r.actor.Roster().Connected())
	s := &r.status
	s.mu.Lock()
	defer s.mu.Unlock()
	r.host.table.members.Add(int64(listing.Members - s.listing.Members))
	if holds := int(connected) < listing.Members; holds != (int(s.connected) < s.listing.Members) {
		r.host.table.holding.set(r, holds)
	}
	listing = s.durable.hide(listing, int(connected), r.actor.Commit().Depends(), r.save.Released())
	r.rev++
	s.reserved, s.rev = int32(r.reserved.Taken()+listing.Expected), r.rev
	s.listing, s.connected, s.saves, s.changed = listing, connected, r.save.Seq(), r.save.UnsavedSince()
	s.watching, s.lasting = int32(r.actor.Roster().Out.Feed.Len()), r.actor.Lifetime().Lasting()
	s.refused, s.bytes = r.save.IsRejected(), int32(r.save.Bytes())
	s.tasks = int32(r.actor.WaitingTasks())
	if r.messages != nil {
		if s.messages == nil {
			s.messages = new(exchange.Status)
		}
		*s.messages = r.messages.Status(r.view(), &r.metrics.messages)
	}
	r.stats.Read(&s.meter)
}

// Players implements lag.Audience.
func (s *status) Players() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.listing.Members + int(s.watching)
}

// usesMessages reports whether the room has exchanged messages with others.
func (s *status) usesMessages() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.messages != nil
}

// clear subtracts the room's members from the host's count.
func (s *status) clear(t *roomTable) {
	s.mu.Lock()
	defer s.mu.Unlock()
	t.members.Add(-int64(s.listing.Members))
	s.listing = seating.Listing{}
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
