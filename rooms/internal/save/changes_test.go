package save

import (
	"slices"
	"testing"
)

func TestRoomThatChangesMuchRarelyTriesADelta(t *testing.T) {
	var b base
	var tries []int
	for n := range 100 {
		if b.TryDeltas(deltasFrom) {
			tries = append(tries, n)
			b.Wasted()
		}
	}
	if want := []int{0, 1, 3, 7, 15, 31, 63, 95}; !slices.Equal(tries, want) {
		t.Errorf("deltas follow the checkpoints %v, want %v", tries, want)
	}
	b.skips = 0
	b.Saved()
	if b.Wasted(); !b.TryDeltas(deltasFrom) {
		t.Error("a single large change pauses deltas")
	}
}

func TestBaseTakesNoOtherStateVersion(t *testing.T) {
	var b base
	if b.Stored(0, 1000, 1); !b.Takes(0, 1, 0, 1<<20) || b.Takes(0, 2, 0, 1<<20) {
		t.Error("want changes of the checkpoint's version only")
	}
}
