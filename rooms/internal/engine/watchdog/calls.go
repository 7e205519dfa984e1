// Package watchdog watches the calls of rooms' code: it times them, counts their results, and finds those that do not return.
//
// A goroutine cannot be killed. So a room whose call is stuck is abandoned: its goroutine is leaked, and the result of the call is
// ignored. The host looks at each room once per [Interval], on one goroutine, which is "the watchdog" below.
//
// # Invariants
//
//  1. One atomic word decides who owns a room whose call is late: the goroutine that returns from it, or the watchdog.
//  2. A call is blamed only for the time in which its process could run (cpu.go).
//  3. A process abandons a limited number of rooms (stuck.go).
package watchdog

import (
	"sync/atomic"
	"time"

	"github.com/limpet-games/limpet/internal/base/isolate"
	"github.com/limpet-games/limpet/rooms/internal/actor"
	"github.com/limpet-games/limpet/rooms/internal/actor/call"
)

const (
	// Interval is the time between two looks at a room.
	Interval = 250 * time.Millisecond
	// StuckAfter is how long a call may last.
	StuckAfter = time.Second
)

// Calls watches the calls of one instance. Only the goroutine that runs the room may call its methods, unless they say
// otherwise.
type Calls struct {
	count uint64
	call  atomic.Uint64 // 0 between calls; abandoned once the watchdog owns the room

	actor *actor.Room
	slot  *isolate.Slot // set in the process of an isolated kind

	entered  time.Duration // start of the current call, since clockBase
	spent    time.Duration // in calls since the last step ended
	inInputs bool          // consecutive inputs are being timed as one call

	// Owned by the watchdog.
	looks int32 // the further checks that have seen that call
	seen  uint64
	first *CPUReading // of the check that saw it first

	counts handlerCounts
}

const abandoned = 1<<64 - 1

// clockBase makes times small: time.Since reads only the monotonic clock, which costs half as much as time.Now.
var clockBase = time.Now()

var (
	_ call.Watcher  = (*Calls)(nil)
	_ call.Observer = (*Calls)(nil)
)

// CountIn sets the counters of the room's kind. Call it before the first call.
func (c *Calls) CountIn(kind *Handlers) { c.counts.kind = kind }

// Watch sets the room, before its code starts. slot is nil unless its kind is isolated, and then tells the parent process which
// call is running.
func (c *Calls) Watch(a *actor.Room, slot *isolate.Slot) {
	c.actor, c.slot = a, slot
	slot.RunsHere()
}

// Slot returns that slot, or nil.
func (c *Calls) Slot() *isolate.Slot { return c.slot }

// ReleaseSlot frees it.
func (c *Calls) ReleaseSlot() {
	c.slot.Release()
	c.slot = nil
}

// Begin marks the start of a call.
func (c *Calls) Begin() {
	if c.call.Load() == abandoned {
		return
	}
	c.count++
	if c.slot != nil {
		in, blamed := c.actor.Calls().Poisoned()
		c.slot.Begin(c.count, isolate.Input{Member: uint64(in.Member), Instance: in.Instance, N: uint64(in.N)}, blamed)
	}
	c.enterCode()
	c.call.Store(c.count)
}

// End marks the end of a call. It returns false if the watchdog owns the room.
func (c *Calls) End() bool {
	mine := c.call.CompareAndSwap(c.count, 0)
	if mine {
		c.leaveCode()
		c.slot.End()
		if c.counts.samples.Load() > 0 {
			c.counts.ended(c.actor, true)
		}
	}
	return mine
}

func (c *Calls) enterCode() {
	if !c.inInputs {
		c.entered = time.Since(clockBase)
	}
}

func (c *Calls) leaveCode() {
	if !c.inInputs {
		c.spent += time.Since(clockBase) - c.entered
	}
}

// TimeInputs begins or ends a series of inputs. The series counts as one call, because reading the clock twice for each
// input would cost about as much as the room's own work between them.
func (c *Calls) TimeInputs(on bool) {
	switch {
	case on:
		c.enterCode()
		c.inInputs = true
	case c.inInputs:
		c.inInputs = false
		c.leaveCode()
	}
}

// Spent returns the time in calls since the last step has ended.
func (c *Calls) Spent() time.Duration { return c.spent }

// EndStep resets that, and publishes the step's counts.
func (c *Calls) EndStep() {
	c.spent = 0
	c.counts.flush()
}

// Returned counts a handler's result.
func (c *Calls) Returned(h call.Handler, typ string, err error) {
	c.counts.returned(c.actor, h, typ, err)
}

// Serving attributes the step's events to a player.
func (c *Calls) Serving(who call.Player) { c.counts.serving = who }

// Receiving notes the sender of a message.
func (c *Calls) Receiving(from string) { c.counts.sender = from }

// Panicked counts a panic by its handler and its player, so that a rollout can tell a heckler from a bad build.
func (c *Calls) Panicked(h call.Handler, typ, player string) {
	c.counts.kind.counter(h, typ).Panicked(player)
}

// InCall reports whether a call has begun and not returned. It is safe for concurrent use.
func (c *Calls) InCall() bool { return c.call.Load() != 0 }

// Abandoned reports whether the watchdog owns the room. It is safe for concurrent use.
func (c *Calls) Abandoned() bool { return c.call.Load() == abandoned }

// Sample notes whether the room is in a call. The watchdog calls it.
func (c *Calls) Sample() {
	if call := c.call.Load(); call != 0 && call != abandoned {
		c.counts.samples.Add(1)
	}
}

// HungIn returns the name of the call in which the room was abandoned, and attributes the samples to it. The watchdog calls it.
func (c *Calls) HungIn() string { return c.counts.ended(c.actor, false) }

// abandonIfStuck takes the room from its goroutine if a call has lasted for StuckAfter. The watchdog may then
// read what the goroutine wrote before the call, and write what the call does not touch.
func (c *Calls) abandonIfStuck(readCPU func() *CPUReading) bool {
	call := c.call.Load()
	if call == 0 || call == abandoned {
		return false
	}
	if call != c.seen {
		c.seen, c.looks, c.first = call, 0, readCPU()
		return false
	}
	c.looks++
	watched := time.Duration(c.looks) * Interval // without the time in which the whole process was stopped
	return readCPU().CouldRun(watched, c.first) >= StuckAfter && c.call.CompareAndSwap(call, abandoned)
}
