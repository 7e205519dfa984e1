package dev

import (
	"bytes"
	"io"
	"os"
	"sync"
	"testing"
	"time"
)

func testConfig(dir string) Config {
	self, err := os.Executable()
	if err != nil {
		panic(err)
	}
	return Config{
		Hosts: 2, Gateways: 1, Data: dir, LogLevel: "info",
		Limpet: self, Command: "limpet", Terminal: NewTerminal(io.Discard),
	}
}

// text is a terminal's text, read while it is written.
type text struct {
	mu sync.Mutex
	b  bytes.Buffer
}

func (x *text) Write(p []byte) (int, error) { x.mu.Lock(); defer x.mu.Unlock(); return x.b.Write(p) }
func (x *text) String() string              { x.mu.Lock(); defer x.mu.Unlock(); return x.b.String() }

func TestBackOff(t *testing.T) {
	for _, c := range []struct {
		down time.Duration
		soon int
		want time.Duration
	}{
		{0, 0, 0}, {0, 1, 0}, {0, 2, time.Second}, {0, 3, 2 * time.Second}, {0, 99, maxBackOff},
		{hostStaysDown, 1, hostStaysDown}, {hostStaysDown, 2, 2 * hostStaysDown}, {hostStaysDown, 9, maxBackOff},
	} {
		if got := backOff(c.down, c.soon); got != c.want {
			t.Errorf("backOff(%s, %d) is %s, want %s", c.down, c.soon, got, c.want)
		}
	}
}
