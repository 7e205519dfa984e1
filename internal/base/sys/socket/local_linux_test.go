package socket

import (
	"bytes"
	"errors"
	"io"
	"math"
	"net"
	"os"
	"strings"
	"sync"
	"testing"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"

	"github.com/limpet-games/limpet/test/support/wait"
)

func listenLocal(t *testing.T) (*LocalListener, Process) {
	t.Helper()
	self, err := Self()
	if err != nil {
		t.Fatal(err)
	}
	ln, err := ListenLocal()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(ln.Close)
	return ln, self
}

func localPair(t *testing.T) (a, b net.Conn) {
	t.Helper()
	ln, self := listenLocal(t)
	a, err := DialLocal(ln.Name(), self)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = a.Close() })
	if b, err = ln.Accept(self, time.Time{}); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = b.Close() })
	return a, b
}

func TestLocalCarriesMoreThanItsBufferBothWays(t *testing.T) {
	a, b := localPair(t)
	want := bytes.Repeat([]byte("0123456"), 1<<20)
	for _, ends := range [][2]net.Conn{{a, b}, {b, a}} {
		written := make(chan error)
		go func() { _, err := ends[0].Write(want); written <- err }()
		got := make([]byte, len(want))
		_, err := io.ReadFull(ends[1], got)
		if err = errors.Join(err, <-written); err != nil || !bytes.Equal(got, want) {
			t.Errorf("other bytes arrived than were written: %v", err)
		}
	}
}

// This process plays the stranger: each end expects a different one.
func TestLocalRejectsOtherProcesses(t *testing.T) {
	for name, change := range map[string]func(*Process){
		"PID":       func(p *Process) { p.PID++ },
		"user":      func(p *Process) { p.UID++ },
		"namespace": func(p *Process) { p.Scope += "1" },
	} {
		ln, self := listenLocal(t)
		want := self
		change(&want)
		if _, err := DialLocal(ln.Name(), want); err == nil {
			t.Errorf("connected to a listener with another %s", name)
		}
		ln, _ = listenLocal(t)
		stranger, err := DialLocal(ln.Name(), self)
		if err != nil {
			t.Fatal(err)
		}
		accepted := make(chan error, 1)
		go func() {
			c, err := ln.Accept(want, time.Time{})
			if accepted <- err; err == nil {
				_ = c.Close()
			}
		}()
		if _, err := stranger.Read(make([]byte, 1)); err != io.EOF {
			t.Errorf("connection from another %s: got %v, want it closed", name, err)
		}
		ln.Close()
		if <-accepted == nil {
			t.Errorf("accepted a connection from another %s", name)
		}
		_ = stranger.Close()
	}
}

func TestLocalDeliversThePeersLastBytes(t *testing.T) {
	a, b := localPair(t)
	if _, err := a.Write([]byte("unread")); err != nil {
		t.Fatal(err)
	}
	_, err := b.Write([]byte("last"))
	if err = errors.Join(err, b.Close()); err != nil {
		t.Fatal(err)
	}
	for range 2 {
		if _, err := a.Write([]byte("late")); err != nil {
			t.Errorf("a write reported the close before the reader: %v", err)
		}
	}
	if got, err := io.ReadAll(a); string(got) != "last" || err != nil {
		t.Errorf("read %q, %v", got, err)
	}
}

func TestLocalWriteEndsAtDeadlineAndClose(t *testing.T) {
	a, b := localPair(t)
	large := make([]byte, 8*localBuffer)
	if err := a.SetWriteDeadline(time.Now().Add(time.Millisecond)); err != nil {
		t.Fatal(err)
	}
	n, err := a.Write(large)
	if !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Fatalf("write to a peer that does not read: %v", err)
	}
	if err := a.SetWriteDeadline(time.Time{}); err != nil {
		t.Fatal(err)
	}
	ended := make(chan error)
	go func() { _, err := a.Write(large); ended <- err }()
	if _, err := io.CopyN(io.Discard, b, int64(n)+1); err != nil { // the second write has started
		t.Fatal(err)
	}
	if err := a.Close(); err != nil {
		t.Error(err)
	}
	_ = wait.Receive(t, "the end of the write", ended)
}

