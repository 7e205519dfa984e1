package share

import (
	"errors"
	"math/rand/v2"

	"github.com/limpet-games/limpet/internal/base/state/statesync"
	"github.com/limpet-games/limpet/wire"
)

// weightSampler estimates each field's share of the state traffic. It
// occasionally decodes one part, which represents all bytes sent since the
// previous sample.
type weightSampler struct {
	weights *statesync.Weights
	sent    uint64 // total bytes of state
	weighed uint64 // value of sent at the last sample
	next    uint64 // value of sent at which to take the next sample
}

// weighEvery is the average number of bytes between samples in a busy room.
const weighEvery = 1 << 20

// weigh counts a part of a state that is sent the given number of times.
// Sampling at random byte offsets avoids bias when updates follow a pattern.
func (s *Sync) weigh(part []byte, times int) {
	w := &s.sampler
	if w.sent += uint64(len(part) * times); w.sent <= w.next {
		return
	}
	if w.weights == nil {
		w.weights = statesync.NewWeights(s.plan)
	}
	w.weights.Use(s.shadow.Plan())
	w.weights.Add(part, float64(w.sent-w.weighed))
	gap := min(w.sent/2, weighEvery)
	w.weighed, w.next = w.sent, w.sent+gap/2+rand.Uint64N(gap+1)
}

// Outdated reports whether the shadow may differ from the handler's state. It
// is missing while no member is connected, and otherwise lags by up to
// 1/ShareRate.
func (s *Sync) Outdated() bool {
	return s.shadow == nil || s.stale || s.hasOutput || !s.heldUntil().IsZero()
}

// Snapshot encodes the full state as a member with the given eye receives it, or only the common
// part if id is 0. With refresh, it reads the handler's state into a temporary shadow,
// which leaves the deltas for clients unaffected.
func (s *Sync) Snapshot(id wire.MemberID, eye statesync.Eye, refresh bool) ([]byte, error) {
	if refresh {
		shadow, stale, hasOutput := s.shadow, s.stale, s.hasOutput
		defer func() { s.shadow, s.stale, s.hasOutput = shadow, stale, hasOutput }()
		s.shadow = nil
		s.compareState()
	}
	if s.shadow == nil || s.failure != nil || len(s.shadow.Whole()) == 0 {
		return nil, errors.New("shared state is unavailable: see the host's log")
	}
	var state []byte
	if id != 0 && s.plan.HasAlone() {
		state = s.shadow.AppendAlone(nil, &statesync.Member{ID: uint64(id)}, eye)
	}
	return append(state, s.shadow.Whole()...), nil
}

// Weights returns each field's share of the state traffic, largest first. s may be nil.
func (s *Sync) Weights() []statesync.Weight {
	if s == nil {
		return nil
	}
	if s.sampler.weights == nil {
		return nil
	}
	return s.sampler.weights.List()
}
