package timer

import (
	"container/heap"
	"context"
	"errors"
	"fmt"
	"os"
	"runtime"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
	"unsafe"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sys/unix"
)

// Clock fires timers. It is safe for concurrent use.
type Clock struct {
	shards []*shard      // immutable
	timers atomic.Uint64 // created so far
}

// cpusPerShard is the number of CPUs for which a Clock has one lock, and one goroutine that fires timers.
const cpusPerShard = 4

// NewClock returns a clock, whose timers fire while Run is running.
func NewClock() (*Clock, error) { return newClock(runtime.GOMAXPROCS(0)) }

func newClock(cpus int) (*Clock, error) {
	c := new(Clock)
	for len(c.shards)*cpusPerShard < cpus {
		s, err := newShard()
		if err != nil {
			for _, s := range c.shards {
				s.close()
			}
			return nil, err
		}
		c.shards = append(c.shards, s)
	}
	return c, nil
}

// Run fires timers until ctx is done.
func (c *Clock) Run(ctx context.Context) error {
	all, ctx := errgroup.WithContext(ctx)
	for _, s := range c.shards {
		all.Go(func() error { return s.run(ctx) })
	}
	return all.Wait()
}

// nextShard returns the shard for a new timer.
func (c *Clock) nextShard() *shard { return c.shards[c.timers.Add(1)%uint64(len(c.shards))] }

// shard fires some of a clock's timers, with one kernel timer.
type shard struct {
	// Immutable.
	base time.Time
	fd   int
	file *os.File        // wraps fd for the runtime's poller
	raw  syscall.RawConn // of file

	calls []func() // buffer of ring

	mu     sync.Mutex
	due    timerHeap     // guarded by mu
	armed  time.Duration // expiry of the kernel timer since base, or 0 if it is not set; guarded by mu
	closed bool          // fd is closed; guarded by mu
}

func newShard() (*shard, error) {
	fd, err := unix.TimerfdCreate(unix.CLOCK_MONOTONIC, unix.TFD_CLOEXEC|unix.TFD_NONBLOCK)
	if err != nil {
		return nil, fmt.Errorf("create timer: %w", err)
	}
	c := &shard{base: time.Now(), fd: fd, file: os.NewFile(uintptr(fd), "timer")}
	if c.raw, err = c.file.SyscallConn(); err != nil {
		c.file.Close()
		return nil, fmt.Errorf("watch timer: %w", err)
	}
	return c, nil
}

func (c *shard) run(ctx context.Context) error {
	defer c.close()
	defer context.AfterFunc(ctx, func() { _ = c.file.SetReadDeadline(time.Unix(1, 0)) })() // it fails only once the file is closed
	// The poller reports every expiry, even though the timer is never read.
	err := c.raw.Read(func(uintptr) bool {
		c.ring()
		return ctx.Err() != nil
	})
	if errors.Is(err, os.ErrDeadlineExceeded) {
		return nil
	}
	return err
}

func (c *shard) close() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.closed = true
	c.file.Close()
}

// together is the window in which timers are coalesced. They fire at its end.
const together = 20 * time.Microsecond

// ring fires the timers that are due. It calls their functions without the lock, because what those wake sets timers.
func (c *shard) ring() {
	c.calls = c.expire(c.calls[:0])
	for _, f := range c.calls {
		f()
	}
	clear(c.calls)
}

// expire removes the timers that are due. It sends on their channels, and appends their functions to calls.
func (c *shard) expire(calls []func()) []func() {
	c.mu.Lock()
	defer c.mu.Unlock()
	now := time.Now()
	past := now.Sub(c.base)
	for len(c.due) > 0 && c.due[0].at <= past {
		if t := heap.Pop(&c.due).(*Timer); t.f != nil {
			calls = append(calls, t.f)
		} else {
			t.bell <- now // never blocks: set emptied bell
		}
	}
	c.armed = 0
	c.armLocked(past)
	return calls
}

func (c *shard) set(a *Timer, at time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	a.clear()
	if a.at = at; a.i == notSet {
		heap.Push(&c.due, a)
	} else {
		c.due[a.i].at = at
		heap.Fix(&c.due, a.i)
	}
	if a.i == 0 {
		c.armLocked(time.Since(c.base))
	}
}

func (c *shard) stop(a *Timer) {
	c.mu.Lock()
	defer c.mu.Unlock()
	a.clear()
	if a.i != notSet {
		heap.Remove(&c.due, a.i)
	}
}

// armLocked sets the kernel timer for the first one due, unless it already expires earlier.
func (c *shard) armLocked(now time.Duration) {
	if c.closed || len(c.due) == 0 {
		return
	}
	at := max(1, c.due[0].at+together)
	if c.armed > 0 && c.armed <= at {
		return
	}
	c.armed = at
	settime(c.fd, max(1, at-now))
}

// settime calls timerfd_settime(2) as a raw system call, like package socket. It can fail only if fd is not a timer.
func settime(fd int, d time.Duration) {
	spec := unix.ItimerSpec{Value: unix.NsecToTimespec(int64(d))}
	_, _, _ = unix.RawSyscall6(unix.SYS_TIMERFD_SETTIME, uintptr(fd), 0, uintptr(unsafe.Pointer(&spec)), 0, 0, 0)
}
