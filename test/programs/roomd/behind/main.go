//go:build amd64

// Command behind is the room host of the end-to-end tests on a machine whose wall
// clock is an hour behind. The machine's own is not touched: the Go runtime is given
// another function to read clocks with. Build it with -ldflags=-checklinkname=0.
package main

import (
	_ "unsafe" // for go:linkname

	"github.com/limpet-games/limpet/rooms/host"
	"github.com/limpet-games/limpet/test/programs/roomd/served"
)

// readClock is where the runtime has the kernel's clock_gettime.
//
//go:linkname readClock runtime.vdsoClockgettimeSym
var readClock uintptr

// off is added to the wall clock, in seconds.
var off int64 //lint:ignore U1000 the assembly reads it

// gettime is the address of a clock_gettime that adds off.
func gettime() uintptr

func main() {
	off = -3600
	readClock = gettime()
	host.Main(served.Kinds()...)
}
