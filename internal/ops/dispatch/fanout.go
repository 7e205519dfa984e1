package dispatch

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/wire"
)

const (
	maxConcurrent      = 64              // calls in flight
	defaultSlotTimeout = 5 * time.Second // for a context without a deadline
)

// Result is one node's response or error.
type Result[T any] struct {
	Node  *directory.Node
	Value T
	Err   error
}

// Missing describes a node whose call failed.
func (a *Result[T]) Missing() api.Unreached {
	return api.Unreached{Node: string(a.Node.ID), Role: a.Node.Role.String(), Why: Reason(a.Err)}
}

// All calls ask concurrently for each node, and returns the results in the order of nodes. ask must return when ctx is
// done.
//
// At most 64 calls hold a slot at a time. A slow call gives up its slot but keeps running, so every node is called
// within half of the time until ctx's deadline.
func All[T any](ctx context.Context, nodes []*directory.Node, ask func(*directory.Node) (T, error)) []Result[T] {
	all := make([]Result[T], len(nodes))
	patience := slotTimeout(ctx, len(nodes))
	var asking sync.WaitGroup
	slots := make(chan struct{}, maxConcurrent)
	for i, n := range nodes {
		slots <- struct{}{}
		free := sync.OnceFunc(func() { <-slots })
		late := time.AfterFunc(patience, free)
		asking.Go(func() {
			defer free()
			defer late.Stop()
			all[i].Node = n
			all[i].Value, all[i].Err = ask(n)
		})
	}
	asking.Wait()
	return all
}

// slotTimeout returns how long a call to one of n nodes may hold its slot.
func slotTimeout(ctx context.Context, n int) time.Duration {
	deadline, ok := ctx.Deadline()
	if !ok {
		return defaultSlotTimeout
	}
	rounds := (n + maxConcurrent - 1) / maxConcurrent
	return time.Until(deadline) / time.Duration(2*max(1, rounds))
}

// TooLate is the Reason of a node that did not respond in time.
const TooLate = "no response by the deadline"

// Reason returns the text that explains why a node is missing from a result.
func Reason(err error) string {
	if errors.Is(err, context.DeadlineExceeded) || errors.Is(err, context.Canceled) ||
		wire.CodeOf(err).Code == wire.CodeTimeout { // the deadline expired on the remote node first
		return TooLate
	}
	return err.Error()
}
