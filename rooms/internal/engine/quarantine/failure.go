package quarantine

import (
	"slices"
	"time"

	"github.com/limpet-games/limpet/rooms/internal/actor/cooldown"
	"github.com/limpet-games/limpet/rooms/internal/actor/outage"
	"github.com/limpet-games/limpet/rooms/internal/actor/poison"
	"github.com/limpet-games/limpet/wire"
)

// Room is an instance whose code has failed. A *call.Caller implements it.
type Room interface {
	Poisoned() (poison.ID, bool)
	Settles(poison.ID) bool
	InAction() bool
	AddCooldown(to *cooldown.Table, hung bool)
}

// Failure describes how an instance has failed.
type Failure struct {
	Room     Room
	At       time.Time
	Hung     bool // rather than panicked
	Restarts bool // the room is durable, so another instance follows
}

// Fail records a failure, so that the next instance skips its input or call. If that was an action, its sender must wait;
// see package cooldown. Fail returns the room's remaining quarantine, or 0.
func (f *Table) Fail(id wire.RoomID, x Failure) time.Duration {
	p, poisoned := x.Room.Poisoned()
	limited := false
	if x.Restarts && x.Room.InAction() {
		x.Room.AddCooldown(f.ownCooldowns(id), x.Hung)
		limited = !slices.Contains(f.PoisonOf(id), p) // an action costs only its sender, unless skipping it has not helped
	}
	if !poisoned || (!limited && !x.Room.Settles(p)) {
		f.Record(id, x.At, !poisoned && x.Hung)
	}
	if poisoned {
		f.Blame(id, p)
	}
	return f.Remaining(id, x.At)
}

// ownCooldowns returns a room's cooldowns, which it creates if there are none.
func (f *Table) ownCooldowns(id wire.RoomID) *cooldown.Table {
	f.mu.Lock()
	defer f.mu.Unlock()
	r := f.roomLocked(id)
	if r.cooldowns == nil {
		r.cooldowns = cooldown.NewTable()
	}
	return r.cooldowns
}

// ForgetCooldowns ends the cooldowns for a room's next instance.
func (f *Table) ForgetCooldowns(id wire.RoomID) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if r, known := f.rooms.Get(id); known {
		r.cooldowns = nil
	}
}

// CooldownsOf returns a room's cooldowns, or nil.
func (f *Table) CooldownsOf(id wire.RoomID) *cooldown.Table {
	f.mu.Lock()
	defer f.mu.Unlock()
	if r, known := f.rooms.Get(id); known {
		return r.cooldowns
	}
	return nil
}

// KeepRewind keeps a failed instance's rewind for the next one.
func (f *Table) KeepRewind(id wire.RoomID, w outage.Rewind) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.roomLocked(id).rewind = w
}

// RewindOf returns what KeepRewind has kept. A room ignores it unless it fits the checkpoint.
func (f *Table) RewindOf(id wire.RoomID) outage.Rewind {
	f.mu.Lock()
	defer f.mu.Unlock()
	if r, known := f.rooms.Get(id); known {
		return r.rewind
	}
	return outage.Rewind{}
}
