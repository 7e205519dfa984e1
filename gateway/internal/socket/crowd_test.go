package socket

import (
	"testing"
	"time"
)

func TestACrowdIsAQueueThatLasts(t *testing.T) {
	var c crowd
	now := time.Unix(1e9, 0)
	queue := func(d time.Duration) {
		for end := now.Add(d); now.Before(end); now = now.Add(100 * time.Millisecond) {
			c.accepted(now, true)
		}
	}
	want := func(what string, waits bool) {
		t.Helper()
		if c.waits(now) != waits {
			t.Errorf("%s: a crowd waits: %t", what, !waits)
		}
	}
	want("at the start", false)
	for range 10 {
		queue(crowdAfter / 2)
		c.accepted(now, false)
	}
	want("after short queues", false)
	queue(crowdAfter / 2)
	now = now.Add(time.Hour)
	queue(crowdAfter / 2)
	want("after two bursts", false)
	queue(crowdAfter)
	want("after a lasting queue", true)
	c.accepted(now, false)
	now = now.Add(10 * time.Second)
	want("while clients back off", true)
	queue(maxCrowd)
	want("in an endless overload", false)
	now = now.Add(2 * crowdLingers)
	queue(2 * crowdAfter)
	want("in the next crowd", true)
	now = now.Add(crowdLingers)
	want("after it", false)
}
