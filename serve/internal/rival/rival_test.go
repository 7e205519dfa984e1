package rival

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
			start := func(name string) (*Watch, func()) {
				w := new(Watch)
				ctx, stop := context.WithCancel(t.Context())
				go w.Run(ctx, store, name, zerolog.Nop())
				return w, stop
			}
			keepsSeeing := func(w *Watch, want string) {
				t.Helper()
				for range 20 {
					time.Sleep(interval)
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
			time.Sleep(2 * interval)
			keepsSeeing(first, "second")
			keepsSeeing(second, "first")
			stop()
			time.Sleep(memory + interval)
			keepsSeeing(first, "")
		})
	}
}
