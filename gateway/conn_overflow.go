package gateway

import "github.com/limpet-games/limpet/wire/peer"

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
func (o *outbox) beginOverflowLocked() {
	if o.overflow == 0 {
		o.overflow = frameOverhead
		o.c.g.conns.overflows.Add(frameOverhead)
	}
}

// overflowForDeltas lifts the limits for the deltas behind a large state. It returns false if half of an overflow limit
// is used: deltas can be dropped, and must leave space for frames that cannot.
func (o *outbox) overflowForDeltas() bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.emptyLocked() {
		return true
	}
	if o.overflow > maxOverflow/2 || o.c.g.conns.overflows.Load() > maxOverflows/2 {
		return false
	}
	o.beginOverflowLocked()
	return true
}

// overflowLocked queues a frame beyond the outbox's limits. It returns false if an overflow limit is reached too.
func (o *outbox) overflowLocked(f *frame) bool {
	cost, all := len(f.b)+frameOverhead, &o.c.g.conns.overflows
	if int(o.overflow)+cost > maxOverflow {
		return false
	}
	if all.Add(int64(cost)) > maxOverflows {
		all.Add(-int64(cost))
		return false
	}
	o.overflow += int32(cost)
	// Copy the frame, because a pooled buffer can be many times larger than its content.
	tight := &frame{class: f.class, common: f.common, id: f.id, b: append(make([]byte, 0, len(f.b)), f.b...)}
	o.pushLocked(tight)
	return true
}

// endOverflowLocked restores the outbox's normal limits.
func (o *outbox) endOverflowLocked() {
	if o.overflow > 0 {
		o.c.g.conns.overflows.Add(-int64(o.overflow))
		o.overflow = 0
	}
}

// onSyncLocked records the session for which the room's next output is a Sync.
func (r *route) onSyncLocked(body []byte) error {
	w, begins, err := peer.DecodeSync(body)
	if r.syncing = nil; err == nil && begins {
		r.syncing = r.sessionOfLocked(w)
	}
	return err
}

// postOutputLocked queues a room's output for a session. It returns false if the outbox is full. mu is held, for reading
// at least.
func (r *route) postOutputLocked(s *session, f *frame) bool {
	if s != r.syncing {
		return r.host.post(s.conn, f)
	}
	first, over := s.conn.out.offerOutput(f, true)
	if first {
		r.host.batch.add(s.conn)
	}
	if over {
		r.g.sampledLog.Warn().Str("room", string(r.room)).Func(s.conn.name).
			Msg("outbox overflow limit reached, for this client or all clients: the room's Sync will be retried")
	}
	return !over
}
