package statesync

import (
	"errors"
	"testing"
)

func TestLazyDecodesInOrderAndReportsErrors(t *testing.T) {
	whole := []byte{partWhole, byte(kindStruct), 1, 1, 'n', 0, byte(kindNumber), 1, 0}
	increment := []byte{0, 1, 2}
	var l Lazy
	for i := range maxPostponed {
		state := increment
		if i == 0 {
			state = whole
		}
		if err := l.Postpone(state); err != nil || len(l.postponed) > maxPostponed+2 {
			t.Fatalf("state %d: %d bytes are postponed, %v", i, len(l.postponed), err)
		}
	}
	var got struct{ N int }
	if err := errors.Join(l.CatchUp(), l.Into(&got, 0)); err != nil || got.N != maxPostponed-1 {
		t.Errorf("got %+v, %v", got, err)
	}
	if l.Postpone([]byte{0xff}) != nil || l.CatchUp() == nil || l.Postpone(increment) == nil || l.CatchUp() == nil {
		t.Error("a bad state is not reported, or the next one builds on it")
	}
}
