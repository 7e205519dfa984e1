package roomtest

import (
	"slices"
	"time"

	"github.com/limpet-games/limpet/rooms/internal/actor"
)

// network carries the calls between the rooms of a world. They run after the
// event that caused them, never inside a room.
type network struct {
	latency time.Duration
	queue   []packet // ordered by due
	paused  int      // nothing is delivered while it is positive

	sent     int          // packets of messages and their outcomes
	outdated map[lane]int // packets up to this number have been overtaken by a later one, or by a failure
}

type packet struct {
	due    time.Time
	arrive func()
}

// maxPackets is how many packets may arrive without time passing.
const maxPackets = 1_000_000

// SetLatency sets how long everything between two rooms is in flight, in each
// direction. The default is 0: an exchange finishes within the call that starts
// it. With a latency such as 50 ms, a test can crash rooms halfway through.
func (w *World) SetLatency(d time.Duration) { w.net.latency = max(d, 0) }

// after schedules f.
func (w *World) after(d time.Duration, f func()) {
	n, due := &w.net, w.now.Add(d)
	i := len(n.queue)
	for i > 0 && n.queue[i-1].due.After(due) {
		i--
	}
	n.queue = slices.Insert(n.queue, i, packet{due, f})
}

// call sends a call from rt to another room. serve runs at the target, and its
// result arrives in rt as an event, unless that instance of
// rt is gone by then.
func (rt *Room) call(serve func() actor.Result) {
	w, caller := rt.w, rt.actor
	w.after(w.net.latency, func() {
		result := serve()
		w.after(w.net.latency, func() {
			if rt.actor == caller && !rt.unloaded {
				caller.Finish(w.now, result)
				rt.endEvent()
			}
		})
	})
}

// next returns when the next packet arrives, or zero.
func (n *network) next() time.Time {
	if len(n.queue) == 0 {
		return time.Time{}
	}
	return n.queue[0].due
}

// deliver runs the packets that are due, including those that they cause.
func (w *World) deliver() {
	w.t.Helper()
	n := &w.net
	if n.paused > 0 {
		return
	}
	n.paused++
	defer func() { n.paused-- }()
	for count := 0; len(n.queue) > 0 && !n.queue[0].due.After(w.now); count++ {
		if count > maxPackets {
			w.t.Fatalf("infinite loop of calls between rooms at %s", w.now)
		}
		p := n.queue[0]
		n.queue = n.queue[1:]
		p.arrive()
	}
}
