package socket

import (
	"slices"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

func TestTheLastOfALongQueueIsNext(t *testing.T) {
	began := time.Now()
	q := acceptQueue{limit: 10}
	for fd := range uintptr(5) {
		q.waiting = append(q.waiting, accepted{fd: fd, at: began})
	}
	late := began.Add(crowdAfter)
	order := []uintptr{q.next(began).fd, q.next(began).fd, q.next(late).fd}
	q.waiting = append(q.waiting, accepted{fd: 5, at: late})
	for len(q.waiting) > 0 {
		order = append(order, q.next(late).fd)
	}
	if want := []uintptr{0, 1, 4, 5, 3, 2}; !slices.Equal(order, want) {
		t.Errorf("served %v, want %v", order, want)
	}
}

func TestAFullQueueClosesOnlyThoseWhoHaveGivenUp(t *testing.T) {
	now, q := time.Now(), acceptQueue{limit: 2}
	var clients []int
	for range q.limit {
		fds, err := unix.Socketpair(unix.AF_UNIX, unix.SOCK_STREAM, 0)
		must(t, err)
		t.Cleanup(func() { must(t, unix.Close(fds[0])) })
		clients, q.waiting = append(clients, fds[0]), append(q.waiting, accepted{fd: uintptr(fds[1]), at: now})
	}
	defer q.closeIf(func(uintptr) bool { return true })
	stays, useless := q.waiting[0], func(fd uintptr) bool { return abandoned(fd, true) }
	if q.hasRoom(now, useless) {
		t.Error("the queue has room although all its clients wait")
	}
	must(t, unix.Shutdown(clients[1], unix.SHUT_WR))
	if !q.hasRoom(now.Add(crowdAfter), useless) || !slices.Equal(q.waiting, []accepted{stays}) {
		t.Errorf("the queue has %v, want only %v", q.waiting, stays)
	}
}
