package engine

import (
	"context"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

// receiptRepeats writes batches a second time after a heartbeat has followed them. If the store does not name its
// server, only the loss of that heartbeat reveals a rollback. It holds the batches since the last heartbeat, which
// share their data with the archives.
type receiptRepeats struct {
	wake chan struct{} // capacity 1: some are due

	mu      sync.Mutex
	batches []repeatedBatch // oldest first
	due     int             // how many of them a heartbeat has followed
}

type repeatedBatch struct {
	snapshot.ReceiptBatch
	room   wire.RoomID
	stored time.Time
}

func (p *receiptRepeats) add(room wire.RoomID, b snapshot.ReceiptBatch) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.batches = append(p.batches, repeatedBatch{b, room, time.Now()})
}

// beat handles a successful heartbeat that was sent at the given time.
func (p *receiptRepeats) beat(sent time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for p.due < len(p.batches) && p.batches[p.due].stored.Before(sent) {
		p.due++
	}
	if p.due > 0 {
		select {
		case p.wake <- struct{}{}:
		default:
		}
	}
}

// write writes the batches that are due, and forgets them even if that fails.
func (p *receiptRepeats) write(ctx context.Context, store snapshot.Receipts) error {
	p.mu.Lock()
	due := p.batches[:p.due]
	p.batches, p.due = append([]repeatedBatch(nil), p.batches[p.due:]...), 0
	p.mu.Unlock()
	eg, ctx := errgroup.WithContext(ctx)
	eg.SetLimit(maxConcurrentRepairs)
	for _, b := range due {
		eg.Go(func() error { return store.AddReceipts(ctx, b.room, b.ReceiptBatch) })
	}
	return eg.Wait()
}
