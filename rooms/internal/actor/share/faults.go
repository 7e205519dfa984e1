package share

import (
	"slices"
	"time"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/internal/base/state/statesync"
	"github.com/limpet-games/limpet/wire"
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
	crowded     error                         // of a view that it could not send in full
	comparisons uint64                        // total count
}

// ownFaults tracks the faults that affect only one member.
type ownFaults struct {
	eyeFailed, eyeReported bool      // its Eye panicked in the last comparison; that has been reported
	crowded                bool      // its last private part lacked rows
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
func (s *Sync) noteFaults(now []statesync.Fault) {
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
func (s *Sync) announceFaults() {
	x := &s.faults
	x.comparisons++
	x.due = slices.DeleteFunc(x.due, func(f statesync.Fault) bool {
		if s.room.Wall().Sub(x.told[f]) < faultEvery {
			return false
		}
		x.told[f] = s.room.Wall()
		s.eachViewer(func(g *Gateway, v *view) { s.tellFault(g, v, f, g.Port.SendAhead) })
		return true
	})
	if x.eyeFailed || slices.ContainsFunc(x.present, s.shadow.Private) {
		s.eachViewer(s.announceOwnFaults)
	}
}

// announceOwnFaults reports the faults that newly affect one member, even if
// other members already had them.
func (s *Sync) announceOwnFaults(g *Gateway, v *view) {
	if v.eyeFailed && !v.eyeReported {
		v.eyeReported = true
		s.tellFault(g, v, noEye, g.Port.SendAhead)
	}
	switch {
	case !s.shadow.Affects(v.ID):
	case v.comparison+1 >= s.faults.comparisons && !v.toldAt.IsZero():
		v.comparison = s.faults.comparisons
	case s.room.Wall().Sub(v.toldAt) >= faultEvery:
		for _, f := range s.faults.present {
			if s.shadow.Private(f) && !f.Harmless() {
				s.tellFault(g, v, f, g.Port.SendAhead)
			}
		}
	}
}

// noteCrowd reports a view that lacks rows of a Near to the game's developer and to the operator.
func (s *Sync) noteCrowd(f statesync.Fault) {
	if s.faults.crowded == nil {
		s.faults.crowded = f
		s.countOmission(func() error { return f })
	}
}

// announceCrowd tells a member whose private part is about to be sent if that newly lacks rows.
func (s *Sync) announceCrowd(g *Gateway, v *view, send func(kind peer.Kind, head, tail []byte)) {
	f, crowded := v.Crowded()
	if crowded {
		s.noteCrowd(f)
	}
	if crowded && (!v.crowded || v.owed) {
		s.tellFault(g, v, f, send)
	}
	v.crowded = crowded
}

// eachViewer calls do for each connected member that is not owed a full state.
func (s *Sync) eachViewer(do func(*Gateway, *view)) {
	for _, g := range s.gateways {
		for i := range g.views {
			if v := &g.views[i]; !v.owed {
				do(g, v)
			}
		}
	}
}

// tellFaults reports all current faults to a member that is getting a full
// state.
func (s *Sync) tellFaults(g *Gateway, v *view) {
	for _, f := range s.faults.present {
		s.tellFault(g, v, f, g.Port.Send)
	}
	if v.eyeReported = v.eyeFailed; v.eyeFailed {
		s.tellFault(g, v, noEye, g.Port.Send)
	}
}

// tellFault sends the error for a fault to a member, if it affects that member.
func (s *Sync) tellFault(g *Gateway, v *view, f statesync.Fault, send func(kind peer.Kind, head, tail []byte)) {
	switch {
	case f.Harmless():
		return
	case s.shadow.Private(f):
		if !s.shadow.Affects(v.ID) {
			return
		}
		v.comparison, v.toldAt = s.faults.comparisons, s.room.Wall()
	}
	frame := wire.ErrorFrame{Handle: g.Handle, Error: wire.Error{Code: wire.CodeBadState, Text: f.Error()}}
	head := peer.AppendTell(s.out.Head[:0], peer.Who{Handle: g.Handle, Member: v.id(), Generation: v.gen})
	send(peer.KindTell, head, frame.Append(nil))
}
