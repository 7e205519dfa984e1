package socket

import (
	"net/netip"
	"slices"
	"time"

	"golang.org/x/sys/unix"
)

// acceptQueue has the connections that have been taken from the kernel, and wait for their turn. It is not safe for
// concurrent use.
//
// In a long queue, the first is always about to give up, so serving in order would begin each handshake and finish none. Once
// the first has waited for crowdAfter, the last one is therefore next. The others get their turn when nobody newer comes.
type acceptQueue struct {
	waiting []accepted
	limit   int // further connections stay in the kernel's queue
	pruned  time.Time
}

type accepted struct {
	fd   uintptr
	from netip.Addr
	at   time.Time
}

// maxAcceptQueue is the limit of an acceptQueue, unless that is more than a quarter of the process's descriptors.
const maxAcceptQueue = 16 << 10

func newAcceptQueue() acceptQueue {
	var files unix.Rlimit
	_ = unix.Getrlimit(unix.RLIMIT_NOFILE, &files) // without it, the kernel has the queue
	return acceptQueue{limit: int(min(max(1, files.Cur/4), maxAcceptQueue))}
}

// hasRoom reports whether another connection fits. Now and then, a full queue closes those that are useless.
func (q *acceptQueue) hasRoom(now time.Time, useless func(fd uintptr) bool) bool {
	if len(q.waiting) >= q.limit && now.Sub(q.pruned) >= crowdAfter {
		q.pruned = now
		q.closeIf(useless)
	}
	return len(q.waiting) < q.limit
}

// closeIf closes and removes the connections for which f is true.
func (q *acceptQueue) closeIf(f func(fd uintptr) bool) {
	q.waiting = slices.DeleteFunc(q.waiting, func(a accepted) bool {
		closes := f(a.fd)
		if closes {
			_ = unix.Close(int(a.fd)) // nothing has been written
		}
		return closes
	})
}

// next removes and returns the connection whose turn it is. The queue must not be empty.
func (q *acceptQueue) next(now time.Time) (a accepted) {
	if last := len(q.waiting) - 1; last == 0 || now.Sub(q.waiting[0].at) >= crowdAfter {
		a, q.waiting = q.waiting[last], q.waiting[:last]
	} else {
		a, q.waiting = q.waiting[0], q.waiting[1:]
	}
	return a
}
