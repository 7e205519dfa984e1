package share

import (
	"errors"
	"fmt"
	"math/bits"
	"slices"

	"github.com/limpet-games/limpet/internal/base/state/statesync"
	"github.com/limpet-games/limpet/rooms/internal/actor/panics"
)

// compareState compares the shared state with the shadow, and reports whether
// that succeeded. After a failure, members keep the previous state and the room
// continues.
func (s *Sync) compareState() bool {
	if s.shadow == nil {
		s.shadow = statesync.NewShadow(s.plan, s.room)
		s.shadow.OnScan(s.room.Scanned)
	}
	s.shadow.SetTime(s.room.Wall(), s.hurried)
	s.stale, s.hasOutput, s.hurried, s.faults.crowded = false, false, false, nil
	if s.failure = s.room.CallReadOnly(s.compareFunc); s.failure != nil {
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
func (s *Sync) faultError() error {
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
func (s *Sync) countOmission(why func() error) {
	n := &s.shown.LeftOut
	if *n++; bits.OnesCount64(*n) == 1 {
		s.room.Log().Error("state sync failed or omitted a value", "err", why(), "left_out", *n)
	}
}

// compare calls Shared and Eye, and compares the view with the shadow.
func (s *Sync) compare() (err error) {
	defer func() {
		if v := recover(); v != nil {
			err = panicked("Shared", v)
		}
	}()
	s.faults.eyeFailed = false
	view := s.sharer.Shared()
	if s.looker != nil {
		for _, g := range s.gateways {
			for i := range g.views {
				s.updateEye(&g.views[i])
			}
		}
	}
	return s.shadow.Compare(view)
}

// updateEye updates v's area of interest. If Eye panics, v keeps its previous
// area and other members are unaffected.
func (s *Sync) updateEye(v *view) {
	defer func() {
		if p := recover(); p != nil {
			v.eyeFailed, s.faults.eyeFailed = true, true
			s.countOmission(func() error { return panicked("Eye", p) })
		}
	}()
	v.eye.X, v.eye.Y, v.eye.Reach = s.looker.Eye(v.member)
	v.eyeFailed, v.eyeReported = false, false
}

// panicked returns an error with the location of a panic. It must be called
// from the deferred function that recovered v.
func panicked(method string, v any) error {
	return fmt.Errorf("%s panicked: %v at %s", method, v, panics.New(v).At())
}

// Pending reports whether the next update compares the state for a viewer.
func (s *Sync) Pending() bool { return s.Outdated() && s.viewers() > 0 }

// Fault returns what kept the last comparison from sharing the state as declared, or nil.
func (s *Sync) Fault() error {
	err := errors.Join(s.faultError(), s.faults.unmarked, s.faults.crowded)
	if err == nil && s.faults.eyeFailed {
		return noEye
	}
	return err
}
