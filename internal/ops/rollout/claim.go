package rollout

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/limpet-games/limpet/internal/base/sys/retry"
	"github.com/limpet-games/limpet/internal/ops/admin"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/internal/ops/turn"
)

const (
	claimPoll    = 250 * time.Millisecond
	claimTimeout = turn.Lifetime / 2 // of a request
	releaseTries = 4
)

// A claim is the driver's side of package turn. A request that fails stops nothing: a rollback must go on while nodes are down,
// and nodes of the previous release may not know claims. The next renewal makes up for it.
type claim struct {
	client *admin.Client
	lose   context.CancelCauseFunc // is called with a lostClaimError

	// busy is held during requests, so that the nodes get them in order. A sync.Mutex would stop the simulation's clock.
	busy  chan struct{}
	ours  api.RolloutClaim // guarded by busy, like taken
	taken time.Time        // when the term was asked for
}

func newClaim(client *admin.Client, id, by string, lose context.CancelCauseFunc) *claim {
	return &claim{client: client, lose: lose, busy: make(chan struct{}, 1), ours: api.RolloutClaim{ID: id, By: by}}
}

func (c *claim) lock()   { c.busy <- struct{}{} }
func (c *claim) unlock() { <-c.busy }

// lostClaimError means that another rollout has taken over, so this one must not even roll back.
type lostClaimError struct{ by string }

func (e *lostClaimError) Error() string {
	return fmt.Sprintf("another rollout has taken over (%s), so this one has stopped", e.by)
}

// place sends the claim. It returns another claim if that has won.
func (c *claim) place(ctx context.Context) (other *api.RolloutClaim, err error) {
	c.lock()
	defer c.unlock()
	ctx, cancel := context.WithTimeout(ctx, claimTimeout)
	defer cancel()
	if c.ours.Term == 0 {
		c.taken = time.Now()
	}
	latest, err := admin.ClaimRollout.Call(ctx, c.client, c.ours)
	switch {
	case err != nil || latest.Term == 0:
		return nil, err
	case latest.ID != c.ours.ID && c.ours.Term > 0 && latest.IdleMS > time.Since(c.taken).Milliseconds():
		c.ours.Term = latest.Term + 1 // it is an earlier rollout's, from a node that did not respond at first
		return nil, nil
	case latest.ID != c.ours.ID:
		return &latest, nil
	}
	c.ours.Term, c.ours.Unfinished = latest.Term, c.ours.Unfinished || latest.Unfinished
	return nil, nil
}

// take returns an error if another rollout is running. If that one's driver has died, it waits for its claim to lapse.
func (c *claim) take(ctx context.Context) error {
	var seen *api.RolloutClaim
	for {
		other, err := c.place(ctx)
		switch {
		case other == nil && (err == nil || seen == nil):
			return nil
		case other == nil:
			return fmt.Errorf("cannot tell whether another rollout is still running (%s): %w", seen.By, err)
		case seen != nil && turn.IsLive(*other) && other.IdleMS < seen.IdleMS:
			return turn.Busy(other.By)
		}
		seen = other
		if err := wait(ctx, claimPoll); err != nil {
			return err
		}
	}
}

// markUnfinished tells the nodes that the rollout has begun to change them, even if it is just being interrupted.
func (c *claim) markUnfinished(ctx context.Context) {
	if c == nil {
		return
	}
	c.lock()
	isNews := !c.ours.Unfinished
	c.ours.Unfinished = true
	c.unlock()
	if isNews {
		_ = c.renew(context.WithoutCancel(ctx)) // a loss ends the rollout's context
	}
}

// renew returns an error if the claim is lost. A single restart has none, so c may be nil.
func (c *claim) renew(ctx context.Context) error {
	if c == nil {
		return nil
	}
	other, _ := c.place(ctx)
	if other == nil {
		return nil
	}
	err := &lostClaimError{other.By}
	c.lose(err)
	return err
}

// keep renews the claim until release is called, even if ctx ends: a rollback may outlast that. finished says that the rollout
// has left nothing half done.
func (c *claim) keep(ctx context.Context) (release func(finished bool) error) {
	ctx = context.WithoutCancel(ctx)
	renewing, stop := context.WithCancel(ctx)
	var renewer sync.WaitGroup
	renewer.Go(func() {
		for retry.Sleep(renewing, turn.RenewEvery) {
			if c.renew(renewing) != nil {
				return
			}
		}
	})
	return func(finished bool) (err error) {
		stop()
		renewer.Wait()
		if c.ours.Term == 0 {
			return nil
		}
		ctx, cancel := context.WithTimeout(ctx, claimTimeout)
		defer cancel()
		c.ours.Released, c.ours.Unfinished = true, c.ours.Unfinished && !finished
		for range releaseTries {
			_, err = c.place(ctx)
			if err == nil || isUnknownToNode(err) {
				return nil
			}
			retry.Sleep(ctx, claimPoll)
		}
		return err
	}
}

// lostClaim returns why a rollout has stopped, if another has taken over.
func lostClaim(ctx context.Context) error {
	if lost, ok := errors.AsType[*lostClaimError](context.Cause(ctx)); ok {
		return lost
	}
	return nil
}
