// Package turn lets one rollout at a time restart a cluster's nodes, and remembers one that was interrupted.
//
// A rollout's driver places a claim on all nodes, and renews it. The claim is in their memory, because a rollback must work
// while the store is down. It lapses if the driver dies, so nobody has to remove it.
//
// These hold:
//
//  1. A claim gets its term only while no node that responds has a live one.
//  2. A node keeps the latest claim that it has been offered. So of two that begin at once, the same one wins everywhere.
//  3. While a node's claim is live, it restarts for no other order.
package turn

import (
	"cmp"
	"fmt"
	"sync"
	"time"

	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/wire"
)

// A driver renews its claim every RenewEvery. Without that, it lapses after Lifetime.
const (
	RenewEvery = 2 * time.Second
	Lifetime   = 10 * time.Second
)

// IsLive reports whether a claim's rollout is running.
func IsLive(c api.RolloutClaim) bool {
	return c.Term > 0 && !c.Released && c.IdleMS < Lifetime.Milliseconds()
}

// IsInterrupted reports whether a rollout has stopped halfway, and none is running.
func IsInterrupted(c api.RolloutClaim) bool { return c.Unfinished && !IsLive(c) }

// Busy returns the refusal for whoever wants to restart nodes during the rollout that runs at a place.
func Busy(by string) error {
	return fmt.Errorf("another rollout is running (%s): try again when it has finished", by)
}

func compare(a, b api.RolloutClaim) int {
	return cmp.Or(cmp.Compare(a.Term, b.Term), cmp.Compare(a.ID, b.ID))
}

// Latest returns the latest of the nodes' claims, as the best informed node has it. It is zero if there is none.
func Latest(claims []api.RolloutClaim) (latest api.RolloutClaim) {
	for _, c := range claims {
		isNewer := c.Released || (!latest.Released && c.IdleMS < latest.IdleMS)
		if order := compare(c, latest); order > 0 || (order == 0 && isNewer) {
			latest = c
		}
	}
	return latest
}

// Place takes, renews or releases a claim, and returns the cluster's latest, which has another ID if c has lost. offer calls
// [Slot.Offer] on all nodes, and returns the results of those that respond.
func Place(c api.RolloutClaim, offer func(api.RolloutClaim) []api.RolloutClaim) api.RolloutClaim {
	if c.Term == 0 {
		last := Latest(offer(api.RolloutClaim{}))
		if IsLive(last) && last.ID != c.ID {
			return last
		}
		c.Term, c.Unfinished = last.Term+1, c.Unfinished || last.Unfinished
	}
	return Latest(offer(c))
}

// Slot holds a node's claim. The zero value has none. It is safe for concurrent use.
type Slot struct {
	mu      sync.Mutex
	claim   api.RolloutClaim // guarded by mu, like renewed
	renewed time.Time
}

// Offer stores a claim unless the node has a later one, and returns the one that it has then. The zero claim changes nothing.
func (s *Slot) Offer(c api.RolloutClaim) api.RolloutClaim {
	s.mu.Lock()
	defer s.mu.Unlock()
	order := compare(c, s.claim)
	if c.Term > 0 && (order > 0 || (order == 0 && !s.claim.Released)) { // a late renewal must not undo the release
		s.claim, s.renewed = c, time.Now()
	}
	if s.claim.Term > 0 {
		s.claim.IdleMS = time.Since(s.renewed).Milliseconds()
	}
	return s.claim
}

// Claim returns the node's claim, which is zero if it has none.
func (s *Slot) Claim() api.RolloutClaim { return s.Offer(api.RolloutClaim{}) }

// Admit returns an error unless the node may obey the restart order of a rollout, whose ID is empty for a single restart.
func (s *Slot) Admit(rollout string) error {
	if c := s.Claim(); IsLive(c) && c.ID != rollout {
		return wire.Refuse(wire.CodeBusy, Busy(c.By).Error())
	}
	return nil
}
