package directory

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/limpet-games/limpet/internal/base/sys/retry"
	"github.com/limpet-games/limpet/wire"
)

// outbox collects entry changes for other owners, keeps the newest for each room, and sends them in batches. It
// retries until the node is gone: an owner without a room's entry takes the room from a host that has lost only the
// store. Changes beyond the limit are dropped, because hosts register all their rooms again every 30 s.
type outbox struct {
	most int // maximum queued changes per node
	send func(ctx context.Context, to NodeID, batch []change) error
	lost func(n int)
	wake chan struct{} // capacity 1

	mu sync.Mutex
	to map[NodeID]*outgoing // guarded by mu
}

type outgoing struct {
	changes map[wire.RoomID]change
	sending bool
}

const gatherFor = 50 * time.Millisecond

// errNodeGone means that changes cannot be sent because their recipient is not in the view.
var errNodeGone = errors.New("node is gone")

var resendBackoff = retry.Backoff{Initial: 250 * time.Millisecond, Max: time.Second, Jitter: 0.5}

func newOutbox(most int, send func(context.Context, NodeID, []change) error, lost func(int)) *outbox {
	return &outbox{most: most, send: send, lost: lost, wake: make(chan struct{}, 1), to: map[NodeID]*outgoing{}}
}

// put queues a change for a node.
func (o *outbox) put(to NodeID, c change) {
	o.mu.Lock()
	defer o.mu.Unlock()
	g := o.to[to]
	if g == nil {
		g = &outgoing{changes: map[wire.RoomID]change{}}
		o.to[to] = g
	}
	o.queueLocked(g, c)
}

// putBack queues a batch again, unless its node has been forgotten. Newer changes take precedence.
func (o *outbox) putBack(to NodeID, batch []change) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if g := o.to[to]; g != nil {
		for _, c := range batch {
			o.queueLocked(g, c)
		}
	}
}

func (o *outbox) queueLocked(g *outgoing, c change) {
	old, ok := g.changes[c.Room]
	switch {
	case ok && old.Epoch > c.Epoch:
	case ok && old.Epoch == c.Epoch && old.Gone: // a removal is final for its epoch
	case !ok && len(g.changes) >= o.most:
		o.lost(1)
	default:
		g.changes[c.Room] = c
		poke(o.wake)
	}
}

// forget drops the changes queued for a node.
func (o *outbox) forget(to NodeID) {
	o.mu.Lock()
	defer o.mu.Unlock()
	delete(o.to, to)
}

func (o *outbox) len() int {
	o.mu.Lock()
	defer o.mu.Unlock()
	n := 0
	for _, g := range o.to {
		n += len(g.changes)
	}
	return n
}

// run sends until ctx is done. A slow node delays only its own changes.
func (o *outbox) run(ctx context.Context) {
	var sends sync.WaitGroup
	defer sends.Wait()
	for {
		select {
		case <-ctx.Done():
			return
		case <-o.wake:
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(gatherFor):
		}
		for _, to := range o.ready() {
			sends.Go(func() { o.drain(ctx, to) })
		}
	}
}

// ready marks and returns the nodes that have queued changes and no send in flight.
func (o *outbox) ready() (all []NodeID) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for to, g := range o.to {
		if !g.sending && len(g.changes) > 0 {
			g.sending = true
			all = append(all, to)
		}
	}
	return all
}

func (o *outbox) drain(ctx context.Context, to NodeID) {
	for failures := 0; ; {
		batch := o.take(to)
		if len(batch) == 0 {
			return
		}
		switch err := o.send(ctx, to, batch); {
		case err == nil:
			failures = 0
		case errors.Is(err, errNodeGone), !unanswered(err), ctx.Err() != nil:
			o.lost(len(batch))
		default:
			o.putBack(to, batch)
			retry.Sleep(ctx, resendBackoff.Delay(failures))
			failures++
		}
	}
}

// take returns the next batch for a node. An empty batch ends the node's send loop.
func (o *outbox) take(to NodeID) (batch []change) {
	o.mu.Lock()
	defer o.mu.Unlock()
	g := o.to[to]
	if g == nil {
		return nil
	}
	for room, c := range g.changes {
		if len(batch) == maxBatch {
			break
		}
		batch = append(batch, c)
		delete(g.changes, room)
	}
	if len(batch) == 0 {
		delete(o.to, to)
	}
	return batch
}
