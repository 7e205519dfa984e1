package stall

import (
	"testing"
	"time"
)

func TestStallsDoNotCount(t *testing.T) {
	at := func(ms int) time.Time { return time.UnixMilli(int64(ms)) }
	w := watcher{last: at(0)}
	for _, ms := range []int{20, 100, 820, 810, 900, 1000, 1320, 1400} { // stalls: 120 to 820, and 1020 to 1320
		w.observe(at(ms))
	}
	for _, c := range []struct{ start, end, want int }{
		{0, 100, 100},
		{0, 900, 200},
		{0, 1400, 400},
		{200, 700, 0},
		{500, 1100, 200},
		{820, 1000, 180},
	} {
		if got := w.between(at(c.start), at(c.end)); got != time.Duration(c.want)*time.Millisecond {
			t.Errorf("from %d to %d ms: %s, want %d ms", c.start, c.end, got, c.want)
		}
	}
}
