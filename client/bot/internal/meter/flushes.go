package meter

import (
	"sync"
	"time"
)

// sameFlush is how far apart the members of a room may receive the acks of one flush. Flushes that are closer than
// this hold nothing back between them.
const sameFlush = ackHold / 4

// flushLog records when a room has last sent acks to any bot. It is safe for concurrent use.
type flushLog struct {
	mu     sync.Mutex
	recent [16]flush // a ring
	next   int
}

type flush struct {
	at   time.Time
	acks int // 0 if the entry is unused
}

// add records an ack, and returns the time of the flush before it, or zero if none is known.
func (l *flushLog) add(at time.Time) (previous time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if f := l.find(at); f != nil {
		f.acks++
	} else {
		l.recent[l.next] = flush{at: at, acks: 1}
		l.next = (l.next + 1) % len(l.recent)
	}
	for _, f := range l.recent {
		if f.acks > 0 && at.Sub(f.at) > sameFlush {
			previous = later(previous, f.at)
		}
	}
	return previous
}

// remove undoes add, for an ack that was not part of a flush.
func (l *flushLog) remove(at time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if f := l.find(at); f != nil {
		f.acks--
	}
}

func (l *flushLog) find(at time.Time) *flush {
	for i := range l.recent {
		if f := &l.recent[i]; f.acks > 0 && at.Sub(f.at).Abs() <= sameStep {
			return f
		}
	}
	return nil
}

func later(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}
