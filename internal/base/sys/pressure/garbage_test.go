//go:build !race

// The race detector keeps memory of its own for each byte of the heap.

package pressure

import (
	"math"
	"runtime"
	"runtime/debug"
	"testing"

	"github.com/rs/zerolog"
)

// sink keeps garbage from being left out by the compiler.
var sink []byte

// A heap that is 45 percent live sheds no load, however much garbage it has. One that fills up sheds load at the next
// measurement, or at the one after if a collection ended while it grew. Growth of up to doubt percent waits for the
// runtime's next collection: see TestCollectsInDoubtAlone.
func TestGarbageIsNoPressure(t *testing.T) {
	// A background collection would record the live heap at a moment that the scheduler picks.
	defer debug.SetGCPercent(debug.SetGCPercent(-1))
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(math.MaxInt64))
	defer runtime.GC() // later tests must not see this live heap
	const limit, block = 160 << 20, 64 << 10
	m := New(Config{Memory: limit, Log: zerolog.Nop()})
	var live [][]byte
	hold := func(percent int64) {
		for held := readMemory().needed; held < limit/100*percent; held += block {
			live = append(live, make([]byte, block))
		}
	}
	discard := func(percent int64) {
		for range limit / 100 * percent / block {
			sink = make([]byte, block)
		}
	}
	expect := func(when string, level Level, least, most uint8) {
		t.Helper()
		if m.measure(); m.Level() != level || m.Memory() < least || m.Memory() > most {
			t.Fatalf("%s: %v at %d %%, want %v at %d to %d %%", when, m.Level(), m.Memory(), level, least, most)
		}
	}

	runtime.GC()
	hold(45)
	runtime.GC()
	for range 10 {
		discard(15)
		expect("45 % live, with too little garbage to collect", None, 40, 55)
		discard(20)
		if held := readMemory(); held.needed+held.unsure < limit/100*noRoomsAt {
			t.Fatalf("too little garbage to show anything: %+v", held)
		}
		expect("45 % live, with garbage", None, 40, 55)
	}
	hold(85)
	expect("85 % live", NoConnections, 80, 89)

	clear(live)
	runtime.GC()
	expect("all freed", None, 0, 40)

	hold(60)
	runtime.GC()
	hold(85)
	m.measure()
	expect("85 % live, collected at 60 %", NoConnections, 80, 89)
	runtime.KeepAlive(live)
}
