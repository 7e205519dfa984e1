package sqlitestore

import (
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/limpet-games/limpet/snapshot"
)

// Leases last as long as they were granted for, whatever the machine's clock is set to.
func TestLeasesDoNotHangOnTheWallClock(t *testing.T) {
	for name, step := range map[string]time.Duration{"back": -time.Hour, "forward": time.Hour} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				ctx, dir := t.Context(), t.TempDir()
				a, b := mustOpen(t, dir), mustOpen(t, dir)
				defer a.Shut()
				defer b.Shut()
				var off atomic.Int64
				a.clock = func() int64 { return nowMS() + off.Load() }
				b.clock = a.clock
				const length = 300 * time.Millisecond
				for h, ttl := range map[snapshot.Holder]time.Duration{"dies#1/1": length, "lives#1/1": time.Minute} {
					if err := a.TakeLease(ctx, h, ttl); err != nil {
						t.Fatal(err)
					}
				}
				off.Store(step.Milliseconds())
				if err := a.RenewLease(ctx, "lives#1/1", time.Minute); err != nil {
					t.Errorf("a lease ended as the clock was set: %v", err)
				}
				if alive, err := b.LeaseAlive(ctx, "lives#1/1"); err != nil || !alive {
					t.Errorf("renewed since, it runs: %v, %v", alive, err)
				}
				began := time.Now()
				for {
					alive, err := b.LeaseAlive(ctx, "dies#1/1")
					if err != nil {
						t.Fatal(err)
					}
					if !alive {
						break
					}
					if time.Since(began) > 10*time.Second {
						t.Fatalf("a lease of %v runs on after the clock was set", length)
					}
					time.Sleep(10 * time.Millisecond)
				}
				if err := a.RenewLease(ctx, "dies#1/1", length); !errors.Is(err, snapshot.ErrLeaseEnded) {
					t.Errorf("renew a lease that has ended: %v", err)
				}
			})
		})
	}
}
