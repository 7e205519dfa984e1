package reminder

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/limpet-games/limpet/internal/base/sys/prefetch"
	"github.com/limpet-games/limpet/internal/base/sys/timer"
	"github.com/limpet-games/limpet/rooms/internal/actor"
	"github.com/limpet-games/limpet/snapshot"
)

// Reminders are fenced by versions, not by claims. An instance at epoch e writes version 2e while it runs, and 2e+1
// when it unloads or closes. The host that runs a closed room's tasks adds one. So neither a replaced instance nor a
// delayed write can overwrite a later one. Every successor instance rewrites or deletes the reminder, which discards
// the tasks of a close that did not complete.

// Of returns the reminder of the instance that runs under a claim, without a time.
func Of(c snapshot.Claim) snapshot.Reminder {
	return snapshot.Reminder{Room: c.Room, Incarnation: c.Incarnation, Version: 2 * uint64(c.Epoch)}
}

// Last returns the reminder of an instance that is unloading or closing, without a time.
func Last(c snapshot.Claim) snapshot.Reminder {
	rem := Of(c)
	rem.Version++
	return rem
}

const (
	// LastTimeout is the timeout for a room's last reminder, which precedes its last save.
	LastTimeout = 500 * time.Millisecond
	// AlarmLead is how long before its earliest alarm a reminder starts a room, whose own timer then calls the handler on
	// time. It covers Interval and the start itself.
	AlarmLead = 2 * time.Second
)

// startFor returns when a room must be started for an alarm, or zero if alarm is zero.
func startFor(alarm time.Time) time.Time {
	if alarm.IsZero() {
		return alarm
	}
	return alarm.Add(-AlarmLead)
}

// startAt returns whether a room must be started if its host crashes, and by when. A zero time means immediately.
func startAt(n actor.Needs) (at time.Time, needed bool) {
	if n.Due {
		return time.Time{}, true
	}
	at = startFor(n.StoredAlarm)
	return at, !at.IsZero()
}

// Room is what a [Keeper] reads of its room.
type Room interface {
	Needs() actor.Needs
	Clock(now time.Time) time.Time
	Active() int // the members that are connected, or whose grace periods have to end
}

// Instance is an instance of a durable room. A Keeper does not retain it, so that an idle room stays small.
type Instance struct {
	Writer *Writer
	Claim  *snapshot.Claim
	Room   Room
}

// Keeper keeps the reminder of one instance in step with the room's work and alarms. The zero value is that of a new
// instance. The room's loop owns it. Its methods take the time at which the instance began.
type Keeper struct {
	state State
	write *Pending    // the last Write
	stale atomic.Bool // see MayBeStale
}

// MayBeStale records that the store may have a reminder from another instance. Any goroutine may call it.
func (k *Keeper) MayBeStale() { k.stale.Store(true) }

// Prefetch loads what each step uses into the CPU's cache.
func (k *Keeper) Prefetch() { prefetch.Value(k.write) }

// Update writes, postpones or deletes the reminder. lingers is [Facts.Lingers]. wake is woken when a write is done that
// the room waits for.
func (k *Keeper) Update(in Instance, began, now time.Time, lingers bool, wake Waker) {
	needs := in.Room.Needs()
	f := Facts{Unsettled: needs.Unsettled, Stale: k.stale.Load(), Lingers: lingers}
	f.At, f.Needed = startAt(needs)
	if !f.Needed && !f.Stale && !k.state.Touched() { // most rooms never have a reminder
		return
	}
	f.Clock, f.Written = in.Room.Clock(now), k.write.done()
	switch action, at := k.state.Next(now.Sub(began), f); action {
	case Keep:
	case Write:
		k.write = in.Writer.holdUntil(Of(*in.Claim), at, true, wake)
	case Postpone:
		in.Writer.holdUntil(Of(*in.Claim), at, false, nil)
	case Delete:
		k.stale.Store(false)
		in.Writer.set(Of(*in.Claim), false, false, nil)
	}
}

