package mail

import (
	"cmp"
	"slices"
	"time"

	"github.com/limpet-games/limpet/wire"
)

// Room is what a Box needs from its room.
type Room interface {
	// Epoch returns the room's current epoch, which a replay must reproduce.
	Epoch() wire.Epoch
	// Now returns the current time, which never decreases.
	Now() time.Time
	// Commit records an event, passes it to Box.Apply, and handles it. It returns false if the room has failed.
	Commit(e Event) bool
}

// Gate is implemented by rooms that must prepare for some messages.
type Gate interface {
	// Ready reports whether the room can accept the first of the next messages of p now. If not, the sender repeats them.
	// The room may also retain p, and pass it to Box.Handle again.
	Ready(p *Packet, next []Message) bool
	// ScreenMessage precedes Ready. It returns the event to commit for a message of p, or why the message must wait.
	ScreenMessage(p *Packet, m *Message, e Event) (_ Event, held string)
	// ScreenOutcome does the same for the outcome of a message. fresh is set if its author has just transmitted it.
	ScreenOutcome(sent *Message, e Event, fresh bool) (_ Event, held string)
}

// Box is the outbox and inbox of one instance of a room. It is not safe for concurrent use. Its methods, except
// Handle and Packets, may be called from within Room.Commit.
type Box struct {
	self Address
	room Room

	author   uint64
	restored int // messages and outcomes, which may have other authors

	state, stored summary
	changed       bool // since the last Mark
	urgent        bool // something waits for the next Mark to be stored
	awaited       bool // a player waits for that in turn

	out  outbox
	in   inbox
	send []*Packet // ready to be sent
	next time.Time // no timer is due before this; zero if there is none
}

// summary is the state of a box apart from its lanes and senders.
type summary struct {
	version uint64 // of the next Mark in Box.state, and of the last stored one in Box.stored
	last    uint64 // the last number given to a message, an outcome or anything else
	stamp   int64
	closed  bool
}

// New returns an empty box. It rejects attempts with stamps up to floor.
func New(self Address, room Room, floor int64) *Box {
	return &Box{
		self: self, room: room, state: summary{version: 1},
		out: outbox{lanes: map[wire.RoomID]*lane{}},
		in:  inbox{senders: map[Address]*sender{}, floor: floor},
	}
}

// Number returns a number that this incarnation has not used. Numbers follow the epoch, so they do not repeat even if
// the store has lost the last ones.
func (b *Box) Number() uint64 {
	b.state.last = max(b.state.last, firstNumber(b.room.Epoch())) + 1
	b.changed = true
	return b.state.last
}

// LastNumber returns the last result of Number. Right after Send, that is the number of its message.
func (b *Box) LastNumber() uint64 { return b.state.last }

func firstNumber(epoch wire.Epoch) uint64 { return uint64(epoch) << 10 }

// SkipToEpoch makes Number continue as it would in a later epoch. It returns false if the box is past that point.
func (b *Box) SkipToEpoch(epoch wire.Epoch) bool {
	if n := firstNumber(epoch); n > b.state.last {
		b.state.last, b.changed = n, true
	}
	return b.state.last == firstNumber(epoch)
}

// Handle handles a packet for this room. It does not retain p's data.
func (b *Box) Handle(p *Packet) {
	switch {
	case p.Returned != 0 && p.From != b.self:
	case p.Returned != 0 && p.Is(Ack):
		b.ackReturned(p)
	case p.Returned != 0:
		b.batchReturned(p)
	case p.Is(Ack) && p.To != b.self:
		b.send = append(b.send, p.Return(Gone, ""))
	case p.Is(Ack):
		b.handleAck(p)
	default:
		b.handleBatch(p)
	}
}

// Apply applies an event. For Resolved it returns the message, and false if there is no such message.
func (b *Box) Apply(e *Event) (sent Message, ok bool) {
	switch e.Kind {
	case Received:
		b.accept(e.Peer, e.N, e.Stamp)
	case Resolved:
		return b.resolve(e.Peer, e.N, e.Code)
	case Bound:
		b.bind(e.Peer, e.Stamp)
	case Confirmed:
		b.dropOutcomes(e.Peer, e.N)
	case Released:
		b.release(e.Peer, e.Stamp)
	}
	return Message{}, false
}

// Sent returns a message that has no final outcome yet.
func (b *Box) Sent(to wire.RoomID, n uint64) (Message, bool) {
	if l := b.out.lanes[to]; l != nil {
		if list, i := l.find(n); list != nil {
			return (*list)[i], true
		}
	}
	return Message{}, false
}

// Close makes the box reject further messages, and stop waiting for deferred outcomes. The room must not end in the
// store while the box is Busy.
func (b *Box) Close() {
	b.state.closed, b.changed, b.urgent = true, true, true
	for _, l := range b.sortedLanes() {
		for i, m := range slices.Backward(l.open) {
			if !m.OfGame() { // the game's stay for the room's return, and keep no lane busy
				b.out.remove(l, &l.open, i)
			}
		}
		b.touchLane(l)
		b.rest(l)
	}
	for _, s := range b.sortedSenders() {
		b.touchSender(s)
	}
}

