package engine

import (
	"time"

	"github.com/limpet-games/limpet/rooms/internal/engine/cost"
)

// clockBase makes times small: time.Since reads only the monotonic clock, which costs half as much as time.Now.
var clockBase = time.Now()

// roomCost accounts for a room's time and output. Its times are offsets from clockBase.
type roomCost struct {
	// Owned by the goroutine that runs the room.
	late           time.Duration // of the timer that caused this step
	ticks, skipped uint32        // those of the room's meter at the end of the last step, modulo 2^32
	holds          uint32        // Lease.Holds at that time
	blocked        bool          // this step has waited for another host

	// Written by the loop, guarded by status.mu.
	window  cost.Window
	buffers int32 // bytes
}

// account records the cost of the step that began at the given time. Call it after publish.
func (r *room) account(began time.Time) {
	c := &r.calls.cost
	start, end := began.Sub(clockBase), time.Since(clockBase)
	late := c.late
	due, overtaken := r.timer.Due() // an event has woken the room before its timer could
	if overtaken {
		late = began.Sub(due)
	}
	took, waited := end-start, max(0, min(late, start-c.window.Ended()))
	if holds := r.host.lease.Holds(); c.blocked || holds != c.holds { // neither the room nor the machine is at fault
		took, waited, c.holds = min(took, r.calls.Spent()), 0, holds
	} else if overtaken && late > 0 { // the timer of a room that is always behind never gets its turn
		r.stats.Late(&r.metrics.meter, began, late)
	}
	code, sent := r.calls.Spent(), r.out.Delivered
	busy := max(took, code) // Start runs before the first step
	c.late, r.out.Delivered, c.blocked = 0, 0, false
	r.metrics.cost.add(busy, code, sent)
	r.calls.EndStep()

	own, delay := inSeconds(took), inSeconds(took+waited)
	step := cost.Sums{
		Busy: inSeconds(busy), Code: inSeconds(code), Lag: delay * delay, OwnLag: own * own, Sent: float32(sent),
		Ticks: float32(uint32(r.stats.Ticks) - c.ticks), Skipped: float32(uint32(r.stats.Skipped) - c.skipped),
	}
	c.ticks, c.skipped = uint32(r.stats.Ticks), uint32(r.stats.Skipped)
	r.status.mu.Lock()
	if c.window.Add(start, end, &step) { // once per bucket, which saves a cache miss
		c.buffers = int32(r.actor.Roster().Out.LogBytes())
	}
	r.status.mu.Unlock()
}

func inSeconds(d time.Duration) float32 { return float32(d) * 1e-9 }
