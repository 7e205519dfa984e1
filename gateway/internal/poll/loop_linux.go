package poll

import (
	"fmt"
	"sync"

	"golang.org/x/sys/unix"
)

// Loop watches sockets with epoll. Its methods may be called concurrently, except that Run and Remove belong to one
// goroutine.
type Loop[T comparable] struct {
	// Static.
	epoll int
	event int // an eventfd: Wake was called, or the loop is closed

	// Owned by the loop's goroutine.
	later deferral
	paced bool // it polls at a fixed interval

	mu     sync.Mutex
	by     []T     // by descriptor; zero if it is not watched
	woken  []T     // named by Wake, for the loop to report
	again  []int32 // descriptors named by Again
	n      int     // watched
	closed bool
}

// New creates a loop. Call Free to release it.
func New[T comparable]() (*Loop[T], error) {
	epoll, err := unix.EpollCreate1(unix.EPOLL_CLOEXEC)
	if err != nil {
		return nil, fmt.Errorf("create epoll: %w", err)
	}
	// The runtime's poller accepts only non-blocking descriptors.
	if err := unix.SetNonblock(epoll, true); err != nil {
		unix.Close(epoll)
		return nil, fmt.Errorf("create epoll: %w", err)
	}
	l := &Loop[T]{epoll: epoll}
	if l.event, err = unix.Eventfd(0, unix.EFD_CLOEXEC|unix.EFD_NONBLOCK); err != nil {
		unix.Close(l.epoll)
		return nil, fmt.Errorf("create eventfd: %w", err)
	}
	if err := watch(l.epoll, l.event); err != nil {
		unix.Close(l.event)
		unix.Close(l.epoll)
		return nil, fmt.Errorf("watch eventfd: %w", err)
	}
	if err := l.openDeferral(); err != nil {
		_ = unix.Close(l.event)
		_ = unix.Close(l.epoll)
		return nil, err
	}
	return l, nil
}

// hangup are the events after which no more data comes.
const hangup = unix.EPOLLRDHUP | unix.EPOLLHUP | unix.EPOLLERR

func watch(epoll, fd int) error {
	ev := unix.EpollEvent{Events: unix.EPOLLIN | unix.EPOLLRDHUP | edge, Fd: int32(fd)}
	return unix.EpollCtl(epoll, unix.EPOLL_CTL_ADD, fd, &ev)
}

// unwatch undoes a successful watch, and so cannot fail.
func unwatch(epoll, fd int) { _ = unix.EpollCtl(epoll, unix.EPOLL_CTL_DEL, fd, nil) }

// edge makes the kernel report a socket once for all that has arrived.
const edge = uint32(unix.EPOLLET & 0xffffffff)

// Add watches a socket, which must stay open until it is removed. Data that arrived earlier is reported too. Add
// returns false if the loop is closed or the kernel's limit is reached.
func (l *Loop[T]) Add(fd int, it T) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.closed {
		return false
	}
	if fd >= len(l.by) {
		l.by = append(l.by, make([]T, fd+1-len(l.by))...)
	}
	if watch(l.epoll, fd) != nil {
		return false
	}
	l.by[fd] = it
	l.n++
	return true
}

// Remove stops watching a socket. It returns false if the socket was not watched.
func (l *Loop[T]) Remove(fd int, it T) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.has(fd, it) {
		return false
	}
	var none T
	l.by[fd] = none
	l.n--
	l.forgetLocked(fd)
	return true
}

func (l *Loop[T]) has(fd int, it T) bool { return fd < len(l.by) && l.by[fd] == it }

// Wake makes the loop pass a watched socket to Handlers.Woken.
func (l *Loop[T]) Wake(fd int, it T) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.has(fd, it) {
		return
	}
	if l.woken = append(l.woken, it); len(l.woken) == 1 {
		l.kick()
	}
}

// Again makes the loop report a watched socket as readable.
func (l *Loop[T]) Again(fd int, it T) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.has(fd, it) {
		return
	}
	if l.again = append(l.again, int32(fd)); len(l.again) == 1 {
		l.kick()
	}
}

func (l *Loop[T]) kick() { unix.Write(l.event, []byte{1, 0, 0, 0, 0, 0, 0, 0}) }

// Len returns how many sockets are watched.
func (l *Loop[T]) Len() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.n
}

// named yields the sockets passed to Again that are still watched.
func (l *Loop[T]) named(yield func(T) bool) {
	for {
		l.mu.Lock()
		last := len(l.again) - 1
		if last < 0 {
			l.mu.Unlock()
			return
		}
		it := l.by[l.again[last]]
		l.again = l.again[:last]
		l.mu.Unlock()
		var none T
		if it != none && !yield(it) {
			return
		}
	}
}

// resolve appends the sockets that the events are for, and those that were woken. over reports that Run must return.
func (l *Loop[T]) resolve(events []unix.EpollEvent, ready []Event[T], calls []T) (_ []Event[T], _ []T, over bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	var none T
	for _, ev := range events {
		fd := int(ev.Fd)
		if fd == l.event {
			var b [8]byte
			unix.Read(fd, b[:])
			calls = append(calls, l.woken...)
			clear(l.woken)
			l.woken = l.woken[:0]
		} else if fd < len(l.by) && l.by[fd] != none {
			ready = append(ready, Event[T]{Socket: l.by[fd], Ended: ev.Events&hangup != 0})
		}
	}
	return ready, calls, l.closed
}

// Close makes Run return, without waiting for it. No more sockets can be added.
func (l *Loop[T]) Close() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.closed {
		l.closed = true
		l.kick()
	}
}

// Free closes the loop's descriptors. Call it after Run has returned.
func (l *Loop[T]) Free() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.closed = true
	l.later.close()
	unix.Close(l.event)
	unix.Close(l.epoll)
}
