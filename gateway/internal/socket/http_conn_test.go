package socket

import (
	"errors"
	"net"
	"os"
	"testing"
	"time"
)

func TestTheHeadsTimeBeginsWithTheConnection(t *testing.T) {
	near, _ := socketPair(t)
	h := &acceptedConn{headerRead: true, stream: near.(*net.TCPConn), head: []byte("GET"), deadline: time.Now().Add(10 * time.Millisecond)}
	defer h.Close()
	_ = h.SetReadDeadline(time.Now().Add(time.Hour))
	b := make([]byte, 8)
	if k, err := h.Read(b); err != nil || string(b[:k]) != "GET" {
		t.Errorf("%q, %v", b[:k], err)
	}
	if _, err := h.Read(b); !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("the rest was waited for: %v", err)
	}
}
