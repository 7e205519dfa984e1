package socket

import (
	"encoding/binary"
	"fmt"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/limpet-games/limpet/gateway/internal/metrics"
	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/wire"
)

func numbered(h wire.Handle, t wire.Type, n uint32, size int) *Frame {
	p := make([]byte, max(size, 4))
	binary.BigEndian.PutUint32(p, n)
	m := wire.Message{Type: t, Handle: h, Seq: wire.Seq(n), Key: n % 3, Payload: p}
	return FrameOf(m.Append(nil))
}

// still is an outbox whose socket is full, so that everything waits.
func still(l Limits) *Outbox {
	c := &Conn{srv: &Server{limits: withDefaults(l), metrics: metrics.New(nil), start: time.Now()}}
	c.Out.c, c.Out.writing = c, true
	return &c.Out
}

func (o *Outbox) numbers() (out []string) {
	for _, f := range o.queue {
		if f == nil {
			continue
		}
		msg := f.b[2:]
		if f.b[1] == 126 { // the length follows
			msg = f.b[4:]
		}
		m, err := wire.DecodeMessage(msg)
		if err != nil || wire.TypeOf(msg) == wire.TypeAck {
			out = append(out, "ack")
			continue
		}
		out = append(out, fmt.Sprintf("%d:%d", m.Handle, binary.BigEndian.Uint32(m.Payload)))
	}
	return out
}

func (o *Outbox) add(t *testing.T, f *Frame) {
	t.Helper()
	if _, over := o.put(f); over {
		t.Fatal("outbox is over its bound")
	}
	f.Release()
}

func TestLatestTakesTheOlderOnesPlace(t *testing.T) {
	o := still(Limits{})
	o.add(t, numbered(1, wire.TypeLatest, 3, 8)) // key 0
	o.add(t, numbered(1, wire.TypeLatest, 4, 8)) // key 1
	o.add(t, numbered(2, wire.TypeMessage, 1, 8))
	o.add(t, numbered(1, wire.TypeLatest, 6, 8)) // key 0: another room's message is no hindrance
	if got := fmt.Sprint(o.numbers()); got != "[1:6 1:4 2:1]" {
		t.Errorf("queue %s", got)
	}
	o.add(t, numbered(1, wire.TypeMessage, 100, 8))
	o.add(t, numbered(1, wire.TypeLatest, 9, 8)) // key 0: may not pass message 100
	if got := fmt.Sprint(o.numbers()); got != "[1:4 2:1 1:100 1:9]" {
		t.Errorf("queue %s", got)
	}
	o.trimLocked()
	o.off = 5 // half of the first is out
	o.add(t, numbered(1, wire.TypeLatest, 7, 8))
	if got := fmt.Sprint(o.numbers()); got != "[1:4 2:1 1:100 1:9 1:7]" {
		t.Errorf("queue %s", got)
	}
}

func TestAckNeverPassesWhatItCounts(t *testing.T) {
	o := still(Limits{})
	ack := func(n uint64) *Frame { return AckFrame(wire.Ack{Handle: 1, Count: n}) }
	o.add(t, ack(0))
	o.add(t, ack(0))
	o.add(t, numbered(1, wire.TypeMessage, 1, 8))
	o.add(t, ack(1))
	if got := fmt.Sprint(o.numbers()); got != "[1:1 ack]" {
		t.Errorf("queue %s", got)
	}
}

func TestOutboxBounds(t *testing.T) {
	o := still(Limits{OutboxFrames: 8, OutboxBytes: 1000})
	for i := range 4 {
		o.add(t, numbered(1, wire.TypeEphemeral, uint32(i), 4))
	}
	o.add(t, numbered(1, wire.TypeEphemeral, 99, 4)) // above half: dropped
	for i := range 4 {
		o.add(t, numbered(1, wire.TypeMessage, uint32(i), 4))
	}
	if _, frames := o.Depth(); frames != 8 {
		t.Errorf("%d frames wait, want 8", frames)
	}
	if _, over := o.put(numbered(1, wire.TypeMessage, 9, 4)); !over {
		t.Error("a ninth frame was taken")
	}
	long := still(Limits{OutboxBytes: 1000})
	long.add(t, numbered(1, wire.TypeMessage, 1, 5000)) // alone, it may
	if _, over := long.put(numbered(1, wire.TypeMessage, 2, 4)); !over {
		t.Error("more was taken behind a long frame")
	}
}

