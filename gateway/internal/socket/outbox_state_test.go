package socket

import (
	"fmt"
	"testing"

	"github.com/limpet-games/limpet/wire"
)

// stateFrame makes a frame of a room's state.
func stateFrame(n uint32, flags wire.StateFlags, size int, common bool) *Frame {
	f := FrameOf(wire.State{Handle: 1, Flags: flags, Version: wire.Version(n), Body: make([]byte, size)}.Append(nil))
	f.Common = common
	return f
}

// kinds lists the types of what waits, with the versions of states.
func (o *Outbox) kinds() (out []string) {
	names := map[wire.Type]string{
		wire.TypeMessage: "message", wire.TypeLatest: "latest", wire.TypeAck: "ack", wire.TypeState: "state", wire.TypeOwed: "owed",
	}
	for _, f := range o.queue {
		if f == nil {
			continue
		}
		name := names[f.typ()]
		if f.typ() == wire.TypeState {
			name += fmt.Sprint(f.b[2+13])
		}
		out = append(out, name)
	}
	return out
}

func TestNothingPassesState(t *testing.T) {
	for _, flags := range []wire.StateFlags{0, wire.StateCatchesUp} {
		o := still(Limits{})
		o.add(t, AckFrame(wire.Ack{Handle: 1}))
		o.add(t, numbered(1, wire.TypeLatest, 3, 8))
		o.add(t, stateFrame(1, flags, 8, true))
		o.add(t, numbered(1, wire.TypeLatest, 6, 8))
		o.add(t, AckFrame(wire.Ack{Handle: 1}))
		if got := fmt.Sprint(o.kinds()); got != "[state1 latest ack]" {
			t.Errorf("queue %s", got)
		}
	}
}

func TestWhatStateIsLeftOut(t *testing.T) {
	o := still(Limits{})
	left := func(wantWaits, wantLeft bool, want string) {
		t.Helper()
		waits, left := o.DropDeltas(1)
		if got := fmt.Sprint(o.kinds()); waits != wantWaits || left != wantLeft || got != want {
			t.Errorf("queue %s (%t, %t), want %s (%t, %t)", got, waits, left, want, wantWaits, wantLeft)
		}
	}
	message := func(n uint32) { t.Helper(); o.add(t, numbered(1, wire.TypeMessage, n, 8)) }
	message(1)
	left(false, false, "[message]")
	o.add(t, stateFrame(1, 0, 8, true))
	message(2)
	o.add(t, stateFrame(2, 0, 8, true))
	message(3)
	o.writing = false // the socket may have room
	left(true, false, "[message state1 message state2 message]")
	o.writing = true
	left(true, true, "[message owed message message]")
	o.add(t, stateFrame(3, wire.StateCatchesUp, 8, true))
	message(4)
	left(true, true, "[message owed message message state3 message owed]")
	o.add(t, stateFrame(4, wire.StateCatchesUp, 8, true))
	o.add(t, stateFrame(5, 0, 8, true))
	left(true, true, "[message owed message message state3 message owed state4 owed]")

	o = still(Limits{})
	o.add(t, stateFrame(1, 0, 8, true))
	o.off = 5 // half of it is out
	left(false, false, "[state1]")
	o.add(t, stateFrame(2, 0, 8, true))
	left(true, true, "[state1 owed]")
}

// What all see is there once, however many sockets it waits for; what one sees is there for it alone.
func TestOnlyAMembersOwnStateCounts(t *testing.T) {
	o := still(Limits{OutboxBytes: 100 << 10})
	o.add(t, numbered(1, wire.TypeMessage, 1, 8))
	before, _ := o.Depth()
	for i := range uint32(16) {
		o.add(t, stateFrame(i, wire.StateCatchesUp, wire.MaxPayload, true))
	}
	if bytes, frames := o.Depth(); bytes != before || frames != 17 {
		t.Errorf("%d frames count %d bytes, want %d", frames, bytes, before)
	}
	o.add(t, stateFrame(1, 0, wire.MaxPayload, false))
	if _, over := o.offer(stateFrame(1, 0, wire.MaxPayload, false), false); !over {
		t.Error("more of a member's own was taken than its outbox may hold")
	}
	for !o.emptyLocked() {
		p, s := o.gatherLocked()
		n := min(len(p), 50_000)
		s.drop()
		o.forgetLocked(n)
	}
	if o.backlog != nil {
		t.Errorf("%d bytes count when nothing waits", o.bytes)
	}
}
