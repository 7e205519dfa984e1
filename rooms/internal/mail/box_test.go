package mail

import (
	"fmt"
	"reflect"
	"testing"
	"time"

	"github.com/fxamacker/cbor/v2"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/wire"
)

// sink accepts every message, and stores immediately.
type sink struct {
	box      *Box
	now      time.Time
	received int
}

func newSink() *sink {
	s := &sink{now: time.Unix(1e9, 0)}
	s.box = New(Address{"k/hub", 1}, s, 0)
	return s
}

func (s *sink) Epoch() wire.Epoch { return 1 }
func (s *sink) Now() time.Time    { return s.now }

func (s *sink) Commit(e Event) bool {
	if s.box.Apply(&e); e.Kind == Received {
		s.received++
	}
	return true
}

func (s *sink) handle(p *Packet) []*Packet {
	s.box.Handle(p)
	s.box.Stored(s.box.Mark())
	return s.box.Packets()
}

func (s *sink) batchOf(sender int) *Packet {
	return &Packet{
		From: Address{wire.RoomID(fmt.Sprint("k/", sender)), 1}, To: Address{Room: "k/hub"},
		Attempt: Attempt{Stamp: s.now.UnixMilli(), Bound: 1, Last: 1}, Messages: []Message{{N: 1}},
	}
}

func releaseOf(batch *Packet) *Packet {
	return &Packet{Flags: Release, From: batch.From, To: batch.To, Attempt: batch.Attempt, Last: 1}
}

func TestPastSendersLeaveOnlyAFloor(t *testing.T) {
	const senders = 20_000
	s := newSink()
	first := s.batchOf(0)
	for n := range senders {
		batch := s.batchOf(n)
		s.handle(batch)
		s.handle(releaseOf(batch))
		s.now = s.now.Add(5 * time.Millisecond)
	}
	s.now = s.now.Add(forgetAfter)
	s.box.Packets()
	saved, err := cbor.Marshal(s.box.Save())
	if err != nil || len(saved) > 16 || len(s.box.in.senders) > 0 || s.box.Busy() || !s.box.Next().IsZero() {
		t.Errorf("it has %d senders and saves %d bytes: %v", s.box.Senders(), len(saved), err)
	}
	if acks := s.handle(first); s.received != senders || len(acks) != 1 || !acks[0].Is(Stale) {
		t.Errorf("after a delayed duplicate it has received %d messages, and responds %+v", s.received, acks)
	}
}

func TestInboxLimitsItsSenders(t *testing.T) {
	s := newSink()
	for n := range maxSenders {
		s.handle(s.batchOf(n))
	}
	if acks := s.handle(s.batchOf(maxSenders)); s.received != maxSenders || len(acks) != 1 || !acks[0].Is(Busy) {
		t.Fatalf("it has received %d messages, and responds %+v", s.received, acks)
	}
	s.handle(releaseOf(s.batchOf(0)))
	if s.handle(s.batchOf(maxSenders)); s.received != maxSenders+1 {
		t.Error("it accepts no other sender after a release")
	}
}

// A sender that waits for a deferred outcome repeats its release, to learn whether the target still exists.
func TestOnlyAnotherIncarnationRespondsToAProbe(t *testing.T) {
	s := newSink()
	probe := releaseOf(s.batchOf(0))
	probe.Flags |= Retry
	if acks := s.handle(probe); len(acks) != 0 {
		t.Errorf("the target responds %+v", acks[0])
	}
	probe.Attempt.Bound++
	if acks := s.handle(probe); len(acks) != 1 {
		t.Errorf("another incarnation sends %d packets, want 1", len(acks))
	}
}

func FuzzDecodePacket(f *testing.F) {
	batch := newSink().batchOf(1)
	f.Add(batch.Append(nil))
	f.Add(batch.Return(Unreachable, "why").Append(nil))
	f.Add((&Packet{Flags: Ack | Hurry, From: batch.From, To: Address{"k/hub", 1}, Outcomes: []Outcome{{Seq: 2, N: 1, Data: []byte("x")}}}).Append(nil))
	f.Fuzz(func(t *testing.T, b []byte) {
		p, err := DecodePacket(b)
		if err != nil {
			return
		}
		if again, err := DecodePacket(p.Append(nil)); err != nil || !reflect.DeepEqual(again, p) {
			t.Fatalf("%+v becomes %+v, %v", p, again, err)
		}
		s := newSink()
		if err := s.box.Send(s.now, p.From.Room, Game, nil); err != nil {
			t.Fatal(err)
		}
		s.handle(p)
	})
}

func TestStuckTargetsDoNotBlockOthers(t *testing.T) {
	for _, size := range []int{0, rooms.MaxMessageBytes} {
		s := newSink()
		fill := func(to wire.RoomID) (sent int) {
			for s.box.Send(s.now, to, Game, make([]byte, size)) == nil {
				sent++
			}
			return sent
		}
		half := fill("k/broken-1")
		if fill("k/broken-2") != half || fill("k/healthy") != 0 {
			t.Fatalf("two targets do not fill the outbox with messages of %d bytes", size)
		}
		s.now = s.now.Add(stuckAfter + time.Millisecond)
		if got := fill("k/healthy"); got != half || fill("k/broken-1") != 0 {
			t.Errorf("beside stuck targets, another takes %d messages of %d bytes, want %d", got, size, half)
		}
		for n := range 4 {
			s.now = s.now.Add(2 * stuckAfter)
			fill(wire.RoomID(fmt.Sprint("k/", n)))
		}
		if s.box.Len() != 4*half {
			t.Errorf("the outbox has %d messages of %d bytes, want %d", s.box.Len(), size, 4*half)
		}
	}
}

// exchange sends a message from one box to another, whose store takes the given time, and lets both come to rest. It returns
// the number of packets.
func exchange(t *testing.T, from, to *sink, store time.Duration) (packets int) {
	if err := from.box.Send(from.now, to.box.self.Room, Game, nil); err != nil {
		t.Fatal(err)
	}
	var sent, acks []*Packet
	for elapsed := time.Duration(0); elapsed < 5*time.Second; elapsed += 20 * time.Millisecond {
		from.now = from.now.Add(20 * time.Millisecond)
		to.now = from.now
		for _, p := range acks {
			from.box.Handle(p)
		}
		if elapsed >= store {
			from.box.Stored(from.box.Mark())
		}
		acks, sent = to.box.Packets(), from.box.Packets()
		for _, p := range sent {
			acks = append(acks, to.handle(p)...)
		}
		packets += len(sent) + len(acks)
	}
	return packets
}

func TestAMessageTakesThreePackets(t *testing.T) {
	from, to := newSink(), newSink()
	to.box = New(Address{"k/new", wire.Incarnation(to.now.UnixMilli())}, to, 0)
	got := []int{exchange(t, from, to, 0), exchange(t, from, to, 0), exchange(t, from, to, minRetry-30*time.Millisecond)}
	if want := []int{5, 3, 3}; !reflect.DeepEqual(got, want) || to.received != 3 { // at first, it must bind to the new room
		t.Errorf("%d messages took %v packets, want %v", to.received, got, want)
	}
	if from.box.Busy() || to.box.Busy() || len(to.box.in.senders) > 0 {
		t.Error("the boxes have not come to rest")
	}
}

func TestAReleaseLeavesNoTimer(t *testing.T) {
	s := newSink()
	s.handle(s.batchOf(0))
	if s.handle(releaseOf(s.batchOf(0))); !s.box.Next().IsZero() {
		t.Errorf("the room must wake up after %v", s.box.Next().Sub(s.now))
	}
}
