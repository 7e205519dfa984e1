package poll

import (
	"fmt"
	"os"
	"time"

	"golang.org/x/sys/unix"

	"github.com/limpet-games/limpet/internal/base/sys/timer"
)

// Run calls the handlers until the loop is closed. timers may be nil.
func (l *Loop[T]) Run(timers *timer.Clock, h Handlers[T]) error {
	r := &runner[T]{Loop: l, Handlers: h, next: timers.New()}
	defer r.next.Stop()
	return r.run()
}

// batch is the maximum number of events per poll.
const batch = 256

// runner holds what a call of Run owns.
type runner[T comparable] struct {
	*Loop[T]
	Handlers[T]
	next *timer.Timer

	pace   pace
	polled time.Time
	events [batch]unix.EpollEvent
	ready  [batch]Event[T]
	calls  []T
	over   bool
	err    error
}

func (r *runner[T]) run() error {
	for !r.over {
		if r.paced = r.pace.on; r.paced {
			r.pollAtPace()
		} else if r.pollWhenWoken() != nil { // for example, no descriptor is left; pacing needs none
			r.pace = pace{on: true, from: time.Now()}
		}
	}
	return r.err
}

// closeBehind is the time between polls below which more data has probably arrived while the last events were handled.
// One more poll lets that data share their flush.
const closeBehind = 200 * time.Microsecond

// pollWhenWoken lets the runtime's poller watch the loop, until the loop ends or starts pacing.
func (r *runner[T]) pollWhenWoken() error {
	fd, err := unix.FcntlInt(uintptr(r.epoll), unix.F_DUPFD_CLOEXEC, 0)
	if err != nil {
		return err
	}
	watched := os.NewFile(uintptr(fd), "epoll")
	defer watched.Close()
	raw, err := watched.SyscallConn()
	if err != nil {
		return err
	}
	return raw.Read(func(uintptr) bool {
		last := r.polled
		if r.poll(); r.polled.Sub(last) < closeBehind {
			r.poll()
		}
		r.Done()
		return r.over || r.pace.on
	})
}

func (r *runner[T]) pollAtPace() {
	r.next.Set(r.polled, pollInterval)
	<-r.next.C
	r.poll()
	r.Done()
}

// poll handles all pending events, except those of deferred sockets that are not due.
func (r *runner[T]) poll() {
	r.pollAll(r.epoll)
	r.pollDeferred()
}

func (r *runner[T]) pollAll(epoll int) {
	for n := batch; n == batch && !r.over; {
		got, err := wait(uintptr(epoll), r.events[:])
		switch err {
		case 0:
			n, r.polled = got, time.Now()
			r.pace.count(r.polled, n, r.Len)
			if n > 0 {
				r.handle(r.events[:n])
			}
			if n == batch { // there may be no end of them
				r.Done()
			}
		case unix.EINTR:
		default:
			r.over, r.err = true, fmt.Errorf("wait for sockets: %w", err)
		}
	}
}

func (r *runner[T]) handle(events []unix.EpollEvent) {
	var ready []Event[T]
	if ready, r.calls, r.over = r.resolve(events, r.ready[:0], r.calls[:0]); r.over {
		return
	}
	r.Arrived(ready, r.polled)
	clear(ready)
	for it := range r.named { // one at a time: it may be named twice, and be removed
		r.Arrived(append(r.ready[:0], Event[T]{Socket: it}), r.polled)
		r.ready[0] = Event[T]{}
	}
	for _, it := range r.calls {
		r.Woken(it)
	}
	clear(r.calls)
}
