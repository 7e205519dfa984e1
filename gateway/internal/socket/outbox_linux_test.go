package socket

import (
	"syscall"
	"testing"

	"github.com/limpet-games/limpet/wire"
)

// A batch may bring more than an outbox holds, for a client that takes it all.
func TestBatchDoesNotFillAnOutbox(t *testing.T) {
	fds, err := syscall.Socketpair(syscall.AF_UNIX, syscall.SOCK_STREAM, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer syscall.Close(fds[0])
	defer syscall.Close(fds[1])
	for _, l := range []Limits{{OutboxFrames: 16}, {OutboxBytes: 1000}} {
		o := still(l)
		o.writing = false
		o.own(o.c, uintptr(fds[0]))
		for i := range 100 {
			if _, over := o.offer(numbered(1, wire.TypeMessage, uint32(i), 50), false); over {
				t.Fatalf("message %d of a batch found no room", i)
			}
		}
	}
}
