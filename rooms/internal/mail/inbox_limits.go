package mail

import (
	"fmt"
	"time"
)

// An inbox accepts no message beyond these limits, and the senders retry. The first two regulate the flow, so they do not
// count stalled senders, which would hold up the others for as long as they are broken.
const (
	maxSenders      = 4096      // that are not released; as many again may be
	maxOutcomeBytes = 128 << 10 // one sender may use half
	maxInboxBytes   = 4 << 20   // of all outcomes and senders; beyond it senders wait
)

// Upper bounds for the size of a checkpoint's records, apart from their data.
const (
	outcomeOverhead = 24
	messageOverhead = 32
	authorOverhead  = 19
	peerOverhead    = maxRoomID + 48
)

const (
	// stalledAfter is how long a sender may take to confirm its outcomes and release its record.
	stalledAfter = 2 * time.Second
	// turnTime is how long a sender keeps its record while others wait for one. Those that have waited this long may also
	// use twice maxOutcomeBytes, because they retry less often than their competitors.
	turnTime = time.Second
	// maxWaiters limits the senders that keep their place in line. Further ones retry until they get a place.
	maxWaiters = 1 << 16
	// waiterTimeout is how long a sender keeps its place without a retry.
	waiterTimeout = 2 * maxRetry
)

// line holds the senders that a full inbox has rejected. It is not stored.
type line struct {
	waiters map[Address]*waiter
	queue   []*waiter // those without a reservation, oldest first; may include some that have left
	queued  int       // without those
}

type waiter struct {
	since, seen time.Time
	reserved    bool // a record is kept free for it
	left        bool
}

// join records that a sender was rejected.
func (l *line) join(from Address, now time.Time) {
	w := l.waiters[from]
	if w == nil {
		if len(l.waiters) >= maxWaiters || len(l.queue) >= maxWaiters {
			return
		}
		if l.waiters == nil {
			l.waiters = map[Address]*waiter{}
		}
		w = &waiter{since: now}
		l.waiters[from], l.queue = w, append(l.queue, w)
		l.queued++
	}
	w.seen = now
}

func (l *line) leave(from Address) {
	if w := l.waiters[from]; w != nil {
		if w.left = true; !w.reserved {
			l.queued--
		}
		if delete(l.waiters, from); len(l.waiters) == 0 {
			*l = line{} // a map never shrinks
		}
	}
}

// reserve gives free records to the senders that have waited longest, and returns how many remain.
func (l *line) reserve(free int) int {
	free -= len(l.waiters) - l.queued
	for len(l.queue) > 0 && (free > 0 || l.queue[0].left) {
		if w := l.queue[0]; !w.left {
			w.reserved = true
			l.queued--
			free--
		}
		l.queue[0], l.queue = nil, l.queue[1:]
	}
	return free
}

// sweepLine removes the senders that no longer retry.
func (b *Box) sweepLine() {
	for from, w := range b.in.line.waiters {
		if due := w.seen.Add(waiterTimeout); due.After(b.room.Now()) {
			b.wakeAt(due)
		} else {
			b.in.line.leave(from)
		}
	}
}

// admit reports whether the inbox has space for a sender's next message. If not, the sender joins the line.
func (b *Box) admit(from Address) bool {
	in, now := &b.in, b.room.Now()
	free := in.reserve()
	s, w := in.senders[from], in.line.waiters[from]
	active := s != nil && !s.released && !s.stalled
	if s != nil && s.bytes >= maxOutcomeBytes/2 || active && b.turnIsOver(s) { // it must confirm first
		return false
	}
	limit := maxOutcomeBytes
	if w != nil && now.Sub(w.since) >= turnTime {
		limit *= 2
	}
	if (active || free > 0 || w != nil && w.reserved) && in.bytes-in.stalledBytes < limit && in.size() < maxInboxBytes {
		in.line.leave(from)
		return true
	}
	in.line.join(from, now)
	b.after(waiterTimeout)
	return false
}

// turnIsOver reports whether a sender must give up its record for another.
func (b *Box) turnIsOver(s *sender) bool {
	b.in.reserve()
	return b.in.line.queued > 0 && b.room.Now().Sub(s.turn) >= turnTime
}

// reserve gives free records to the senders in line, and returns how many remain.
func (in *inbox) reserve() int {
	return in.line.reserve(maxSenders - (len(in.senders) - in.released - in.stalled))
}

// size returns an upper bound for the size of the inbox in a checkpoint.
func (in *inbox) size() int { return in.bytes + (len(in.senders)-in.released)*peerOverhead }

// Size returns an upper bound for the size of the box's messages, outcomes and peers in a checkpoint.
func (b *Box) Size() int {
	return b.in.size() + b.out.bytes + b.out.count*messageOverhead + len(b.out.lanes)*peerOverhead + b.restored*authorOverhead
}

func (in *inbox) setStalled(s *sender, stalled bool) {
	switch {
	case stalled && !s.stalled:
		in.stalled, in.stalledBytes = in.stalled+1, in.stalledBytes+s.bytes
	case !stalled && s.stalled:
		in.stalled, in.stalledBytes = in.stalled-1, in.stalledBytes-s.bytes
	}
	s.stalled = stalled
}

// blame describes the stalled senders if they have filled the inbox, and otherwise returns "".
func (in *inbox) blame(self Address) string {
	if in.stalled == 0 || in.size() < maxInboxBytes {
		return ""
	}
	return fmt.Sprintf("its inbox is full, because %d rooms do not confirm its replies: see limpet room %s", in.stalled, self.Room)
}
