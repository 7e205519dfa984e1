//go:build linux

package link

import (
	"bytes"
	"crypto/tls"
	"io"
	"net"
	"syscall"
	"testing"
	"time"

	"github.com/limpet-games/limpet/internal/base/sys/socket"
)

// A reader that is behind takes all that has arrived in one batch, however many records of TLS that is, up to its bound.
func TestBatchTakesWhatHasArrived(t *testing.T) {
	const records, size = 40, 1000
	for _, c := range []struct{ most, least, top int }{{1 << 20, 1, 1}, {records * size / 4, 3, 4}} {
		ours, theirs := sockets(t)
		config, err := shared(t, "host", "a", "key").Client()
		if err != nil {
			t.Fatal(err)
		}
		config.ClientAuth = tls.RequireAnyClientCert
		batched := &batchConn{spillConn: spillConn{Conn: socket.Direct(ours)}, most: c.most}
		reader, writer := tls.Client(batched, config), tls.Server(theirs, config)
		greeted := make(chan error)
		go func() { greeted <- writer.Handshake() }()
		if err, other := reader.Handshake(), <-greeted; err != nil || other != nil {
			t.Fatal(err, other)
		}
		for range records {
			if _, err := writer.Write(make([]byte, size)); err != nil {
				t.Fatal(err)
			}
		}
		awaitBytes(t, ours, records*size)
		batches := 0
		batched.end, batched.more = func() { batches++ }, false
		if _, err := io.ReadFull(reader, make([]byte, records*size)); err != nil {
			t.Fatal(err)
		}
		if batches < c.least || batches > c.top {
			t.Errorf("%d batches of up to %d bytes, want %d to %d", batches, c.most, c.least, c.top)
		}
		batched.end, batched.more = func() { theirs.Close() }, true // as if the last read had just filled its buffer
		ours.SetReadDeadline(time.Now().Add(time.Minute))
		if _, err := reader.Read(make([]byte, 1)); err != io.EOF {
			t.Errorf("the reader waits in the midst of a batch: %v", err)
		}
	}
}

// awaitBytes waits until n bytes can be read.
func awaitBytes(t *testing.T, c *net.TCPConn, n int) {
	t.Helper()
	raw, err := c.SyscallConn()
	if err == nil {
		err = raw.Read(func(fd uintptr) bool {
			got, _, _ := syscall.Recvfrom(int(fd), make([]byte, n), syscall.MSG_PEEK)
			return got == n
		})
	}
	if err != nil {
		t.Fatal(err)
	}
}

// Without the link's goroutine, only the caller can have written.
func TestFlushOfAQuietLinkWritesAtOnce(t *testing.T) {
	ours, theirs := sockets(t)
	m := New(Config{Self: "a#1"})
	l := newLink(m, m.newHandshake(ours))
	for i, want := range []bool{true, false} {
		if first, err := l.Queue(kindNote, []byte{byte(i)}, nil); first != want || err != nil {
			t.Fatalf("message %d is the first: %v, %v", i, first, err)
		}
	}
	l.Flush()
	if len(l.wake) > 0 {
		t.Fatal("the link's goroutine was woken")
	}
	got := make([]byte, 12)
	if _, err := io.ReadFull(theirs, got); err != nil || !bytes.Equal(got, []byte{0, 0, 0, 2, kindNote, 0, 0, 0, 0, 2, kindNote, 1}) {
		t.Errorf("written: %x, %v", got, err)
	}
	if first, _ := l.Queue(kindNote, nil, nil); !first {
		t.Error("the next message is not the first")
	}
	if err := ours.CloseWrite(); err != nil {
		t.Fatal(err)
	}
	l.Flush()
	select {
	case <-l.Done():
	default:
		t.Error("a link that can't be written stays open")
	}
}
