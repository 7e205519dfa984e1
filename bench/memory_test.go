//go:build linux

package main

import (
	"fmt"
	"testing"
)

func TestMemoryTellsMembersFromWhatIsTakenOnce(t *testing.T) {
	run := func(members int, each, once float64) result {
		return result{Plan: plan{Clients: members, Seats: 1}, Members: members, AnonKiB: each + once*1024/float64(members)}
	}
	all := []result{run(1024, 1, 3), run(128, 1, 3), run(128, 2, 1), run(1024, 2, 1), run(1024, 9, 9)} // the last round broke off
	const want = "[{KiB a member, all in all [4 3]} {KiB for each further one [1 2]} {MiB taken once [3 1]}]"
	if got := fmt.Sprint(memoryRanges(all)); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
