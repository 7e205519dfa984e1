// Package meter measures how long a player waits for its inputs and transfers, from the frames that any client
// receives. It sends nothing: a probe would wake rooms and flush queues in which an ordinary input waits.
//
// An input's latency ends with the first output, a state or a message, that the room produced after applying it. No
// frame names that output, but acks confine it, because a room keeps these rules:
//
//  1. An ack leaves after its input was applied, behind the output of the same step.
//  2. A room sends the acks of all its members together, in a flush. So an input was applied after the last flush that
//     did not acknowledge it.
//  3. A room holds acks back only for ackHold after a flush.
//
// Together they give a window of at most maxWindow that ends at the ack, wherever the input was delayed. Usually one
// output remains. If several do, the windows of other recent inputs decide; see [precedents]. A wrong decision
// costs one tick at 20 Hz, and never more than the window. Missing knowledge moves the window later, and so can only raise the
// result: a flush that no bot has seen, or the lag of an ack that comes without a state.
package meter

import (
	"sync"
	"time"

	"github.com/limpet-games/limpet/wire"
)

const (
	// ackHold is the protocol's interval between acks.
	ackHold = 100 * time.Millisecond
	// maxWindow adds half a tick at 20 Hz, because a flush takes the tick that is nearest to its time.
	maxWindow = ackHold + 25*time.Millisecond
	// sameStep is how far apart the frames of one step of a room may arrive.
	sameStep = 2 * time.Millisecond
	// resolution is that of a state's version.
	resolution = time.Millisecond
)

// Kind is a kind of measurement.
type Kind int

const (
	Input           Kind = iota // from an input to the first output that follows it
	Transfer                    // from the input or request that causes a transfer to the next room's first state
	UnaskedTransfer             // from the redirect to that state, if no input caused the transfer
)

// Meter holds what the bots of a program know together. It is safe for concurrent use.
type Meter struct {
	record     func(Kind, time.Duration)
	precedents precedents

	mu    sync.Mutex
	rooms map[wire.RoomID]*room // those with a Member
}

// room is a room that has bots.
type room struct {
	id      wire.RoomID
	members int // guarded by Meter.mu
	flushes flushLog
}

// New returns a Meter whose members call record with each measurement.
func New(record func(Kind, time.Duration)) *Meter {
	return &Meter{record: record, rooms: map[wire.RoomID]*room{}}
}

func (m *Meter) enter(id wire.RoomID) *room {
	m.mu.Lock()
	defer m.mu.Unlock()
	r := m.rooms[id]
	if r == nil {
		r = &room{id: id}
		m.rooms[id] = r
	}
	r.members++
	return r
}

func (m *Meter) exit(r *room) {
	m.mu.Lock()
	defer m.mu.Unlock()
	r.members--
	if r.members == 0 {
		delete(m.rooms, r.id)
	}
}
