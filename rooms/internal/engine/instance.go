package engine

import (
	"cmp"
	"time"

	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor"
	"github.com/limpet-games/limpet/rooms/internal/actor/call"
	"github.com/limpet-games/limpet/rooms/internal/engine/cost"
	"github.com/limpet-games/limpet/rooms/internal/engine/exchange"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

// Instance is a live instance of a room, as code outside the engine sees it. Its methods are safe for concurrent use, and only
// Do waits for the room's loop. Instances are comparable.
type Instance struct{ r *room }

// Find returns a room's live instance. If there is none, the result's Do fails with wire.CodeNoRoom, and its other methods
// must not be called.
func (h *Host) Find(id wire.RoomID) (_ Instance, found bool) {
	r := h.table.find(id)
	return Instance{r}, r != nil
}

// Instances yields all live instances.
func (h *Host) Instances(yield func(Instance) bool) {
	for _, r := range h.table.all() {
		if !yield(Instance{r}) {
			return
		}
	}
}

// InstancesWith returns those that may have a member with the given user or address hash. It may repeat some.
func (h *Host) InstancesWith(name string) (found []Instance) {
	for _, r := range h.table.names.of(name) {
		found = append(found, Instance{r})
	}
	return found
}

// ID returns the room's ID.
func (i Instance) ID() wire.RoomID { return i.r.id }

// Kind returns the room's kind, with its defaults. The caller must not modify it.
func (i Instance) Kind() *rooms.Kind { return i.r.kind }

// Claim returns the claim under which the instance runs.
func (i Instance) Claim() snapshot.Claim { return i.r.claim }

// Log returns a logger that names the instance.
func (i Instance) Log() *zerolog.Logger { return i.r.log() }

// HasEnded reports whether the instance is ending, or has ended.
func (i Instance) HasEnded() bool { return i.r.hasEnded() }

// Done returns a channel that is closed when the instance has ended, and its host no longer has it.
func (i Instance) Done() <-chan struct{} { return i.r.done }

// MayLeave reports whether the room is about to migrate, or the store is being asked whether another host has it.
func (i Instance) MayLeave() bool { return i.r.checked.Load() || i.r.moving.Load() }

// Queued counts the events in the room's mailbox.
func (i Instance) Queued() int { return i.r.box.Len() }

// Status is what an instance has published after its last step.
type Status struct {
	Listed
	Max        int // members
	Spectators int
	Lasting    bool          // the room runs without members
	Numbers    []call.Number // that the room's code reports
	Tasks      int           // that await a result
	Messages   exchange.Status

	Age                    time.Duration // of the instance
	Inputs, Ticks, Skipped uint64        // since its start
	Lateness               time.Duration // the worst lag of its clock in the last seconds
	Cost                   cost.Recent

	Saves       uint64        // of all instances
	Unsaved     time.Duration // the age of the oldest change that is not durable
	StateBytes  int           // of the last checkpoint, uncompressed
	StoredBytes int           // of the last checkpoint, in the store
	BufferBytes int           // of the resume log
}

// Read copies the instance's status. It reuses to.Numbers.
func (i Instance) Read(now time.Time, to *Status) {
	r, s, c := i.r, &i.r.status, &i.r.calls.cost
	s.mu.Lock()
	defer s.mu.Unlock()
	*to = Status{
		Listed: listedOf(s.listing, int(s.connected)), Max: cmp.Or(s.listing.Max, r.kind.MaxMembers), Spectators: int(s.watching),
		Lasting: s.lasting, Numbers: append(to.Numbers[:0], s.meter.Numbers...), Tasks: int(s.tasks),
		Age: now.Sub(r.began), Inputs: s.meter.Inputs, Ticks: s.meter.Ticks, Skipped: s.meter.Skipped, Lateness: s.meter.Lateness(now),
		Cost:  c.window.Recent(now.Sub(clockBase), r.calls.InCall()),
		Saves: s.saves, StateBytes: int(s.bytes), StoredBytes: r.save.StoredBytes(), BufferBytes: int(c.buffers),
	}
	if s.messages != nil {
		to.Messages = *s.messages
	}
	if !s.changed.IsZero() {
		to.Unsaved = now.Sub(s.changed)
	}
}

// Loop is an instance from within its loop. It is valid only during the call of the Command or hook that gets it.
type Loop struct{ Instance }

// Actor returns the room's state machine.
func (l Loop) Actor() *actor.Room { return l.r.actor }

// Sent returns the bytes that the instance has sent to gateways.
func (l Loop) Sent() uint64 { return l.r.out.Sent }

// SkipEmptyAfter has an empty room unloaded as if its kind's EmptyAfter had passed.
func (l Loop) SkipEmptyAfter(now time.Time) { l.r.idle.Skip(l.r.view(), now) }
