//go:build replay

package replay

import (
	"math/rand/v2"
	"regexp"
	"runtime"
	"runtime/debug"
	"sync"
	"testing"
	"testing/cryptotest"
	_ "unsafe" // for go:linkname
)

// Enabled reports whether this binary was built with the overlay.
const Enabled = true

// allowLinking is the function without which the edited runtime does not link.
//
//go:linkname allowLinking runtime.replayOverlayIsOnlyForTests
func allowLinking() {}

func init() {
	if !testing.Testing() {
		panic("the replay overlay is only for tests")
	}
	// Stack traces end up in errors, so they lose what differs between runs: addresses and the IDs of goroutines.
	varying := regexp.MustCompile(`(0x)[0-9a-f]+\??|(goroutine |bubble )\d+`)
	debug.FilterStack = func(stack []byte) []byte { return varying.ReplaceAll(stack, []byte("${1}${2}0")) }
}

func start(t *testing.T, s Schedule) (stop func()) {
	cryptotest.SetGlobalRandom(t, s.Seed)
	if s.Order == Preemptive {
		sync.BeforeLock = preempter(s.Preemptible)
	}
	runtime.ReplayStart(s.Seed, s.Order != Usual)
	return func() {
		runtime.ReplayStop()
		sync.BeforeLock = nil
	}
}

// preempter returns a hook that yields before a quarter of the locks that preemptible functions take.
func preempter(preemptible func(function string) bool) func(pc uintptr) {
	callers := map[uintptr]bool{} // guarded by the turn
	return func(pc uintptr) {
		if !runtime.ReplayHasTurn() {
			return
		}
		may, known := callers[pc]
		if !known {
			may = preemptible(runtime.FuncForPC(pc - 1).Name())
			callers[pc] = may
		}
		if may && rand.N(4) == 0 {
			runtime.Gosched()
		}
	}
}
