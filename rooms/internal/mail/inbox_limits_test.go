package mail

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/limpet-games/limpet/wire"
)

// crowd is a hub and its senders, on a network without faults. Every step stores all rooms and delivers their packets.
type crowd struct {
	t     *testing.T
	now   time.Time
	rooms map[wire.RoomID]*crowdRoom
	all   []*crowdRoom
	reply []byte // of the hub
}

type crowdRoom struct {
	c               *crowd
	box             *Box
	got, answered   int // of its messages, by the hub
	repeats, broken bool
}

const hub = "k/hub"

func newCrowd(t *testing.T, replyBytes int) *crowd {
	c := &crowd{t: t, now: time.Unix(1e9, 0), rooms: map[wire.RoomID]*crowdRoom{}, reply: make([]byte, replyBytes)}
	c.add(hub)
	return c
}

func (c *crowd) add(id wire.RoomID) *crowdRoom {
	r := &crowdRoom{c: c}
	r.box = New(Address{id, 1}, r, 0)
	c.rooms[id], c.all = r, append(c.all, r)
	return r
}

// sender adds a room with the given number of messages in flight.
func (c *crowd) sender(messages int) *crowdRoom {
	r := c.add(wire.RoomID(fmt.Sprint("k/", len(c.all))))
	for range messages {
		r.send()
	}
	return r
}

func (r *crowdRoom) send() {
	if err := r.box.Send(r.c.now, hub, Game, nil); err != nil {
		r.c.t.Fatal(err)
	}
}

func (r *crowdRoom) Epoch() wire.Epoch { return 1 }
func (r *crowdRoom) Now() time.Time    { return r.c.now }

func (r *crowdRoom) Commit(e Event) bool {
	_, resolved := r.box.Apply(&e)
	if e.Kind == Received {
		r.c.rooms[e.Peer.Room].got++
		r.box.Conclude(e.Peer, e.N, Replied, r.c.reply)
	} else if resolved {
		if r.answered++; r.repeats {
			r.send()
		}
	}
	return true
}

// run runs until done reports true, and reports whether that was within the given time.
func (c *crowd) run(within time.Duration, done func() bool) bool {
	for end := c.now.Add(within); !done(); c.now = c.now.Add(200 * time.Millisecond) {
		if c.now.After(end) {
			return false
		}
		for _, r := range c.all {
			r.box.Stored(r.box.Mark())
			for _, p := range r.box.Packets() {
				if to := c.rooms[p.Destination()]; !to.broken {
					to.box.Handle(p)
				}
			}
		}
	}
	return true
}

func never() bool { return false }

func TestBusySendersTakeTurns(t *testing.T) {
	for name, tt := range map[string]struct{ senders, underWay, replyBytes int }{
		"records": {maxSenders + 100, 2, 0},
		"bytes":   {4, 1, 50_000},
	} {
		t.Run(name, func(t *testing.T) {
			c := newCrowd(t, tt.replyBytes)
			for range tt.senders {
				c.sender(tt.underWay).repeats = true
			}
			c.run(time.Second, never)
			late := c.sender(1)
			if !c.run(10*time.Second, func() bool { return late.answered > 0 }) {
				t.Fatalf("a further sender still waits: %+v", late.box.Backlogs())
			}
			for _, r := range c.all {
				r.repeats = false
			}
			if in := c.rooms[hub].box; !c.run(time.Minute, func() bool { return !in.Busy() && len(in.in.line.waiters) == 0 }) {
				t.Fatalf("the hub still has %d senders", in.Senders())
			}
			for _, r := range c.all[1:] {
				if r.got != r.answered || r.got == 0 || r.box.Len() > 0 {
					t.Fatalf("%s: %d messages have arrived, %d were answered, and %d wait", r.box.self.Room, r.got, r.answered, r.box.Len())
				}
			}
		})
	}
}

func TestBrokenSendersHoldUpNoOther(t *testing.T) {
	for name, tt := range map[string]struct{ senders, replyBytes int }{"records": {maxSenders, 0}, "bytes": {8, 50_000}} {
		t.Run(name, func(t *testing.T) {
			c := newCrowd(t, tt.replyBytes)
			for range tt.senders {
				c.sender(2).broken = true
			}
			c.run(time.Second, never)
			if healthy := c.sender(1); !c.run(20*time.Second, func() bool { return healthy.answered > 0 }) {
				t.Errorf("a healthy sender still waits: %+v", healthy.box.Backlogs())
			}
		})
	}
}

func TestFullInboxNamesItsBrokenSenders(t *testing.T) {
	c := newCrowd(t, 60_000)
	for range maxInboxBytes/len(c.reply) + 2 {
		c.sender(1).broken = true
	}
	c.run(3*time.Minute, never)
	healthy, in := c.sender(1), c.rooms[hub].box
	c.run(time.Second, never)
	if why := healthy.box.Backlogs(); in.Size() > maxInboxBytes+2*len(c.reply) || len(why) != 1 || !strings.Contains(why[0].Why, "limpet room k/hub") {
		t.Fatalf("the hub has %d bytes, and a sender waits for %+v", in.Size(), why)
	}
	for _, b := range in.Backlogs() { // an operator repairs them
		c.rooms[b.Room].broken = false
	}
	if !c.run(time.Minute, func() bool { return healthy.answered > 0 }) {
		t.Errorf("it still waits: %+v", healthy.box.Backlogs())
	}
}
