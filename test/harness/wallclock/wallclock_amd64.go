//go:build linux

// Package wallclock shifts the wall clock of one process, by giving the Go runtime another function to read clocks with.
// Build its programs with -ldflags=-checklinkname=0.
package wallclock

import (
	"time"
	_ "unsafe" // for go:linkname
)

// readClock is where the runtime has the kernel's clock_gettime.
//
//go:linkname readClock runtime.vdsoClockgettimeSym
var readClock uintptr

// off is added to the wall clock, in seconds.
var off int64 //lint:ignore U1000 the assembly reads it

// gettime is the address of a clock_gettime that adds off.
func gettime() uintptr

// Shift adds whole seconds to the wall clock. Call it before the program starts any goroutine.
func Shift(by time.Duration) {
	off = int64(by / time.Second)
	readClock = gettime()
}
