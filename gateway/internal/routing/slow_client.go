package routing

import "time"

// Backpressure for a slow client has two steps. First, newer frames of class latest replace older ones, and ephemeral
// frames are dropped. If the outbox still fills up, the session is behind: it gets no more output until most of its
// queue is written, and is then reattached, which replaces what it missed with the full state. The connection is closed
// only if it takes no data for Limits.WriteStall, or if the gateway's own frames no longer fit.

// skipOverflowed marks as behind the sessions whose outbox was full for the last output. No later output can reach them
// first, because the caller is the link's reader.
func (h *hostLink) skipOverflowed(r *route) {
	if len(h.overflowed) == 0 {
		return
	}
	now := time.Now()
	r.mu.Lock()
	for i, s := range h.overflowed {
		if r.host == h && s.state == live {
			r.markBehindLocked(s, now)
		}
		h.overflowed[i] = nil
	}
	r.mu.Unlock()
	h.overflowed = h.overflowed[:0]
}

// markBehindLocked stops a room's output to a session.
func (r *route) markBehindLocked(s *session, now time.Time) {
	s.ensureRetryLocked().behindAt = now
	r.setStateLocked(s, behind)
	r.router.metrics.Behind.Inc()
}