// Busy reports whether the box has exchanges in progress, for which its room must stay in memory.
func (b *Box) Busy() bool {
	if senders := len(b.in.senders) - b.in.released; senders > b.in.archived || senders > 0 && b.state.closed {
		return true
	}
	return len(b.out.lanes) > b.out.parked || !b.in.renewalDue.IsZero() && !b.state.closed
}

// Owes reports whether the box has work that no other room would start it for after a crash.
func (b *Box) Owes() bool { return b.out.pending > 0 || b.in.late > 0 || b.state.closed && b.Busy() }

// Changed reports whether the box has changed since the last Mark.
func (b *Box) Changed() bool { return b.changed }

// Urgent reports whether packets wait for a change that no Mark covers yet.
func (b *Box) Urgent() bool { return b.urgent }

// Awaited reports whether a player waits for the packets that make the box Urgent; see Await.
func (b *Box) Awaited() bool { return b.awaited }

// Mark is a point in a box's history.
type Mark struct {
	summary
	lanes   []markedLane
	senders []markedSender
}

type markedLane struct {
	*lane
	view laneView
}

type markedSender struct {
	*sender
	view senderView
}

// Mark returns the current point. Every mark must be passed to Stored, in order, once its state or a later one is
// stored.
func (b *Box) Mark() Mark {
	m := Mark{summary: b.state}
	for _, l := range b.out.touched {
		m.lanes = append(m.lanes, markedLane{l, l.view})
	}
	for _, s := range b.in.touched {
		m.senders = append(m.senders, markedSender{s, s.view})
	}
	b.out.touched, b.in.touched = empty(b.out.touched), empty(b.in.touched)
	b.state.version++
	b.changed, b.urgent, b.awaited = false, false, false
	return m
}

// Stored records that the box is stored as of m.
func (b *Box) Stored(m Mark) {
	b.stored = m.summary
	for _, l := range m.lanes {
		l.stored = l.view
		b.out.schedule(l.lane)
	}
	for _, s := range m.senders {
		s.stored = s.view
		b.in.schedule(s.sender)
	}
}

// Packets returns the packets to send now. Call it after each batch of other calls, and at Next. It may make the box
// Urgent.
func (b *Box) Packets() []*Packet {
	if !b.next.IsZero() && !b.room.Now().Before(b.next) {
		b.sweep()
	} else if len(b.in.expiring) > 0 {
		b.forgetReleased()
	}
	for _, s := range b.in.ready { // before messages, which may refer to the outcomes
		s.scheduled = false
		b.acknowledge(s)
	}
	for _, l := range b.out.ready {
		l.scheduled = false
		b.transmit(l)
	}
	b.in.ready, b.out.ready = empty(b.in.ready), empty(b.out.ready)
	send := b.send
	b.send = nil
	return send
}

// Next returns when Packets must be called next, or zero.
func (b *Box) Next() time.Time { return b.next }

// after returns the time of a timer that is due after d.
func (b *Box) after(d time.Duration) time.Time {
	due := b.room.Now().Add(d)
	b.wakeAt(due)
	return due
}

func (b *Box) wakeAt(due time.Time) {
	if !due.IsZero() && (b.next.IsZero() || due.Before(b.next)) {
		b.next = due
	}
}

// sweepCost spaces the sweeps of a box with many peers: it is the least time between them, per peer.
const sweepCost = 5 * time.Microsecond

// sweep runs the timers that are due.
func (b *Box) sweep() {
	b.next = time.Time{}
	b.forgetReleased()
	b.sweepSenders()
	b.sweepLine()
	b.sweepLanes()
	if least := b.room.Now().Add(time.Duration(len(b.out.lanes)+len(b.in.senders)+len(b.in.line.waiters)) * sweepCost); !b.next.IsZero() && b.next.Before(least) {
		b.next = least
	}
}

// backoff returns the delay before the next retry of something that has made no progress since the given time.
func (b *Box) backoff(since time.Time, least, most time.Duration) time.Duration {
	return min(max(b.room.Now().Sub(since)/2, least), most)
}

func (b *Box) sortedLanes() []*lane {
	list := make([]*lane, 0, len(b.out.lanes))
	for _, l := range b.out.lanes {
		list = append(list, l)
	}
	slices.SortFunc(list, compareLanes)
	return list
}

func compareLanes(x, y *lane) int { return cmp.Compare(x.room, y.room) }

// sortedSenders returns the senders that are not released.
func (b *Box) sortedSenders() []*sender {
	list := make([]*sender, 0, len(b.in.senders)-b.in.released)
	for _, s := range b.in.senders {
		if !s.released {
			list = append(list, s)
		}
	}
	slices.SortFunc(list, compareSenders)
	return list
}

func compareSenders(x, y *sender) int {
	return cmp.Or(cmp.Compare(x.from.Room, y.from.Room), cmp.Compare(x.from.Incarnation, y.from.Incarnation))
}

// empty returns list without its elements, for reuse.
func empty[T any](list []T) []T {
	clear(list)
	return list[:0]
}
