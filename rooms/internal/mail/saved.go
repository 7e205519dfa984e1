package mail

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/wire"
)

// Saved is a box in a checkpoint. It shares memory with the box, so encode it before the box changes.
type Saved struct {
	Last    uint64        `cbor:"1,keyasint,omitempty"`
	Stamp   int64         `cbor:"2,keyasint,omitempty"`
	Floor   int64         `cbor:"3,keyasint,omitempty"`
	Lanes   []savedLane   `cbor:"4,keyasint,omitempty"`
	Senders []savedSender `cbor:"5,keyasint,omitempty"`
	Author  uint64        `cbor:"20,keyasint,omitempty"` // of all messages and outcomes but Others
	Others  []savedAuthor `cbor:"21,keyasint,omitempty"` // by N
	Build   string        `cbor:"22,keyasint,omitempty"` // that has saved it; set by the room
}

type savedLane struct {
	_             struct{} `cbor:",toarray"`
	Room          wire.RoomID
	Bound         wire.Incarnation
	Pending, Open []Message
}

type savedSender struct {
	_           struct{} `cbor:",toarray"`
	Room        wire.RoomID
	Incarnation wire.Incarnation
	Last        uint64
	Stamp       int64
	Outcomes    []Outcome
}

// Empty reports whether s holds nothing but counters. A room can start without those, if its floor is its new epoch.
func (s *Saved) Empty() bool { return s == nil || len(s.Lanes)+len(s.Senders) == 0 }

// Pending returns the number of messages that their targets have not acknowledged.
func (s *Saved) Pending() (n int) {
	if s != nil {
		for _, l := range s.Lanes {
			n += len(l.Pending)
		}
	}
	return n
}

// LastFrom returns the number of the last message that was accepted from a sender, or 0 if it has no record.
func (s *Saved) LastFrom(from Address) uint64 {
	for _, e := range s.Senders {
		if from == (Address{e.Room, e.Incarnation}) {
			return e.Last
		}
	}
	return 0
}

// Busy reports whether the room must run again before it may be deleted.
func (s *Saved) Busy() bool { return s != nil && (len(s.Senders) > 0 || s.Pending() > 0) }

// Save returns the box's state. Released senders are saved as if they were forgotten.
func (b *Box) Save() *Saved { return b.SaveIn(new(Saved)) }

// SaveIn is like Save, but fills and returns s, which must be new or Reset.
func (b *Box) SaveIn(s *Saved) *Saved {
	s.Last, s.Stamp, s.Floor = b.state.last, b.state.stamp, b.in.floor
	for _, e := range b.in.expiring {
		if e.released {
			s.Floor = max(s.Floor, e.stamp)
		}
	}
	if b.out.count > 0 {
		for _, l := range b.out.lanes {
			if len(l.pending)+len(l.open) > 0 {
				s.Lanes = append(s.Lanes, savedLane{Room: l.room, Bound: l.view.bound, Pending: l.pending, Open: l.open})
			}
		}
		slices.SortFunc(s.Lanes, func(x, y savedLane) int { return cmp.Compare(x.Room, y.Room) })
	}
	for _, e := range b.sortedSenders() {
		s.Senders = append(s.Senders, savedSender{
			Room: e.from.Room, Incarnation: e.from.Incarnation, Last: e.view.last, Stamp: e.stamp, Outcomes: e.outcomes,
		})
	}
	s.saveAuthors(b.author)
	return s
}

// Reset empties s, and keeps its own memory for reuse.
func (s *Saved) Reset() { *s = Saved{Lanes: empty(s.Lanes), Senders: empty(s.Senders)} }

// Restore returns the box that s describes. It sends nothing until a Mark is stored, because s itself may have come
// from another host's memory.
func Restore(self Address, room Room, s *Saved) (*Box, error) {
	b := New(self, room, s.Floor)
	b.state.last, b.state.stamp = s.Last, s.Stamp
	b.restored = s.restoreAuthors()
	for _, saved := range s.Lanes {
		if err := b.restoreLane(saved); err != nil {
			return nil, fmt.Errorf("messages for %.200q: %w", saved.Room, err)
		}
	}
	for _, saved := range s.Senders {
		if err := b.restoreSender(saved); err != nil {
			return nil, fmt.Errorf("messages from %.200q: %w", saved.Room, err)
		}
	}
	return b, nil
}

