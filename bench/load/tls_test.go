//go:build linux

package load

import (
	"crypto/tls"
	"io"
	"net/http/httptest"
	"net/netip"
	"testing"
	"time"

	"github.com/limpet-games/limpet/test/support/wait"
)

// echoTLS confirms the join of each client of the raw protocol, and answers what it sends.
func echoTLS(t *testing.T) netip.AddrPort {
	t.Helper()
	keys := httptest.NewTLSServer(nil)
	keys.Close()
	ln, err := tls.Listen("tcp", "127.0.0.1:0", keys.TLS)
	if err != nil {
		t.Fatal(err)
	}
	ended := make(chan struct{})
	t.Cleanup(func() { ln.Close(); <-ended })
	go func() {
		defer close(ended)
		for {
			c, err := ln.Accept()
			if err != nil {
				return
			}
			go func() {
				defer c.Close()
				if _, err := io.ReadFull(c, make([]byte, 6)); err == nil {
					c.Write([]byte{0, 0})
					io.Copy(c, c)
				}
			}()
		}
	}()
	return netip.MustParseAddrPort(ln.Addr().String())
}

func TestClientsPlayOverTLS(t *testing.T) {
	l, err := New(Config{Protocol: Raw{}, Addrs: []netip.AddrPort{echoTLS(t)}, Clients: 2, PerRoom: 2, Echo: true, PingPong: true, TLS: true})
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	ctx := wait.Context(t)
	if err := l.Join(ctx); err != nil {
		t.Fatal(err)
	}
	for played := uint64(0); played < 10; {
		got, err := l.Play(ctx, 20*time.Millisecond)
		if err != nil {
			t.Fatal(err)
		}
		if got.Duplicated > 0 || got.Broken > 0 {
			t.Fatalf("%d answers came twice, %d connections broke", got.Duplicated, got.Broken)
		}
		played += got.Deliveries
	}
}

// A server that speaks no TLS fails the join, and nothing is left waiting.
func TestTLSThatFailsIsTold(t *testing.T) {
	l, err := New(Config{Protocol: Raw{}, Addrs: []netip.AddrPort{rawRoom(t, [][]byte{make([]byte, 64)}, 1<<10)}, Clients: 1, PerRoom: 1, TLS: true})
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	ctx := wait.Context(t)
	if err := l.Join(ctx); err == nil {
		t.Error("joined a server that speaks no TLS")
	}
}
