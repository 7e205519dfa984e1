// Package backlog collects the inputs that reach a room after an outage, and puts them back into the order and spacing in
// which they were sent.
//
// A client that resends inputs first reports their ages. The report's arrival minus an age is the time at which that input
// would have arrived without the outage, so no clocks need to agree, and inputs carry nothing extra while all is well.
//
// A [Backlog] keeps these invariants:
//
//  1. A member's held inputs have consecutive numbers, and leave in that order.
//  2. An input's time is neither before the outage nor after its arrival, whatever its client reports.
//  3. Nothing here is acknowledged or stored. If a held input is dropped, its client sends it again.
package backlog

import (
	"bytes"
	"iter"
	"slices"
	"time"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/rooms/internal/actor/deadline"
	"github.com/limpet-games/limpet/rooms/internal/actor/stream"
	"github.com/limpet-games/limpet/wire"
)

// Limits of the held inputs. Each counts as its payload plus overhead.
const (
	maxMemberBytes = 1 << 20
	maxRoomBytes   = 32 << 20 // beyond either limit, the sender's inputs are handled at once
	overhead       = 160
)

// maxTimes limits the reported times of one member.
const maxTimes = 2 * wire.MaxAges

// Kind is the type of a numbered frame.
type Kind uint8

// The kinds.
const (
	Plain Kind = iota
	Request
	Skip
	Leave
	StepAway
)

// Input is a numbered frame from a member's connection.
type Input struct {
	Port    stream.Port
	Who     peer.Who
	Kind    Kind
	N       wire.Input
	To      wire.Input   // a skip: its end; a request: the last one whose response the client has
	View    wire.Version // 0 if it has no view time
	Payload []byte
}

// Last returns the highest number that in uses.
func (in *Input) Last() wire.Input {
	if in.Kind == Skip {
		return in.To
	}
	return in.N
}

// Held is an input that has waited in a Backlog.
type Held struct {
	Input
	Sent time.Time // as reported, or else its arrival
	At   time.Time // its place among the ticks; zero if it is resent without a time, and so precedes all that have one
}

// Backlog has the reports and the held inputs of one wait. The zero value is empty. Times are room times.
type Backlog struct {
	senders  map[wire.MemberID]*sender
	bytes    int
	reported bool
}

type sender struct {
	cutOff time.Time                // the earliest time that it may report; zero if the outage has not affected it
	resent peer.InputMark           // the last input that it had sent before it was back
	times  map[wire.Input]time.Time // nil until it has reported
	listed wire.Input               // the highest number that it has reported
	held   []Held
	bytes  int
}

func (b *Backlog) sender(id wire.MemberID) *sender {
	if b.senders == nil {
		b.senders = map[wire.MemberID]*sender{}
	}
	if b.senders[id] == nil {
		b.senders[id] = new(sender)
	}
	return b.senders[id]
}

// Expect reports that a member is back, and may have sent inputs in vain since cutOff, up to resent.
func (b *Backlog) Expect(id wire.MemberID, cutOff time.Time, resent peer.InputMark) {
	s := b.sender(id)
	s.cutOff, s.resent = cutOff, resent
}

// Report records the ages of an expected member's inputs. A report can only be late, so the earliest time counts.
func (b *Backlog) Report(now time.Time, id wire.MemberID, ages iter.Seq2[wire.Input, time.Duration]) {
	s := b.senders[id]
	if s == nil || s.cutOff.IsZero() {
		return
	}
	if s.times == nil {
		s.times, b.reported = map[wire.Input]time.Time{}, true
	}
	for n, age := range ages {
		s.listed = max(s.listed, n)
		if len(s.times) < maxTimes {
			s.times[n] = deadline.Earlier(s.times[n], deadline.NotBefore(now.Add(-age), s.cutOff))
		}
	}
}

// Reported reports whether any client has sent ages.
func (b *Backlog) Reported() bool { return b.reported }

// Sent returns the time of a member's input n, which has arrived at the given time.
func (b *Backlog) Sent(id wire.MemberID, n wire.Input, arrived time.Time) time.Time {
	if s := b.senders[id]; s != nil {
		return deadline.Earlier(s.times[n], arrived)
	}
	return arrived
}

// Last returns the number of a member's last held input, or 0.
func (b *Backlog) Last(id wire.MemberID) wire.Input {
	if s := b.senders[id]; s != nil && len(s.held) > 0 {
		return s.held[len(s.held)-1].Last()
	}
	return 0
}

// Hold keeps a copy of a member's next input. It returns false if that would exceed a limit.
func (b *Backlog) Hold(now time.Time, in Input) bool {
	s, size := b.sender(in.Who.Member), overhead+len(in.Payload)
	if s.bytes+size > maxMemberBytes || b.bytes+size > maxRoomBytes {
		return false
	}
	in.Payload = bytes.Clone(in.Payload)
	s.held = append(s.held, Held{Input: in, Sent: now})
	s.bytes += size
	b.bytes += size
	return true
}

// Forget drops what a member's previous connection has sent.
func (b *Backlog) Forget(id wire.MemberID) {
	if s := b.senders[id]; s != nil {
		b.bytes -= s.bytes
		delete(b.senders, id)
	}
}

// Take removes the held inputs of the given members, and returns them by time. Ties keep the order of ids.
func (b *Backlog) Take(ids ...wire.MemberID) (all []Held) {
	for _, id := range ids {
		s := b.senders[id]
		if s == nil {
			continue
		}
		var at time.Time
		for _, h := range s.held {
			h.Sent = b.Sent(id, h.N, h.Sent)
			if s.hasTime(&h.Input) {
				at = deadline.NotBefore(h.Sent, at)
			}
			h.At = at
			all = append(all, h)
		}
		b.bytes -= s.bytes
		s.held, s.bytes = nil, 0
	}
	slices.SortStableFunc(all, func(x, y Held) int { return x.At.Compare(y.At) })
	return all
}

// hasTime reports whether an input's time was reported, or the input is new, so that its arrival is its time.
func (s *sender) hasTime(in *Input) bool {
	switch {
	case in.Kind == Skip:
		return false
	case s.times != nil: // the report lacks inputs that the client has replaced since it sent them
		return in.N > s.listed || !s.times[in.N].IsZero()
	}
	return s.resent.Known() && !s.resent.After(in.N-1)
}