// Each round trip parks both readers, so a missed signal would hang the test.
func TestLocalMissesNoSignal(t *testing.T) {
	a, b := localPair(t)
	for i := range 2 { // the counters wrap around meanwhile
		q := &(*localMemory)(unsafe.Pointer(&a.(*localConn).memory[0]))[i]
		q.reader.moved.Store(math.MaxUint32 - 1000)
		q.writer.moved.Store(math.MaxUint32 - 1000)
	}
	echoed := make(chan error)
	go func() { _, err := io.Copy(b, b); echoed <- err }()
	sent, got := make([]byte, 37), make([]byte, 37)
	if n := testing.AllocsPerRun(1, func() { roundTrips(t, a, sent, got, 100) }); n >= 100 {
		t.Errorf("100 round trips allocate %v times", n)
	}
	roundTrips(t, a, sent, got, 20_000)
	if err := errors.Join(a.Close(), <-echoed); err != nil {
		t.Error(err)
	}
}

func roundTrips(t *testing.T, c net.Conn, sent, got []byte, n int) {
	for i := range n {
		sent[i%len(sent)]++
		_, err := c.Write(sent)
		if _, err2 := io.ReadFull(c, got); err != nil || err2 != nil || !bytes.Equal(got, sent) {
			t.Fatalf("round trip %d: sent %v, got %v; %v, %v", i, sent, got, err, err2)
		}
	}
}

// Unmapping the memory during a copy would crash the process.
func TestLocalClosesDuringTransfersAndLeaksNothing(t *testing.T) {
	held := func() int {
		files, err := os.ReadDir("/proc/self/fd")
		maps, err2 := os.ReadFile("/proc/self/maps")
		if err = errors.Join(err, err2); err != nil {
			t.Fatal(err)
		}
		return len(files) + bytes.Count(maps, []byte("limpet-link"))
	}
	localPair(t) // starts the runtime's poller
	before, large := held(), make([]byte, 16*localBuffer)
	t.Run("connections", func(t *testing.T) {
		for i := range 100 {
			a, b := localPair(t)
			var wg sync.WaitGroup
			wg.Go(func() { _, _ = a.Write(large) })
			wg.Go(func() { _, _ = b.Write(large) })
			wg.Go(func() { _, _ = io.Copy(io.Discard, a) })
			_, err := io.CopyN(io.Discard, b, int64(i)*10_000)
			if err = errors.Join(err, a.Close()); err != nil {
				t.Error(err)
			}
			wg.Wait()
		}
	})
	if after := held(); after > before {
		t.Errorf("%d descriptors and mappings, want %d", after, before)
	}
}

func TestLocalReportsACorruptQueue(t *testing.T) {
	a, b := localPair(t)
	a.(*localConn).out.own.moved.Store(localBuffer + 1)
	_, err := a.Write([]byte{1})
	if _, err2 := b.Read(make([]byte, 1)); !errors.Is(err, errQueue) || !errors.Is(err2, errQueue) {
		t.Errorf("write: %v; read: %v", err, err2)
	}
}

func TestLocalNeedsAllDescriptors(t *testing.T) {
	for _, rights := range [][]byte{nil, unix.UnixRights(0, 0)} {
		ln, self := listenLocal(t)
		c, err := net.DialUnix("unix", nil, localAddr(ln.Name()))
		if err != nil {
			t.Fatal(err)
		}
		_, _, err = c.WriteMsgUnix([]byte{0}, rights, nil)
		if err = errors.Join(err, c.Close()); err != nil {
			t.Fatal(err)
		}
		if _, err := ln.Accept(self, time.Time{}); err == nil || !strings.Contains(err.Error(), "descriptors, want 5") {
			t.Errorf("Accept: %v", err)
		}
	}
}
