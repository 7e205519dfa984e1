package save

import (
	"sync/atomic"
	"time"

	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/internal/base/sys/prefetch"
	"github.com/limpet-games/limpet/internal/base/sys/timer"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor"
	"github.com/limpet-games/limpet/rooms/internal/actor/record"
	"github.com/limpet-games/limpet/snapshot"
)

// Owner is what a [Saver] needs of the instance that runs its room. Only PostSaved is called outside the room's loop.
type Owner interface {
	// HoldsClaim reports whether the claim is valid, and no request that changes it is in flight.
	HoldsClaim() bool
	// Closes reports whether the room's tombstone is on its way. That decides what is durable, whatever a save's result.
	Closes() bool

	// AwaitsReminder reports whether the room has work that must not be stored yet, because its reminder is not.
	AwaitsReminder() bool
	// ReminderAskedAt returns since when the store has owed the room that reminder, or zero.
	ReminderAskedAt() time.Time

	// StoreDown reports whether an outage keeps the room from being saved.
	StoreDown() bool
	// NextSharedTick returns the time of the next tick if the room has just ticked and prefers to save with its ticks, or
	// zero.
	NextSharedTick() time.Time

	// PostSaved must make the room's loop call [Saver.Answered] with err. It must not block.
	PostSaved(err error)
	// AnnounceAcks must tell the members that durable acks have paused or resumed.
	AnnounceAcks(now time.Time, running bool)
}

// Verdict is what a response of the store says about the instance's claim.
type Verdict uint8

// The verdicts.
const (
	Stands Verdict = iota // nothing speaks against the claim
	Fenced                // the store has a newer claim, or a tombstone
	Lost                  // the store has lost the claim
)

// Saver saves one instance of a room. The room's loop owns it, except where a method says otherwise.
type Saver struct {
	// Set by Init.
	kind  *kind
	claim *snapshot.Claim
	owner Owner
	room  *actor.Room

	schedule schedule
	changed  time.Time // time of the oldest unsaved change; zero if there is none

	// The latest save, for which the next result from the writer is.
	seq  uint64
	cut  record.Mark // what it covers
	form form

	afterFailover bool // PostponeFirst has postponed the first save
	acksPaused    bool // the members were told that durable acks pause
	compression   compression

	base    base
	safeAt  time.Duration // the store's uptime from which no rollback loses the last checkpoint that it has accepted
	journal journal

	// Also used by other goroutines.
	stored    atomic.Int32 // bytes of the last checkpoint, which may be sealed outside the loop
	repeatDue atomic.Bool
}

// Instance describes an instance of a room that starts.
type Instance struct {
	Claim *snapshot.Claim // must not change
	Room  *actor.Room
	Owner Owner
	// Wake makes the room take a step, in which it calls [Saver.ReadJournal]. It must not block.
	Wake func()

	// What the room starts from.
	Seq         uint64 // of its last save
	Bytes       int    // of its encoding
	StoredBytes int    // of its checkpoint in the store
	Journal     snapshot.Journal
}

// Init prepares s for an instance of a kind that the service has.
func (s *Saver) Init(v *Service, now time.Time, in Instance) {
	s.kind, s.claim, s.owner, s.room = v.kinds[in.Claim.Room.Kind()], in.Claim, in.Owner, in.Room
	s.schedule = newSchedule(now.Add(s.spread(s.interval())), in.Bytes)
	if s.durable() { // otherwise its next host must not take it for a stored room
		s.seq = in.Seq
	}
	if s.kind.rooms.Durability.Journaled() {
		j := &s.journal
		j.tail = v.appender.NewTail(*s.claim, in.Journal.Last(), in.Wake)
		j.entries, j.size = len(in.Journal.Entries), in.StoredBytes
		for _, e := range in.Journal.Entries {
			j.size += len(e)
		}
	}
}

// Free lets go of the room's memory, once the instance has ended. Only the methods that any goroutine may call work
// afterwards.
func (s *Saver) Free() { s.room = nil }

// Prefetch loads what each step uses into the CPU's cache.
func (s *Saver) Prefetch() { prefetch.Value(s.journal.tail) }

func (s *Saver) durable() bool           { return s.kind.rooms.Durability != rooms.None() }
func (s *Saver) interval() time.Duration { return s.kind.rooms.Durability.Interval() }
func (s *Saver) limit() int              { return s.kind.cfg.CheckpointBytes }

func (s *Saver) spread(interval time.Duration) time.Duration {
	return s.kind.Spread(s.claim.Room, interval)
}

// log returns a logger for this instance. Rooms rarely log, so it is not cached.
func (s *Saver) log() *zerolog.Logger {
	return new(s.kind.cfg.Log.With().Str("room", string(s.claim.Room)).Uint64("epoch", uint64(s.claim.Epoch)).Logger())
}

// Unsaved reports whether the room has changes that are not in the store.
func (s *Saver) Unsaved() bool {
	changed := s.room.Dirty() && !s.asStored() && !s.journalSuffices(time.Now())
	return s.durable() && (changed || !s.schedule.Settled())
}

// UnsavedSince returns the time of the oldest change that the store lacks, or zero if there is none.
func (s *Saver) UnsavedSince() time.Time { return s.changed }

// InFlight reports whether a scheduled save awaits its result.
func (s *Saver) InFlight() bool { return s.schedule.InFlight() != noReason }

// IsRejected reports whether a checkpoint was rejected, and none has been stored since.
func (s *Saver) IsRejected() bool { return s.schedule.IsRejected() }

// Seq returns the number of the latest save.
func (s *Saver) Seq() uint64 { return s.seq }

// Bytes returns the size of the room in the latest save, before compression.
func (s *Saver) Bytes() int { return s.schedule.Bytes() }

// StoredBytes returns about the size that a checkpoint of the room has in the store. Any goroutine may call it.
func (s *Saver) StoredBytes() int { return int(s.stored.Load()) }

// Next returns when the room must take a step for its saves, or zero. blocked means that a checkpoint is wanted, but that
// something must precede it. Whatever that is wakes the room when it is done.
func (s *Saver) Next(now time.Time) (at time.Time, blocked bool) {
	f, wanted := s.facts(s.journalSuffices(now))
	if wanted {
		at, _ = s.schedule.Next(now, f, s.kind.Budget())
	} else {
		at = s.baseExpires()
	}
	return timer.Earliest(at, s.journal.wakeAt), f.Blocked
}

// AcksPaused reports whether the room cannot be saved now, as the members have been told.
func (s *Saver) AcksPaused() bool { return s.acksPaused }

// UpdateAcks pauses or resumes durable acks, if the store or the room's checkpoints have begun or ceased to fail. Kinds
// without durability have none.
func (s *Saver) UpdateAcks(now time.Time) {
	paused := s.owner.StoreDown() || s.schedule.IsRejected()
	if paused != s.acksPaused && s.durable() {
		s.acksPaused = paused
		s.owner.AnnounceAcks(now, !paused)
	}
}
