package socket

// A room's Sync can be far larger than an outbox. Treating the client as slow would trigger another Sync, endlessly. So
// a Sync, and everything queued behind it, may exceed the outbox's limits until the queue is empty. So may the deltas
// that pile up behind a large state.

const (
	// maxOverflow limits the extra memory of one outbox until it is empty again. It covers a Sync of peer.MaxSync and
	// the room's output while the client reads it.
	maxOverflow = 24 << 20
	// maxOverflows limits the extra memory of all outboxes together.
	maxOverflows = 256 << 20
	// frameOverhead is the memory that a queued frame uses in addition to its bytes.
	frameOverhead = 96
	// overflowScan is how many of an overflowing outbox's newest frames are searched for one to replace.
	overflowScan = 2048
)

// beginOverflowLocked lifts the limits before the Sync itself exceeds them. A Sync that only just fits would leave no
// space for the frames that follow.
func (o *Outbox) beginOverflowLocked() {
	if o.overflow == 0 {
		o.overflow = frameOverhead
		o.c.srv.overflows.Add(frameOverhead)
	}
}

// OverflowForDeltas lifts the limits for the deltas behind a large state. It returns false if half of an overflow limit
// is used: deltas can be dropped, and must leave space for frames that cannot.
func (o *Outbox) OverflowForDeltas() bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.emptyLocked() {
		return true
	}
	if o.overflow > maxOverflow/2 || o.c.srv.overflows.Load() > maxOverflows/2 {
		return false
	}
	o.beginOverflowLocked()
	return true
}

// overflowLocked queues a frame beyond the outbox's limits. It returns false if an overflow limit is reached too.
func (o *Outbox) overflowLocked(f *Frame) bool {
	cost, all := len(f.b)+frameOverhead, &o.c.srv.overflows
	if int(o.overflow)+cost > maxOverflow {
		return false
	}
	if all.Add(int64(cost)) > maxOverflows {
		all.Add(-int64(cost))
		return false
	}
	o.overflow += int32(cost)
	// Copy the frame, because a pooled buffer can be many times larger than its content.
	tight := &Frame{class: f.class, Common: f.Common, id: f.id, b: append(make([]byte, 0, len(f.b)), f.b...)}
	o.pushLocked(tight)
	return true
}

// endOverflowLocked restores the outbox's normal limits.
func (o *Outbox) endOverflowLocked() {
	if o.overflow > 0 {
		o.c.srv.overflows.Add(-int64(o.overflow))
		o.overflow = 0
	}
}
