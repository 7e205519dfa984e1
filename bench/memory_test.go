//go:build linux

package main

import (
	"fmt"
	"testing"
)

func TestMemoryTellsMembersFromWhatIsTakenOnce(t *testing.T) {
	run := func(members int, each, once float64) result {
		return result{System: fmt.Sprint(members), Plan: plan{Clients: members, Seats: 1}, Members: members, AnonKiB: each + once*1024/float64(members)}
	}
	all := []result{run(1024, 1, 3), run(128, 1, 3), run(128, 2, 1), run(1024, 2, 1), run(1024, 9, 9)} // the last round broke off
	var got []any
	for _, f := range memoryFigures("1024", "128", all) {
		got = append(got, f.Name, f.Limpet)
	}
	const want = "[KiB per member [4 3] marginal KiB per member [1 2] fixed MiB [3 1]]"
	if fmt.Sprint(got) != want {
		t.Errorf("got %v, want %s", got, want)
	}
}
