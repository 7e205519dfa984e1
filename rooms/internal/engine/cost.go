package engine

import (
	"time"

	"github.com/limpet-games/limpet/internal/ops/api"
)

// costWindow is the length of a cost bucket. A room's cost is the mean over one to two of them.
const costWindow = 5 * time.Second

// clockBase makes times small: time.Since reads only the monotonic clock, which costs half as much as time.Now.
var clockBase = time.Now()

// roomCost accounts for a room's time and output. Its times are offsets from clockBase.
type roomCost struct {
	// Owned by the goroutine that runs the room.
	entered        time.Duration // start of the current call
	code           time.Duration // spent in calls since the last step ended
	late           time.Duration // of the timer that caused this step
	ticks, skipped uint32        // those of roomStats at the end of the last step, modulo 2^32
	holds          uint32        // Lease.Holds at that time
	blocked        bool          // this step has waited for another host
	inInputs       bool          // consecutive inputs are being timed as one call

	// Written by the loop, guarded by status.mu.
	running  bool
	since    time.Duration // start of the bucket now
	ended    time.Duration // end of the last step
	wasSpan  time.Duration
	now, was costSums
	buffers  int // bytes
}

// costSums are the sums of one bucket. Times are in seconds.
type costSums struct {
	busy, code     float32
	lag, ownLag    float32 // squares of the steps' delays: with and without the wait for a CPU
	sent           float32
	ticks, skipped float32
}

func (s *costSums) add(o *costSums) {
	s.busy += o.busy
	s.code += o.code
	s.lag += o.lag
	s.ownLag += o.ownLag
	s.sent += o.sent
	s.ticks += o.ticks
	s.skipped += o.skipped
}

func (c *roomCost) enterCode() {
	if !c.inInputs {
		c.entered = time.Since(clockBase)
	}
}

func (c *roomCost) leaveCode() {
	if !c.inInputs {
		c.code += time.Since(clockBase) - c.entered
	}
}

// timeInputs begins or ends a series of inputs. The series counts as one call, because reading the clock twice for each
// input would cost about as much as the room's own work between them.
func (c *roomCost) timeInputs(on bool) {
	switch {
	case on:
		c.enterCode()
		c.inInputs = true
	case c.inInputs:
		c.inInputs = false
		c.leaveCode()
	}
}

// account records the cost of the step that began at the given time. Call it after publish.
func (r *room) account(began time.Time) {
	c := &r.calls.cost
	start, end := began.Sub(clockBase), time.Since(clockBase)
	late := c.late
	overtaken := !r.timer.far && !r.timer.due.IsZero() // an event has woken the room before its timer could
	if overtaken {
		late = began.Sub(r.timer.due)
	}
	took, waited := end-start, max(0, min(late, start-c.ended))
	if holds := r.host.lease.Holds(); c.blocked || holds != c.holds { // neither the room nor the machine is at fault
		took, waited, c.holds = min(took, c.code), 0, holds
	} else if overtaken && late > 0 { // the timer of a room that is always behind never gets its turn
		r.recordLateness(began, late)
	}
	code, sent := c.code, r.out.delivered
	busy := max(took, code) // Start runs before the first step
	c.code, c.late, r.out.delivered, c.blocked = 0, 0, 0, false
	r.metrics.cost.add(busy, code, sent)
	r.calls.counts.flush()

	own, delay := inSeconds(took), inSeconds(took+waited)
	step := costSums{
		busy: inSeconds(busy), code: inSeconds(code), lag: delay * delay, ownLag: own * own, sent: float32(sent),
		ticks: float32(uint32(r.stats.ticks) - c.ticks), skipped: float32(uint32(r.stats.skipped) - c.skipped),
	}
	c.ticks, c.skipped = uint32(r.stats.ticks), uint32(r.stats.skipped)
	r.status.mu.Lock()
	if c.add(start, end, &step); c.since == end { // once per bucket, which saves a cache miss
		c.buffers = r.actor.ResumeLogBytes()
	}
	r.status.mu.Unlock()
}

func inSeconds(d time.Duration) float32 { return float32(d) * 1e-9 }

// add adds a step. Buckets end with a step, so a long step never counts against a short span.
func (c *roomCost) add(start, end time.Duration, step *costSums) {
	if !c.running || start-c.ended >= 2*costWindow {
		c.running, c.since, c.wasSpan, c.now, c.was = true, start, 0, costSums{}, costSums{}
	}
	c.ended = end
	c.now.add(step)
	if span := end - c.since; span >= costWindow {
		c.since, c.wasSpan, c.now, c.was = end, span, costSums{}, c.now
	}
}

// recent returns the recent sums, and the seconds that they cover.
func (c *roomCost) recent(now time.Duration, inCall bool) (sums costSums, seconds float64) {
	if !c.running || now-c.ended >= 2*costWindow {
		return costSums{}, 1
	}
	if inCall { // the current step is not in the sums yet
		now = c.ended
	}
	sums, span := c.now, now-c.since
	if span < costWindow {
		sums.add(&c.was)
		span += c.wasSpan
	}
	return sums, max(span, time.Second).Seconds()
}

// costLocked returns the room's recent cost, and the part of its lag that is its own work. The caller holds status.mu.
func (r *room) costLocked(now time.Time) (c api.Cost, ownLagMS float64) {
	s, seconds := r.calls.cost.recent(now.Sub(clockBase), r.calls.call.Load() != 0)
	c = api.Cost{
		CPU: 100 * float64(s.busy) / seconds, Code: 100 * float64(s.code) / seconds, LagMS: 1000 * float64(s.lag) / seconds,
		StateBytes: int64(r.status.bytes), Sent: float64(s.sent) / seconds,
	}
	if s.ticks > 0 {
		c.TickMS, c.Skipped = float64(1000*s.busy/s.ticks), float64(100*s.skipped/(s.ticks+s.skipped))
	}
	return c, 1000 * float64(s.ownLag) / seconds
}

// cost returns the room's recent cost, for display.
func (r *room) cost(now time.Time) api.Cost {
	r.status.mu.Lock()
	defer r.status.mu.Unlock()
	c, _ := r.costLocked(now)
	return c.Rounded()
}
