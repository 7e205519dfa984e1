package socket

import (
	"net/netip"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// TestHandshakeSlots: no more than there are compute at once, and every one is given back, however handshakes end.
func TestHandshakeSlots(t *testing.T) {
	c := &Conn{srv: &Server{}}
	c.srv.pending.slots = newHandshakeSlots(2)
	var inside, most atomic.Int32
	var wg sync.WaitGroup
	for i := range 50 {
		wg.Go(func() {
			h := &tlsHandshake{c: c, expired: make(chan struct{})}
			for range 20 {
				h.acquire()
				for n := inside.Add(1); ; {
					if m := most.Load(); n <= m || most.CompareAndSwap(m, n) {
						break
					}
				}
				inside.Add(-1)
				h.release()
			}
			if i%2 == 0 {
				close(h.expired)
			}
			h.acquire()
			h.release()
			h.release()
		})
	}
	wg.Wait()
	if most.Load() > 2 || len(c.srv.pending.slots.taken) != 0 {
		t.Errorf("%d inside at once, %d slots kept", most.Load(), len(c.srv.pending.slots.taken))
	}
}

func TestConnectionsWaitInTheKernelWhileTLSHandshakesQueue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		srv, began := newOwner(t, nil).srv, time.Now()
		slots := srv.pending.slots
		slots.queued.Store(int32(maxQueuedPerSlot * cap(slots.taken)))
		time.AfterFunc(time.Second, func() { slots.queued.Add(-1) })
		admitted := pacedListener{srv: srv}.waitTurn(netip.MustParseAddr("127.0.0.1"), false)
		if took := time.Since(began); !admitted || took < time.Second {
			t.Errorf("accepted: %t, after %v", admitted, took)
		}
	})
}

func TestAHandshakeThatHasBegunGoesAheadOfACrowd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := &Conn{srv: &Server{}}
		c.srv.pending.slots = newHandshakeSlots(1)
		var crowd sync.WaitGroup
		for range 100 {
			crowd.Go(func() {
				h := &tlsHandshake{c: c}
				h.begin()
				time.Sleep(time.Millisecond)
				h.release()
			})
		}
		synctest.Wait()
		h, began := &tlsHandshake{c: c}, time.Now()
		h.acquire()
		if took := time.Since(began); took > 2*time.Millisecond {
			t.Errorf("it has waited for %v", took)
		}
		h.release()
		crowd.Wait()
	})
}
