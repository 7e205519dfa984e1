package actor

import (
	"slices"
	"time"

	"github.com/limpet-games/limpet/internal/state/statesync"
	"github.com/limpet-games/limpet/wire"
	"github.com/limpet-games/limpet/wire/peer"
)

// faults tracks the values that cannot be shared as declared. A member receives
// an error when a fault appears, and one for every current fault with a full
// state. The type of the state limits their number.
type faults struct {
	present     []statesync.Fault
	due         []statesync.Fault             // current faults not yet reported to members
	told        map[statesync.Fault]time.Time // when each fault was last reported
	eyeFailed   bool                          // Eye panicked in the last comparison
	unmarked    error                         // the marks that it found missing
	comparisons uint64                        // total count
}

// ownFaults tracks the faults that affect only one member.
type ownFaults struct {
	eyeFailed, eyeReported bool      // its Eye panicked in the last comparison; that has been reported
	comparison             uint64    // the last comparison with a reported fault in its Own entry
	toldAt                 time.Time // when that fault was reported
}

// faultEvery is the minimum interval between errors for an intermittent fault.
const faultEvery = time.Second

var (
	noState = []statesync.Fault{{Field: "Shared", Cause: statesync.NoState}}
	noEye   = statesync.Fault{Field: "Eye", Cause: statesync.NoEye}
)

// noteFaults records the faults of a comparison, and logs each the first time
// that it occurs.
func (s *stateSync) noteFaults(now []statesync.Fault) {
	x := &s.faults
	x.due = slices.DeleteFunc(x.due, func(f statesync.Fault) bool { return !slices.Contains(now, f) })
	for _, f := range now {
		if slices.Contains(x.present, f) {
			continue
		}
		x.due = append(x.due, f)
		if _, known := x.told[f]; known {
			continue
		}
		if x.told == nil {
			x.told = map[statesync.Fault]time.Time{}
		}
		x.told[f] = time.Time{}
		if f.Cause != statesync.NoState { // countOmission logs the cause
			s.room.Log().Warn("shared value cannot be sent as its type declares", "field", f.Field, "err", f)
		}
	}
	x.present = append(x.present[:0], now...)
}

// announceFaults reports new faults, ahead of the next delta, to the members
// that are not owed a full state.
func (s *stateSync) announceFaults() {
	x := &s.faults
	x.comparisons++
	x.due = slices.DeleteFunc(x.due, func(f statesync.Fault) bool {
		if s.room.wallTime().Sub(x.told[f]) < faultEvery {
			return false
		}
		x.told[f] = s.room.wallTime()
		s.eachViewer(func(q *port, v *view) { s.tellFault(q, v, f, q.Port.SendAhead) })
		return true
	})
	if x.eyeFailed || slices.ContainsFunc(x.present, s.shadow.Private) {
		s.eachViewer(s.announceOwnFaults)
	}
}

// announceOwnFaults reports the faults that newly affect one member, even if
// other members already had them.
func (s *stateSync) announceOwnFaults(q *port, v *view) {
	if v.eyeFailed && !v.eyeReported {
		v.eyeReported = true
		s.tellFault(q, v, noEye, q.Port.SendAhead)
	}
	switch {
	case !s.shadow.Affects(v.ID):
	case v.comparison+1 >= s.faults.comparisons && !v.toldAt.IsZero():
		v.comparison = s.faults.comparisons
	case s.room.wallTime().Sub(v.toldAt) >= faultEvery:
		for _, f := range s.faults.present {
			if s.shadow.Private(f) && !f.Harmless() {
				s.tellFault(q, v, f, q.Port.SendAhead)
			}
		}
	}
}

// eachViewer calls do for each connected member that is not owed a full state.
func (s *stateSync) eachViewer(do func(*port, *view)) {
	for _, q := range s.out.portList {
		for i, m := range q.members {
			if !m.owed && !q.discards() {
				do(q, &q.views[i])
			}
		}
	}
}

// tellFaults reports all current faults to a member that is getting a full
// state.
func (s *stateSync) tellFaults(q *port, v *view) {
	for _, f := range s.faults.present {
		s.tellFault(q, v, f, q.Port.Send)
	}
	if v.eyeReported = v.eyeFailed; v.eyeFailed {
		s.tellFault(q, v, noEye, q.Port.Send)
	}
}

// tellFault sends the error for a fault to a member, if it affects that member.
func (s *stateSync) tellFault(q *port, v *view, f statesync.Fault, send func(kind peer.Kind, head, tail []byte)) {
	code := wire.CodeBadState
	switch {
	case f.Cause == statesync.LongList:
		code = wire.CodeOldClient // gateways forward this code only to old clients
	case f.Harmless():
		return
	case s.shadow.Private(f):
		if !s.shadow.Affects(v.ID) {
			return
		}
		v.comparison, v.toldAt = s.faults.comparisons, s.room.wallTime()
	}
	frame := wire.ErrorFrame{Handle: q.Handle, Error: wire.Error{Code: code, Text: f.Error()}}
	head := peer.AppendTell(s.out.Head[:0], peer.Who{Handle: q.Handle, Member: wire.MemberID(v.ID), Generation: v.gen})
	send(peer.KindTell, head, frame.Append(nil))
}
