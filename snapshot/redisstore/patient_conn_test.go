package redisstore

import (
	"context"
	"io"
	"net"
	"testing"
	"testing/synctest"
	"time"
)

func TestReplyMayTakeLongWhileItKeepsArriving(t *testing.T) {
	for name, tt := range map[string]struct {
		chunk, chunks int // one every 100 ms
		wanted        int
		ends          time.Duration
		fails         bool
	}{
		"large":    {chunk: 100_000, chunks: 70, wanted: 7_000_000, ends: 7 * time.Second},
		"stalled":  {chunk: 100_000, chunks: 30, wanted: 7_000_000, ends: 4 * time.Second, fails: true},
		"dripping": {chunk: 10, chunks: 70, wanted: 700, ends: 1050 * time.Millisecond, fails: true},
	} {
		synctest.Test(t, func(t *testing.T) {
			client, server := net.Pipe()
			conn, _ := dialPatiently(func(context.Context, string, string) (net.Conn, error) { return client, nil }, time.Second)(t.Context(), "", "")
			sent := make(chan struct{})
			go func() {
				defer close(sent)
				for range tt.chunks {
					time.Sleep(100 * time.Millisecond)
					_, _ = server.Write(make([]byte, tt.chunk)) // fails once the client has given up
				}
			}()
			began := time.Now()
			_ = conn.SetReadDeadline(began.Add(1050 * time.Millisecond))
			_, err := io.ReadFull(conn, make([]byte, tt.wanted))
			if took := time.Since(began); (err != nil) != tt.fails || took != tt.ends {
				t.Errorf("%s: %v after %v", name, err, took)
			}
			_ = conn.Close()
			<-sent
		})
	}
}
