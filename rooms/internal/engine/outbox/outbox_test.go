package outbox

import (
	"slices"
	"testing"
)

// Shared state goes ahead of its batch, and of nothing that was said before.
func TestStateGoesAheadOfItsBatch(t *testing.T) {
	var o Box[int]
	say := func(text string, after uint64) { o.Add(0, 0, []byte(text), nil, after) }
	show := func(text string, after uint64) { o.AddAhead(0, 0, []byte(text), nil, after) }
	got := func() (all []string) {
		for _, it := range o.Items() {
			all = append(all, string(o.Body(&it)))
		}
		return all
	}
	want := func(want ...string) {
		t.Helper()
		if !slices.Equal(got(), want) {
			t.Errorf("got %q, want %q", got(), want)
		}
	}
	say("a", 1)
	say("b", 2)
	show("A", 2)
	show("B", 2)
	o.EndBatch()
	want("A", "B", "a", "b")
	say("c", 3)
	show("C", 4)
	say("d", 4)
	o.EndBatch()
	want("A", "B", "a", "b", "C", "c", "d")
	o.Shift(o.Sendable(1))
	o.Shift(o.Sendable(3))
	want("C", "c", "d")
	say("e", 5)
	show("E", 5)
	o.EndBatch()
	want("C", "c", "d", "E", "e")
	o.Shift(1)
	if grown := o.Bytes() - o.first; grown != 0 {
		t.Errorf("%d bytes were said since the last batch", grown)
	}
	want("c", "d", "E", "e")
	o.Shift(4)
	want()
}

func TestOutputWaitsForItsEntryUnlessOpened(t *testing.T) {
	var o Box[int]
	for _, after := range []uint64{0, 5, 5, 7} {
		o.Add(0, 0, []byte("x"), nil, after)
	}
	o.Shrink()
	if got := []int{o.Sendable(4), o.Sendable(6), o.Sendable(7)}; !slices.Equal(got, []int{1, 3, 4}) {
		t.Errorf("sendable with 4, 6 and 7 entries stored: %v", got)
	}
	o.Open()
	if n := o.Sendable(0); n != 4 {
		t.Errorf("%d are sendable in an open box", n)
	}
	o.Shift(4)
	o.Shrink()
	if cap(o.items)+cap(o.bytes) > 0 {
		t.Error("an empty box keeps its buffers")
	}
}
