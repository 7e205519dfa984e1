package sim

import (
	"context"
	"sync"
	"testing"
	"time"

	"github.com/limpet-games/limpet/rooms"
)

// The crash and the deploys are part of the day, so they excuse nothing.
func TestScriptedHonestDay(t *testing.T) {
	for name, d := range map[string]rooms.Durability{"checkpoint": rooms.Checkpoint(time.Second), "journal": rooms.Journal()} {
		t.Run(name, func(t *testing.T) {
			runScript(t, 2, func(s *script) {
				w := &honestDay{s: s.simulation, durability: d, villagers: 12, scripted: true}
				s.nextBuild = nil
				s.serveKindsOf(w)
				s.store.latency.Store(int64(2 * time.Millisecond))
				ctx, cancel := context.WithCancel(context.Background())
				var wg sync.WaitGroup
				defer wg.Wait()
				defer cancel()
				visits, bugs := s.r.fork(), s.r.fork()
				wg.Go(func() { w.run(ctx, visits) })
				wg.Go(func() {
					for bugs.pause(ctx, 0, 3*time.Second) && !s.failed() {
						w.poison(bugs)
					}
				})

				time.Sleep(70 * time.Second)
				var host *node
				eventually(time.Minute, func() bool { host = s.hostOf(villageRoom); return host != nil })
				s.faultf("power off %s", host.name)
				w.crashes()
				s.current(host).powerOff()
				s.partition(10*time.Second, func(from, to string) bool { return from == host.ip || to == host.ip })
				s.start(host)
				for build := 1; build < builds; build++ {
					time.Sleep(30 * time.Second)
					s.nextBuild = func() int { return build }
					s.rollOut(s.r)
				}
				time.Sleep(30 * time.Second)
			})
		})
	}
}

func TestHonestWaitIsJudgedByRecovery(t *testing.T) {
	at := func(ms int64) time.Time { return time.UnixMilli(ms) }
	w := &honestDay{crashedAt: at(76_250), panickedAt: at(81_910)}
	w.panics() // only the first after the crash counts
	for _, c := range []struct{ from, to, want int64 }{
		{75_830, 82_510, 5_660}, // a crash between two panics
		{69_000, 82_510, 7_250},
		{75_830, 89_000, 7_090},
		{90_000, 97_000, 7_000},
	} {
		if got := w.longestWait(at(c.from), at(c.to)).Milliseconds(); got != c.want {
			t.Errorf("from %d to %d: %d ms, want %d", c.from, c.to, got, c.want)
		}
	}
}