var errInvalid = errors.New("listed twice, out of order or too large")

func (b *Box) restoreLane(s savedLane) error {
	if _, err := wire.ParseRoom(string(s.Room)); err != nil {
		return err
	}
	if b.out.lanes[s.Room] != nil {
		return errInvalid
	}
	l := b.lane(s.Room)
	l.view.bound = s.Bound
	var prev uint64
	for i, m := range slices.Concat(s.Open, s.Pending) {
		if m.N <= prev || m.N > b.state.last || len(m.Data) > rooms.MaxMessageBytes {
			return errInvalid
		}
		if prev = m.N; i < len(s.Open) {
			b.out.add(l, &l.open, m)
		} else {
			b.out.add(l, &l.pending, m)
		}
	}
	b.touchLane(l)
	if l.due = b.after(minRetry); len(l.pending) > 0 {
		l.since, b.urgent = earlier(b.room.Now(), time.UnixMilli(l.pending[0].Sent)), true
	}
	b.rest(l)
	return nil
}

func (b *Box) restoreSender(saved savedSender) error {
	if _, err := wire.ParseRoom(string(saved.Room)); err != nil {
		return err
	}
	from := Address{saved.Room, saved.Incarnation}
	if b.in.senders[from] != nil {
		return errInvalid
	}
	s := b.sender(from)
	s.view.last, s.stamp, s.outcomes = saved.Last, saved.Stamp, saved.Outcomes
	for _, o := range s.outcomes {
		if o.Seq <= s.view.seq || o.Seq > b.state.last || o.N == 0 || len(o.Data) > rooms.MaxMessageBytes {
			return errInvalid
		}
		s.view.seq = o.Seq
		b.in.count(s, outcomeOverhead+len(o.Data))
	}
	if s.late = s.view.seq; s.late != 0 { // any of them may have been deferred
		b.in.late++
	}
	return nil
}

// Backlog describes the messages that wait for one room.
type Backlog struct {
	Room     wire.RoomID
	Pending  int       // not acknowledged
	Deferred int       // accepted, but without an outcome
	Since    time.Time // when the room last made progress
	Why      string
}

func (b *Box) backlog(l *lane) Backlog {
	d := Backlog{Room: l.room, Pending: len(l.pending), Deferred: len(l.open), Since: l.since, Why: cmp.Or(l.why, "no response")}
	switch {
	case l.held:
	case len(l.pending) == 0:
		d.Why = "it has deferred its reply"
	case l.pending[0].N > b.stored.last, l.renew != 0:
		d.Why = "this room is not saved yet"
	}
	return d
}

// Len returns the number of messages that have no outcome.
func (b *Box) Len() int { return b.out.count }

// Senders returns the number of rooms that have not released the inbox.
func (b *Box) Senders() int { return len(b.in.senders) - b.in.released }

// Slowest returns the backlog that has been without an acknowledgment for longest, if any has for a retry's time.
func (b *Box) Slowest() (d Backlog, ok bool) {
	if l := b.out.slowest; l != nil && len(l.pending) > 0 && b.room.Now().Sub(l.since) >= minRetry {
		return b.backlog(l), true
	}
	return d, false
}

// Backlogs returns all backlogs, the one without progress for longest first. They include the senders that the box waits
// for.
func (b *Box) Backlogs() (list []Backlog) {
	for _, l := range b.sortedLanes() {
		if len(l.pending)+len(l.open) > 0 {
			list = append(list, b.backlog(l))
		}
	}
	for _, s := range b.sortedSenders() {
		if b.state.closed || s.late != 0 || s.stalled || s.archived != "" {
			list = append(list, Backlog{Room: s.from.Room, Since: s.since, Why: cmp.Or(s.archived, "it has not confirmed this room's replies")})
		}
	}
	slices.SortStableFunc(list, func(x, y Backlog) int { return x.Since.Compare(y.Since) })
	return list
}
