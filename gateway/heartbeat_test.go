package gateway

import (
	"sync"
	"testing"
	"time"
)

func TestIdleClientsArePingedInBatches(t *testing.T) {
	simulate(t, func(t testing.TB) {
		n := start(t)
		var mu sync.Mutex
		var readers sync.WaitGroup
		batches := map[time.Time]int{}
		for range 2*pingBatch + 1 {
			p := n.connect()
			must(t, p.ws.SetReadDeadline(time.Now().Add(3*n.limits.Heartbeat)))
			readers.Go(func() {
				for range 3 { // beyond the heartbeat timeout
					if err := p.readAlive(t); err != nil {
						t.Error(err)
						return
					}
					mu.Lock()
					batches[time.Now()]++
					mu.Unlock()
				}
			})
		}
		readers.Wait()
		largest := 0
		for _, size := range batches {
			largest = max(largest, size)
		}
		if largest != pingBatch {
			t.Errorf("the largest batch has %d pings, want %d", largest, pingBatch)
		}
	})
}

// The process stalls after a ping, so the pong is still unread.
func TestStallDisconnectsNoIdleClient(t *testing.T) {
	simulate(t, func(t testing.TB) {
		n := start(t)
		n.connect()
		c, h := n.conns.all()[0], n.newHeartbeats()
		stall := func() {
			h.last = time.Now().Add(-2 * n.limits.Heartbeat)
			c.Touch(h.last.Add(-n.limits.Heartbeat))
			h.scan(t.Context())
		}
		if stall(); c.Closing() {
			t.Fatal("the first scan after a stall has disconnected the client")
		}
		if stall(); !c.Closing() {
			t.Error("a gateway whose scans are always late keeps dead connections")
		}
	})
}
