package serve

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/test/support/memstore"
)

func TestOnlyRunningServersAreRivals(t *testing.T) {
	for _, apart := range []time.Duration{0, time.Second} {
		synctest.Test(t, func(t *testing.T) {
			store := memstore.New()
			start := func(name string) (*rivalWatch, func()) {
				w := new(rivalWatch)
				ctx, stop := context.WithCancel(t.Context())
				go w.Run(ctx, store, name, zerolog.Nop())
				return w, stop
			}
			keepsSeeing := func(w *rivalWatch, want string) {
				t.Helper()
				for range 20 {
					time.Sleep(rivalInterval)
					if got := w.Rival(); got != want {
						t.Fatalf("the rival is %q, want %q", got, want)
					}
				}
			}
			old, stop := start("old")
			keepsSeeing(old, "")
			stop()
			synctest.Wait()
			first, _ := start("first")
			keepsSeeing(first, "")

			time.Sleep(apart)
			second, stop := start("second")
			time.Sleep(2 * rivalInterval)
			keepsSeeing(first, "second")
			keepsSeeing(second, "first")
			stop()
			time.Sleep(rivalMemory + rivalInterval)
			keepsSeeing(first, "")
		})
	}
}
