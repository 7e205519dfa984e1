package rungroup

import (
	"testing"
	"testing/synctest"
)

func TestGroupReusesIdleGoroutines(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := New()
		release, ran := make(chan struct{}), make(chan struct{}, 10)
		r.SpawnReused(func() { <-release }) // it must not delay the others
		for range cap(ran) {
			r.SpawnReused(func() { ran <- struct{}{} })
			synctest.Wait()
		}
		r.idle <- nil
		select {
		case r.idle <- nil:
			t.Error("work that did not overlap used several goroutines")
		default:
		}
		close(release)
		synctest.Wait()
		r.EndIdle()
		r.wg.Wait() // deadlocks if one is left
		if r.Close(); len(ran) != cap(ran) || r.SpawnReused(func() {}) {
			t.Errorf("%d of %d ran, or the closed group took more", len(ran), cap(ran))
		}
		r.Stop()
	})
}
