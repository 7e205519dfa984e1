//go:build linux && amd64

// Command behind is the room host of the end-to-end tests on a machine whose wall
// clock is an hour behind. Build it with -ldflags=-checklinkname=0.
package main

import (
	"time"

	"github.com/limpet-games/limpet/rooms/host"
	"github.com/limpet-games/limpet/test/harness/wallclock"
	"github.com/limpet-games/limpet/test/programs/roomd/served"
)

func main() {
	wallclock.Shift(-time.Hour)
	host.Main(served.Kinds()...)
}
