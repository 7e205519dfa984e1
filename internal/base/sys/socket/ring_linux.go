package socket

import (
	"os"
	"sync/atomic"
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"
)

// ring is an io_uring(7) whose transfers never block. Each is complete when the submitting call returns, so the kernel
// retains no buffer and starts no thread.
type ring struct {
	fd      int
	queues  []byte // shared with the kernel, like entries
	entries []byte

	submissions       []submission
	completions       []completion
	submitted         *atomic.Uint32 // the submission queue's tail
	completed, reaped *atomic.Uint32 // the completion queue's tail and head

	batch []Transfer // in flight; keeps the buffers off goroutine stacks, which can move
}

// The following mirror <linux/io_uring.h>.
const (
	setupSubmitAll = 1 << 7 // continue after a failed entry; kernels before 5.18 reject it
	enterGetEvents = 1
	offsetEntries  = 0x10000000
)

type ringParams struct {
	submissions, completions, flags uint32
	_                               [7]uint32
	sq                              struct {
		_, tail uint32
		_       [4]uint32
		array   uint32
		_       [3]uint32
	}
	cq struct {
		head, tail uint32
		_          [3]uint32
		cqes       uint32
		_          [4]uint32
	}
}

type submission struct {
	op      operation
	_       [3]byte
	fd      int32
	_       uint64
	address uint64
	length  uint32
	flags   uint32
	index   uint64 // in the batch
	_       [3]uint64
}

type completion struct {
	index  uint64
	result int32 // bytes, or a negative errno
	_      uint32
}

func newRing() (*ring, error) {
	p := ringParams{flags: setupSubmitAll}
	fd, _, errno := unix.Syscall(unix.SYS_IO_URING_SETUP, MaxBatch, uintptr(unsafe.Pointer(&p)), 0)
	if errno != 0 {
		return nil, os.NewSyscallError("io_uring_setup", errno)
	}
	r := &ring{fd: int(fd)}
	size := max(p.sq.array+4*p.submissions, p.cq.cqes+p.completions*uint32(unsafe.Sizeof(completion{})))
	var err error
	if r.queues, err = r.share(0, size); err == nil {
		r.entries, err = r.share(offsetEntries, p.submissions*uint32(unsafe.Sizeof(submission{})))
	}
	if err != nil {
		r.close()
		return nil, os.NewSyscallError("mmap io_uring", err)
	}
	r.submissions = unsafe.Slice(at[submission](r.entries, 0), p.submissions)
	r.completions = unsafe.Slice(at[completion](r.queues, p.cq.cqes), p.completions)
	r.submitted = at[atomic.Uint32](r.queues, p.sq.tail)
	r.completed, r.reaped = at[atomic.Uint32](r.queues, p.cq.tail), at[atomic.Uint32](r.queues, p.cq.head)
	for i := range p.submissions {
		*at[uint32](r.queues, p.sq.array+4*i) = i
	}
	return r, nil
}

func (r *ring) share(offset int64, size uint32) ([]byte, error) {
	return unix.Mmap(r.fd, offset, int(size), unix.PROT_READ|unix.PROT_WRITE, unix.MAP_SHARED|unix.MAP_POPULATE)
}

func at[T any](shared []byte, offset uint32) *T { return (*T)(unsafe.Pointer(&shared[offset])) }

// run performs the transfers, and returns how many it completed, counting from the first. That is all of them, unless
// the kernel is out of memory.
func (r *ring) run(op operation, batch []Transfer) int {
	r.batch = batch
	first := r.submitted.Load()
	for i, t := range batch {
		r.submissions[(first+uint32(i))%MaxBatch] = submission{
			op: op, fd: int32(t.FD), index: uint64(i), flags: syscall.MSG_DONTWAIT | syscall.MSG_NOSIGNAL,
			address: uint64(uintptr(unsafe.Pointer(unsafe.SliceData(t.P)))), length: uint32(min(len(t.P), maxWrite)),
		}
	}
	r.submitted.Store(first + uint32(len(batch)))
	taken := r.enter(len(batch), 0)
	r.submitted.Store(first + uint32(taken)) // withdraw the rest
	for left := taken - r.reap(); left > 0; left -= r.reap() {
		r.enter(0, left) // the man page does not guarantee that they are complete
	}
	r.batch = nil
	return taken
}

// enter submits entries and waits for completions. It returns the number of entries that the kernel accepted.
func (r *ring) enter(submit, await int) int {
	n, _, errno := syscall.RawSyscall6(unix.SYS_IO_URING_ENTER, uintptr(r.fd), uintptr(submit), uintptr(await), enterGetEvents, 0, 0)
	if errno != 0 {
		return 0
	}
	return int(n)
}

// reap records the available results, and returns their number.
func (r *ring) reap() int {
	from, to := r.reaped.Load(), r.completed.Load()
	for i := from; i != to; i++ {
		c := r.completions[i&uint32(len(r.completions)-1)]
		t := &r.batch[c.index]
		if t.N, t.Err = int(c.result), nil; c.result < 0 {
			t.N, t.Err = -1, syscall.Errno(-c.result)
		}
	}
	r.reaped.Store(to)
	return int(to - from)
}

func (r *ring) close() {
	for _, shared := range [][]byte{r.queues, r.entries} {
		if shared != nil {
			_ = unix.Munmap(shared) // it is mapped
		}
	}
	_ = unix.Close(r.fd) // it is open
}

// Filtered reports whether a seccomp filter applies to the process. A filter that does not allow io_uring may reject
// the call or kill the process.
func Filtered() bool {
	mode, err := unix.PrctlRetInt(unix.PR_GET_SECCOMP, 0, 0, 0, 0)
	if err != nil {
		return err != unix.EINVAL // EINVAL means a kernel without seccomp; any other error comes from a filter
	}
	return mode != unix.SECCOMP_MODE_DISABLED
}
