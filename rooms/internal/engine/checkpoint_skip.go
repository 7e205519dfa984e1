package engine

import (
	"time"

	"github.com/cespare/xxhash/v2"
)

// maxSkipped is how long a room omits checkpoints that repeat the stored one. It limits what that adds to Start.Age.
const maxSkipped = 10 * time.Second

// lastWrite identifies the latest checkpoint of a room whose ticks are deferred.
type lastWrite struct {
	seq, sum uint64
	version  uint32
	encoded  time.Time
}

// repeatsLastWrite reports whether the store already has a checkpoint with this body, which then need not be written. Ticks always
// mark a room as changed, but those of an empty room often change nothing. If it returns false, the body must be saved.
func (r *room) repeatsLastWrite(now time.Time, body []byte, version uint32) bool {
	if r.paceMode() != deferred || !r.host.lease.Granted() {
		return false
	}
	last, next := &r.pacing.written, lastWrite{r.save.seq + 1, xxhash.Sum64(body), version, now}
	if last.seq == r.save.seq && last.sum == next.sum && last.version == version &&
		now.Sub(last.encoded) < maxSkipped && !r.host.rewrites.CanMiss(last.encoded) {
		return true
	}
	*last = next
	return false
}

// forgetLastWrite makes the room write its next checkpoint, whatever that contains.
func (r *room) forgetLastWrite() {
	if r.pacing != nil {
		r.pacing.written = lastWrite{}
	}
}
