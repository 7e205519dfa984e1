package gateway

import (
	"testing"
	"time"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/wire"
)

const tickLength = 50 * time.Millisecond

// pacedRoom is a member of a room that ticks at the multiples of tickLength on the gateway's clock.
type pacedRoom struct {
	t testing.TB
	n *node
	h *fakeHost
	p *player
	a attachment

	sent, arrived wire.Input
}

func newPacedRoom(t testing.TB) *pacedRoom {
	r := &pacedRoom{t: t, n: start(t), h: startHost(t, "h#1")}
	r.n.dir.put(r.h.at(room, 10))
	r.p = r.n.connect()
	_, r.a = r.p.join(r.h, 10)
	return r
}

func (r *pacedRoom) now() time.Duration { return time.Since(r.n.start) }

func (r *pacedRoom) deadline(e wire.Epoch, every time.Duration) {
	d := peer.Deadline{Handle: r.a.Handle, Epoch: e, At: r.now().Truncate(tickLength), Every: every}
	must(r.t, r.a.link.Send(peer.KindDeadline, d.Append(nil), nil))
}

func (r *pacedRoom) input(size int) {
	r.sent++
	r.p.send(input{Handle: r.a.Handle, N: r.sent, Payload: make([]byte, size)})
}

// waiting returns how many inputs have not reached the host, in virtual time. The others must have arrived in order.
func (r *pacedRoom) waiting() int {
	r.t.Helper()
	for networkOf(r.t).settle(); len(r.h.got) > 0; {
		if m := <-r.h.got; m.kind == peer.KindInput || m.kind == peer.KindRequest {
			r.arrived++
			if _, n, _, err := peer.DecodeInput(m.body); err != nil || n != r.arrived {
				r.t.Fatalf("input %d arrived in place of %d: %v", n, r.arrived, err)
			}
		}
	}
	return int(r.sent - r.arrived)
}

// afterTick sends a few inputs shortly after a tick, and reports whether the last one waits.
func (r *pacedRoom) afterTick() bool {
	time.Sleep(tickLength - r.now()%tickLength + time.Millisecond)
	waits := false
	for range 3 {
		r.input(1)
		waits = r.waiting() > 0
	}
	return waits
}

func TestInputsShareAWriteAndMakeTheirTick(t *testing.T) {
	simulate(t, func(t testing.TB) {
		r := newPacedRoom(t)
		r.deadline(10, tickLength)
		const step, ticks = 500 * time.Microsecond, 20
		time.Sleep(tickLength - r.now()%tickLength + step/2)
		writes := 0
		for i := range int(ticks * tickLength / step) {
			if i%19 == 0 { // over the ticks, at every distance from them
				r.input(1)
			}
			before := r.arrived
			if r.waiting() > 0 && tickLength-r.now()%tickLength < peer.DeadlineLead {
				t.Fatalf("an input waits %s before the tick", tickLength-r.now()%tickLength)
			}
			if r.arrived > before {
				writes++
			}
			time.Sleep(step - r.now()%step + step/2)
		}
		if writes > ticks*3/2 {
			t.Errorf("%d writes for %d inputs in %d ticks", writes, r.sent, ticks)
		}
	})
}

func TestInputsWaitOnlyWhileTheyMay(t *testing.T) {
	for name, end := range map[string]func(*pacedRoom){
		"withdrawn": func(r *pacedRoom) { r.deadline(10, 0) },
		"request": func(r *pacedRoom) {
			r.sent++
			r.p.send(wire.Request{Handle: r.a.Handle, N: r.sent})
		},
		"full batch": func(r *pacedRoom) {
			for range 8 {
				r.input(2 << 10)
			}
			r.input(1)
		},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(t testing.TB) {
				r := newPacedRoom(t)
				r.deadline(10, tickLength)
				if !r.afterTick() {
					t.Fatal("no input waits")
				}
				if end(r); r.waiting() > 0 {
					t.Error("inputs still wait")
				}
			})
		})
	}
}

func TestDeadlineMustBeCurrent(t *testing.T) {
	simulate(t, func(t testing.TB) {
		r := newPacedRoom(t)
		if r.afterTick() {
			t.Error("an input waits without a deadline")
		}
		if r.deadline(9, tickLength); r.afterTick() {
			t.Error("an input waits for an earlier instance of the room")
		}
		r.deadline(10, tickLength)
		if time.Sleep(peer.DeadlineLife); r.afterTick() {
			t.Error("an input waits for an expired deadline")
		}
	})
}

func TestBatchedInputsArrive(t *testing.T) {
	socketTest(t, func(t testing.TB) {
		r := newPacedRoom(t)
		r.deadline(10, tickLength)
		r.a.say(10, 1, "after the deadline")
		r.p.nextMessage(1)
		for range 20 {
			r.input(1)
		}
		for want := range r.sent {
			if _, n, _, err := peer.DecodeInput(r.h.next(peer.KindInput).body); err != nil || n != want+1 {
				t.Fatalf("input %d arrived in place of %d: %v", n, want+1, err)
			}
		}
	})
}
