//go:build linux

package socket

import (
	"errors"
	"fmt"
	"io"
	"net"
	"runtime"
	"sync"
	"syscall"
	"testing"
	"time"
)

// eachWay runs a test with a call for each transfer, and with io_uring where the system has it.
func eachWay(t *testing.T, test func(*testing.T, *Batcher)) {
	t.Run("calls", func(t *testing.T) { test(t, nil) })
	b, err := NewBatcher(2)
	if err != nil {
		for _, lacks := range []error{errors.ErrUnsupported, syscall.EPERM, syscall.EACCES, syscall.EINVAL} {
			if errors.Is(err, lacks) {
				t.Logf("no io_uring here: %v", err)
				return
			}
		}
		t.Fatal(err)
	}
	t.Run("io_uring", func(t *testing.T) { test(t, b) })
	b.Close()
	t.Run("closed", func(t *testing.T) { test(t, b) })
}

// connections makes a batch of n sockets, and returns their other ends.
func connections(t testing.TB, n int) (batch []Transfer, far []net.Conn) {
	for range n {
		near, other := pair(t)
		if err := other.SetDeadline(time.Now().Add(time.Minute)); err != nil {
			t.Fatal(err)
		}
		if err := near.(*direct).in.raw.Control(func(fd uintptr) { batch = append(batch, Transfer{FD: fd}) }); err != nil {
			t.Fatal(err)
		}
		far = append(far, other)
	}
	return batch, far
}

func TestBatchesReachEachSocket(t *testing.T) {
	eachWay(t, func(t *testing.T, b *Batcher) {
		var callers sync.WaitGroup
		for _, n := range []int{1, 2, 5, MaxBatch, MaxBatch + 3} { // more callers than rings
			batch, far := connections(t, n)
			callers.Go(func() {
				for round := 0; round < 20 && !t.Failed(); round++ {
					exchange(t, b, batch, far, round)
				}
			})
		}
		callers.Wait()
	})
}

// exchange writes a text of its own to each socket, and reads it back.
func exchange(t *testing.T, b *Batcher, batch []Transfer, far []net.Conn, round int) {
	text := func(i int) string { return fmt.Sprintf("%d to %d", round, i*i) }
	for i := range batch {
		batch[i].P = []byte(text(i))
	}
	b.Write(batch)
	for i, x := range batch {
		if x.Err != nil || x.N != len(x.P) {
			t.Errorf("write %d of %d: %d bytes, %v", i, len(batch), x.N, x.Err)
			return
		}
		if _, err := io.CopyN(far[i], far[i], int64(x.N)); err != nil {
			t.Error(err)
		}
		batch[i].P = make([]byte, 64)
	}
	got := make([]string, len(batch))
	for left, end := len(batch), time.Now().Add(time.Minute); left > 0; runtime.Gosched() {
		b.Read(batch)
		for i, x := range batch {
			if x.Err == nil {
				if got[i] += string(x.P[:x.N]); got[i] == text(i) {
					left--
				}
			}
		}
		if time.Now().After(end) {
			t.Errorf("round %d has brought %q", round, got)
			return
		}
	}
}

func TestBatchesNeverWaitAndTellEachResult(t *testing.T) {
	eachWay(t, func(t *testing.T, b *Batcher) {
		batch, far := connections(t, 3)
		batch = append([]Transfer{{FD: 1 << 20}}, batch...)
		missing, full, gone, well := &batch[0], &batch[1], &batch[2], &batch[3]
		missing.P, full.P, gone.P, well.P = make([]byte, 1), make([]byte, 1<<20), make([]byte, 1), make([]byte, 1)
		if err := far[1].Close(); err != nil {
			t.Fatal(err)
		}
		for end := time.Now().Add(time.Minute); full.Err != syscall.EAGAIN || gone.Err != syscall.EPIPE; {
			if b.Write(batch); well.N != 1 || missing.Err != syscall.EBADF || time.Now().After(end) {
				t.Fatalf("errors of the writes: %v, %v, %v, %v", missing.Err, full.Err, gone.Err, well.Err)
			}
		}
		if b.Read(batch); full.Err != syscall.EAGAIN || gone.N != 0 || gone.Err != nil {
			t.Errorf("read of a quiet socket: %v; of an ended one: %d bytes, %v", full.Err, gone.N, gone.Err)
		}
		if n := testing.AllocsPerRun(10, func() { b.Read(batch[1:]) }); n > 0 {
			t.Errorf("%v allocations a batch", n)
		}
	})
}