// Next returns when Update must be called although nothing has happened, or zero.
func (k *Keeper) Next(room Room, began, now time.Time) time.Time {
	if !k.state.Touched() {
		return time.Time{}
	}
	if at, ok := k.state.WakeAt(now.Sub(began), room.Clock(now)); ok {
		return began.Add(at)
	}
	return time.Time{}
}

// Awaited reports whether the room has work or an alarm that must not be stored yet, because its reminder is not.
func (k *Keeper) Awaited(room Room) bool {
	at, needed := startAt(room.Needs())
	return needed && !k.state.Covers(at, k.write.done())
}

// AskedAt returns since when the room has been waiting for a write, or zero.
func (k *Keeper) AskedAt(room Room, began time.Time) time.Time {
	if asked, writing := k.state.WritingSince(); writing && !k.write.done() && k.Awaited(room) {
		return began.Add(asked)
	}
	return time.Time{}
}

// Wait returns when the last write of Update is done, or with the cause of ctx.
func (k *Keeper) Wait(ctx context.Context) error { return k.write.Wait(ctx) }

// Unload schedules the reminder of an unloading room, ahead of its last save. It returns the write for which that must
// wait, or nil.
func (k *Keeper) Unload(in Instance) *Pending {
	needs := in.Room.Needs()
	if _, needed := startAt(needs); !needed && in.Room.Active() == 0 {
		return nil
	}
	write := in.Writer.Put(in.unloaded(needs.StoredAlarm))
	if !k.Awaited(in.Room) {
		return nil
	}
	return write
}

// Unloaded corrects the reminder after the last save, now that the store lacks the alarms that the room has removed.
func (k *Keeper) Unloaded(in Instance) {
	if n := in.Room.Needs(); !n.Alarm.Equal(n.StoredAlarm) {
		in.Writer.Put(in.unloaded(n.Alarm))
	}
}

// unloaded returns the reminder of an unloading room, for its next work or the given alarm, which may be zero. A room with
// active members is expected to start elsewhere before that. If none of them returns, the reminder starts it, so that their
// grace periods end.
func (in Instance) unloaded(alarm time.Time) snapshot.Reminder {
	rem, now := Last(*in.Claim), in.Writer.now()
	if in.Room.Active() > 0 {
		rem.At = now.Add(Ahead)
		return rem
	}
	soonest := now.Add(LastTimeout)
	rem.At = startFor(alarm)
	if n := in.Room.Needs(); n.Due {
		rem.At = timer.Earliest(rem.At, timer.Later(soonest, n.ResumeAt))
	}
	if !rem.At.IsZero() {
		rem.At = timer.Later(rem.At, soonest)
	}
	return rem
}

// Close deletes the reminder of a room that closes without tasks. The tombstone must wait for the result, which may be nil.
func (k *Keeper) Close(in Instance) *Pending {
	rem := Last(*in.Claim)
	if _, needed := startAt(in.Room.Needs()); needed { // the close may fail; otherwise the host that takes it deletes it
		k.state.Touch()
		rem.At = in.Writer.now().Add(Ahead)
	}
	if !k.state.Touched() && !k.stale.Load() {
		return nil
	}
	return in.Writer.Put(rem)
}

// CloseWith is like Close, but stores the room's encoded tasks in the reminder.
func (k *Keeper) CloseWith(in Instance, tasks []byte) *Pending {
	rem := Last(*in.Claim)
	rem.Data = tasks
	k.state.Touch()
	return in.Writer.Hold(rem)
}

// End stops renewing the reminder of an instance that has ended. closed is whether it has tried to close its room.
func (k *Keeper) End(w *Writer, c snapshot.Claim, closed bool) {
	switch {
	case !k.state.Touched():
	case closed: // if the close has failed, its tasks must not be written later
		w.drop(Last(c))
	default:
		w.Release(Of(c))
	}
}
