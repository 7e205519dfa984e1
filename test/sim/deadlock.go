package sim

import (
	"fmt"
	"runtime/debug"
	"runtime/metrics"
	"time"
)

// detectDeadlock panics if virtual time has stopped, until stop is called. Call it outside the bubble.
//
// Virtual time does not advance while a goroutine waits for a mutex. So it stops if the holder of that mutex waits for
// the network, the store or a timer. The sign is that no goroutine wants to run, however slow the machine is.
func detectDeadlock(seed uint64) (stop func()) {
	done := make(chan struct{})
	go func() {
		tick := time.NewTicker(time.Second)
		defer tick.Stop()
		busy := []metrics.Sample{{Name: "/sched/goroutines/runnable:goroutines"}, {Name: "/sched/goroutines/not-in-go:goroutines"}}
		for idle := 0; idle < 10; idle++ {
			select {
			case <-done:
				return
			case <-tick.C:
			}
			if metrics.Read(busy); busy[0].Value.Uint64()+busy[1].Value.Uint64() > 0 {
				idle = 0
			}
		}
		debug.SetTraceback("all")
		panic(fmt.Sprintf("seed %d: virtual time has stopped: look for a goroutine in sync.Mutex.Lock", seed))
	}()
	return func() { close(done) }
}
