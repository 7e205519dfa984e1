package meter

import (
	"slices"
	"time"

	"github.com/limpet-games/limpet/wire"
)

// Member measures one membership at a time, through its transfers. Its methods take the events in the order of their
// arrival. It is not safe for concurrent use.
//
// An input moves from unacked, perhaps through unshown, to exactly one measurement. The exceptions are those that
// Redirected and Left describe.
type Member struct {
	meter *Meter
	stay
	transfer transfer
}

// stay is a member's time in one room.
type stay struct {
	room    *room // nil until Joined
	outputs outputs
	unacked []input   // by number; the client's buffer limits them
	unshown []unshown // oldest first, for at most maxStateHold
	causes  causes

	// ack is the last event, if that was an ack. Only the next event tells whether it belongs to a redirect.
	ack    ack
	hasAck bool
}

type input struct {
	n      wire.Input
	sent   time.Time
	action any
	timed  bool // a frame of its own ends its wait
}

// unshown is an input whose ack came before any output that reflects it. Either the room's next state is not due yet,
// or the input has changed nothing and the ack is its response.
type unshown struct {
	sent time.Time
	ack  frame
}

// NewMember returns a Member that is in no room.
func (m *Meter) NewMember() *Member { return &Member{meter: m} }

// Joined records the entry into a room, which may share state.
func (m *Member) Joined(id wire.RoomID, shares bool, at time.Time) {
	m.exit()
	m.room = m.meter.enter(id)
	if !shares {
		m.endTransfer(at)
	}
}

// Sent records an input. Inputs that ask for the same thing have equal actions, which must be comparable.
func (m *Member) Sent(n wire.Input, action any, at time.Time) {
	m.unacked = append(m.unacked, input{n: n, sent: at, action: action})
}

// Asked records a request, since it may cause a transfer. The caller times its response.
func (m *Member) Asked(n wire.Input, action any, at time.Time) {
	m.unacked = append(m.unacked, input{n: n, sent: at, action: action, timed: true})
}

// Failed records that the room has rejected an input.
func (m *Member) Failed(n wire.Input, at time.Time) {
	m.applyAck()
	if i := slices.IndexFunc(m.unacked, func(in input) bool { return in.n == n && !in.timed }); i >= 0 {
		m.unacked[i].timed = true
		m.meter.record(Input, at.Sub(m.unacked[i].sent))
	}
}

// State records a state that arrived lag later than the room's fastest.
func (m *Member) State(at time.Time, lag time.Duration) {
	m.applyAck()
	if len(m.unshown) > 0 {
		m.expire(at.Add(-lag - m.outputs.stateHold()))
	}
	for _, in := range m.unshown {
		m.meter.record(Input, at.Sub(in.sent))
	}
	m.unshown = m.unshown[:0]
	m.outputs.addState(at, lag)
	m.endTransfer(at)
}

// Message records a message.
func (m *Member) Message(at time.Time) {
	m.applyAck()
	m.outputs.add(m.outputs.frameAt(at))
}

// Acked records an ack.
func (m *Member) Acked(applied wire.Input, at time.Time) {
	m.applyAck()
	if m.room != nil {
		f := m.outputs.frameAt(at)
		m.ack, m.hasAck = ack{frame: f, applied: applied, previous: m.room.flushes.add(f.made)}, true
	}
}

// Attached records a resume, or a change of the room's host. It takes the place of the acks that were lost.
func (m *Member) Attached(applied wire.Input, at time.Time) {
	m.applyAck()
	m.take(applied, func(sent time.Time) {
		m.unshown = append(m.unshown, unshown{sent, frame{arrived: at, made: at}})
	})
}

// Sweep completes the measurements that wait for an event which has not come. Call it regularly.
func (m *Member) Sweep(now time.Time) {
	if now.Sub(m.ack.arrived) > ackHold {
		m.applyAck()
	}
	m.expire(now.Add(-maxStateHold))
}

// Left records that the room has confirmed a leave, or has closed. That ends the wait for the inputs without an ack.
// It is no measurement of those whose ack was not due yet.
func (m *Member) Left(at time.Time) {
	for _, waited := range m.Abandon(at) {
		if waited > ackHold {
			m.meter.record(Input, waited)
		}
	}
}

// Abandon ends the membership, and returns how long each input without a response has waited. An unfinished transfer
// counts with its time so far.
func (m *Member) Abandon(now time.Time) (waits []time.Duration) {
	m.applyAck()
	for _, in := range m.unacked {
		if !in.timed {
			waits = append(waits, now.Sub(in.sent))
		}
	}
	m.endTransfer(now)
	m.endStay()
	return waits
}

// applyAck measures the inputs that the last event has acknowledged, if that was an ack.
func (m *Member) applyAck() {
	if !m.hasAck {
		return
	}
	m.hasAck = false
	m.take(m.ack.applied, func(sent time.Time) {
		if out, ok := m.ack.response(sent, m.outputs.recent, &m.meter.precedents); ok {
			m.meter.record(Input, out.arrived.Sub(sent))
		} else {
			m.unshown = append(m.unshown, unshown{sent, m.ack.frame})
		}
	})
}

// take removes the inputs up to applied from unacked, and calls measure for those that are not timed otherwise.
func (m *Member) take(applied wire.Input, measure func(sent time.Time)) {
	m.unacked = slices.DeleteFunc(m.unacked, func(in input) bool {
		if in.n > applied {
			return false
		}
		m.causes.applied(in)
		if !in.timed {
			measure(in.sent)
		}
		return true
	})
}

// expire stops waiting for a state for the inputs that were acknowledged before a time.
func (m *Member) expire(before time.Time) {
	m.unshown = slices.DeleteFunc(m.unshown, func(in unshown) bool {
		expired := in.ack.made.Before(before)
		if expired {
			m.meter.record(Input, in.ack.arrived.Sub(in.sent))
		}
		return expired
	})
}

func (m *Member) endStay() {
	for _, in := range m.unshown {
		m.meter.record(Input, in.ack.arrived.Sub(in.sent))
	}
	m.exit()
	m.stay = stay{}
}

func (m *Member) exit() {
	if m.room != nil {
		m.meter.exit(m.room)
		m.room = nil
	}
}
