package actor

import (
	"errors"
	"fmt"
	"math/bits"
	"slices"

	"github.com/limpet-games/limpet/internal/state/statesync"
	"github.com/limpet-games/limpet/rooms/internal/panics"
)

// compareState compares the shared state with the shadow, and reports whether
// that succeeded. After a failure, members keep the previous state and the room
// continues.
func (s *stateSync) compareState() bool {
	if s.shadow == nil {
		s.shadow = statesync.NewShadow(s.plan, s.members)
	}
	s.stale, s.hasOutput = false, false
	if s.failure = s.room.callReadOnly(s.compareFunc); s.failure != nil {
		s.countOmission(func() error { return s.failure })
		s.noteFaults(noState)
		return false
	}
	s.noteFaults(s.shadow.Faults())
	if slices.ContainsFunc(s.faults.present, statesync.Fault.Omits) {
		s.countOmission(s.faultError)
	}
	return true
}

// faultError returns the harmful faults of the last comparison, or nil.
func (s *stateSync) faultError() error {
	all := []error{s.failure}
	for _, f := range s.faults.present {
		switch {
		case f.Harmless() || f.Cause == statesync.NoState:
		case f.Cause == statesync.NoPosition:
			all = append(all, fmt.Errorf("%w: %v", f, s.shadow.Panicked()))
		default:
			all = append(all, f)
		}
	}
	return errors.Join(all...)
}

// countOmission counts a failed or incomplete update. It calls why and logs the
// result only when the count reaches a power of two.
func (s *stateSync) countOmission(why func() error) {
	n := &s.shown.LeftOut
	if *n++; bits.OnesCount64(*n) == 1 {
		s.room.Log().Error("state sync failed or omitted a value", "err", why(), "left_out", *n)
	}
}

// compare calls Shared and Eye, and compares the view with the shadow.
func (s *stateSync) compare() (err error) {
	defer func() {
		if v := recover(); v != nil {
			err = panicked("Shared", v)
		}
	}()
	s.faults.eyeFailed = false
	view := s.sharer.Shared()
	if s.looker != nil {
		for _, q := range s.out.portList {
			for i, m := range q.members {
				if !q.discards() {
					s.updateEye(m, &q.views[i])
				}
			}
		}
	}
	return s.shadow.Compare(view)
}

// updateEye updates m's area of interest. If Eye panics, m keeps its previous
// area and other members are unaffected.
func (s *stateSync) updateEye(m *member, v *view) {
	defer func() {
		if p := recover(); p != nil {
			v.eyeFailed, s.faults.eyeFailed = true, true
			s.countOmission(func() error { return panicked("Eye", p) })
		}
	}()
	v.eye.X, v.eye.Y, v.eye.Reach = s.looker.Eye(m)
	v.eyeFailed, v.eyeReported = false, false
}

// panicked returns an error with the location of a panic. It must be called
// from the deferred function that recovered v.
func panicked(method string, v any) error {
	return fmt.Errorf("%s panicked: %v at %s", method, v, panics.New(v).At())
}