// What a room says leaves a part free, also where it is the newest of what waits
// already. What is not queued leaves the older one waiting.
func TestOfferLeavesAPartFree(t *testing.T) {
	o := still(Limits{OutboxBytes: 800, OutboxFrames: 80})
	offer := func(f *Frame) bool {
		defer f.Release()
		_, over := o.offer(f, false)
		return over
	}
	o.add(t, numbered(1, wire.TypeMessage, 1, 500))
	if offer(numbered(1, wire.TypeLatest, 3, 100)) {
		t.Fatal("no room at three quarters")
	}
	before, _ := o.Depth()
	if !offer(numbered(1, wire.TypeLatest, 6, 200)) {
		t.Error("the newest was taken into what is to stay free")
	}
	if got, frames := o.Depth(); got != before || frames != 2 || fmt.Sprint(o.numbers()) != "[1:1 1:3]" {
		t.Errorf("%d bytes, %d frames wait: %v", got, frames, o.numbers())
	}
	if offer(numbered(1, wire.TypeLatest, 9, 90)) || fmt.Sprint(o.numbers()) != "[1:1 1:9]" {
		t.Errorf("a shorter one was not taken: %v", o.numbers())
	}
	o.add(t, numbered(1, wire.TypeLatest, 12, 200)) // it is the client's own
	if before, _ = o.Depth(); before <= 700 || fmt.Sprint(o.numbers()) != "[1:1 1:12]" {
		t.Errorf("%d bytes wait: %v", before, o.numbers())
	}
}

// Whatever is queued, and however much of it the socket takes now and then:
// frames that must be kept come out in order and whole, a newer latest never
// comes before an older one of its key, and none passes a kept frame of its room
// that was queued before it.
func TestOutboxOrder(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		o := still(Limits{})
		var stream []byte
		var n uint32
		take := func(most int) {
			for !o.emptyLocked() && most > 0 {
				p, s := o.gatherLocked()
				k := min(most, len(p))
				stream = append(stream, p[:k]...)
				s.drop()
				o.forgetLocked(k)
				most -= k
			}
		}
		types := []wire.Type{wire.TypeMessage, wire.TypeLatest, wire.TypeEphemeral}
		for range rapid.IntRange(1, 60).Draw(t, "steps") {
			if rapid.IntRange(0, 3).Draw(t, "what") == 0 {
				take(rapid.IntRange(1, 100).Draw(t, "bytes"))
				continue
			}
			n++
			f := numbered(wire.Handle(rapid.IntRange(1, 2).Draw(t, "room")), rapid.SampledFrom(types).Draw(t, "type"), n, rapid.IntRange(4, 90).Draw(t, "size"))
			o.put(f)
			f.Release()
		}
		take(1 << 30)
		if o.backlog != nil {
			t.Fatalf("left: %+v", o.backlog)
		}
		checkOrder(t, stream, n)
	})
}

func checkOrder(t *rapid.T, b []byte, n uint32) {
	kept := map[wire.Handle]uint32{}
	newest := map[frameID]uint32{}
	for len(b) > 0 {
		size := int(b[1])
		msg := b[2 : 2+size]
		b = b[2+size:]
		m, err := wire.DecodeMessage(msg)
		if err != nil {
			t.Fatalf("torn frame: %v", err)
		}
		i := binary.BigEndian.Uint32(m.Payload)
		switch m.Type {
		case wire.TypeMessage:
			if i <= kept[m.Handle] {
				t.Fatalf("message %d of room %d after %d", i, m.Handle, kept[m.Handle])
			}
			for s, l := range newest {
				if s.handle == m.Handle && l > i {
					t.Fatalf("latest %d came before message %d", l, i)
				}
			}
			kept[m.Handle] = i
		case wire.TypeLatest:
			s := frameID{handle: m.Handle, key: m.Key}
			if i <= newest[s] {
				t.Fatalf("latest %d after %d", i, newest[s])
			}
			newest[s] = i
		}
	}
}

func TestSyncThatJustFitsLeavesSpaceBehindIt(t *testing.T) {
	f := FrameOf(wire.Message{Type: wire.TypeMessage, Payload: make([]byte, 8)}.Append(nil))
	defer f.Release()
	o := still(Limits{})
	limit := o.limits().OutboxFrames
	for i := range 2 * limit {
		if _, over := o.offer(f, i < limit*3/4); over {
			t.Fatalf("frame %d does not fit", i)
		}
	}
}

func TestOverflowIsBounded(t *testing.T) {
	first, second := still(Limits{}), still(Limits{})
	srv := first.c.srv
	second.c.srv = srv
	f := FrameOf(wire.Message{Type: wire.TypeMessage, Payload: make([]byte, 60<<10)}.Append(nil))
	defer f.Release()
	fill := func(o *Outbox) int {
		for over := false; !over; {
			_, over = o.offer(f, true)
		}
		bytes, _ := o.Depth()
		return bytes
	}
	if got := fill(first); got < peer.MaxSync || got > maxOverflow+srv.limits.OutboxBytes {
		t.Errorf("%d bytes wait for one socket", got)
	}
	first.close()
	if left := srv.overflows.Swap(maxOverflows); left != 0 {
		t.Errorf("%d bytes count for a closed socket", left)
	}
	if got := fill(second); got > srv.limits.OutboxBytes {
		t.Errorf("%d bytes wait although the gateway has no space", got)
	}
}
