package simnet

import (
	"errors"
	"io"
	"net"
	"os"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

type pair struct {
	net            *Network
	client, server *Process
	near, far      net.Conn
}

// connected runs f in a bubble with a connection whose buffers hold 8 bytes.
func connected(t *testing.T, f func(*testing.T, pair)) {
	synctest.Test(t, func(t *testing.T) {
		n := New(1)
		n.SetBuffer(8)
		p := pair{net: n, client: n.Process("10.0.0.1"), server: n.Process("10.0.0.2")}
		l := p.server.Listen(80)
		var err error
		if p.near, err = p.client.Dial(t.Context(), "10.0.0.2:80"); err != nil {
			t.Fatal(err)
		}
		if p.far, err = l.Accept(); err != nil {
			t.Fatal(err)
		}
		f(t, p)
	})
}

func TestPartitionHoldsAStreamUntilItHeals(t *testing.T) {
	connected(t, func(t *testing.T, p pair) {
		const text = "more than the buffer holds"
		p.net.Partition(func(from, _ string) bool { return from == p.client.IP() })
		time.AfterFunc(time.Minute, func() { p.net.Partition(nil) })
		go func() {
			_, err := io.WriteString(p.near, text)
			if err := errors.Join(err, p.near.Close()); err != nil {
				t.Error(err)
			}
		}()
		start := time.Now()
		got, err := io.ReadAll(p.far)
		if string(got) != text || err != nil || time.Since(start) != time.Minute {
			t.Errorf("read %q, %v after %v; want %q after a minute", got, err, time.Since(start), text)
		}
	})
}

func TestDeadlines(t *testing.T) {
	connected(t, func(t *testing.T, p pair) {
		go func() {
			synctest.Wait()
			_ = p.near.SetDeadline(time.Now().Add(time.Second))
		}()
		if n, err := p.near.Write(make([]byte, 9)); n != 8 || !errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("Write to a full buffer = %d, %v", n, err)
		}
		if _, err := p.near.Read(make([]byte, 1)); !errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("Read = %v", err)
		}
	})
}

func TestEndsOfAConnection(t *testing.T) {
	for name, c := range map[string]struct {
		end  func(*Process)
		want error
	}{
		"kill":      {(*Process).Kill, io.EOF},
		"power off": {(*Process).PowerOff, os.ErrDeadlineExceeded},
		"reset":     {(*Process).Reset, syscall.ECONNRESET},
	} {
		t.Run(name, func(t *testing.T) {
			connected(t, func(t *testing.T, p pair) {
				c.end(p.server)
				_ = p.near.SetReadDeadline(time.Now().Add(time.Minute))
				if _, err := p.near.Read(make([]byte, 1)); !errors.Is(err, c.want) {
					t.Errorf("Read = %v, want %v", err, c.want)
				}
				if _, err := p.near.Write([]byte("x")); !errors.Is(err, syscall.EPIPE) {
					t.Errorf("Write = %v, want EPIPE", err)
				}
				_, err := p.client.Dial(t.Context(), "10.0.0.2:80")
				if errors.Is(err, syscall.ECONNREFUSED) != p.server.Dead() {
					t.Errorf("Dial = %v", err)
				}
			})
		})
	}
}
