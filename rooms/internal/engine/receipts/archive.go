package receipts

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/limpet-games/limpet/rooms/internal/actor/checkpoint"
	"github.com/limpet-games/limpet/rooms/internal/save/codec"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

const (
	idLen = len(wire.Instance{})
	// indexCost is the memory that the index takes for one receipt.
	indexCost = 48
)

// packedReceipts is the data of a batch, as CBOR. The index is built from IDs alone, so that loading is cheap.
type packedReceipts struct {
	IDs      []byte `cbor:"0,keyasint"` // concatenated
	Receipts []byte `cbor:"1,keyasint"` // in the same order and without IDs, in a checkpoint's envelope, which compresses
}

// packReceipts returns the data of a batch.
func packReceipts(room wire.RoomID, list []checkpoint.Receipt) ([]byte, error) {
	var p packedReceipts
	list = slices.Clone(list)
	for i := range list {
		p.IDs, list[i].ID = append(p.IDs, list[i].ID...), nil
	}
	plain, err := codec.Encoding.Marshal(list)
	if err != nil {
		return nil, err
	}
	if p.Receipts, err = snapshot.Encode(snapshot.Header{Kind: room.Kind()}, plain); err != nil {
		return nil, err
	}
	return codec.Encoding.Marshal(p)
}

// receiptBatch is a batch in memory.
type receiptBatch struct {
	snapshot.ReceiptBatch
	count int
}

func (b *receiptBatch) size() int64 { return int64(len(b.Data) + b.count*indexCost) }

func (b *receiptBatch) unpack() (p packedReceipts, err error) {
	if err = codec.Decoding.Unmarshal(b.Data, &p); err == nil && len(p.IDs)%idLen != 0 {
		err = fmt.Errorf("invalid length of IDs: %d bytes", len(p.IDs))
	}
	return p, err
}

// receipt decodes one receipt of the batch.
func (b *receiptBatch) receipt(room wire.RoomID, id wire.Instance) (*checkpoint.Receipt, error) {
	p, err := b.unpack()
	if err != nil {
		return nil, err
	}
	_, plain, err := snapshot.Decode(p.Receipts, room.Kind(), 0)
	if err != nil {
		return nil, err
	}
	var list []checkpoint.Receipt
	if err := codec.Decoding.Unmarshal(plain, &list); err != nil {
		return nil, err
	}
	for i := range min(len(list), b.count) {
		if wire.Instance(p.IDs[i*idLen:]) == id {
			return &list[i], nil
		}
	}
	return nil, errors.New("batch has fewer receipts than IDs")
}

// Archive caches the stored receipts of one room name. Its methods are safe for concurrent use.
type Archive struct {
	room  wire.RoomID
	total *atomic.Int64 // size of all archives of the host

	// Guarded by the mu of Archives.
	users    int
	lastUsed time.Duration // the store's uptime

	loading chan struct{} // capacity 1; held during a load

	mu      sync.Mutex
	loaded  time.Time // when the last successful load started
	batches map[uint64]*receiptBatch
	index   map[wire.Instance]*receiptBatch
	size    int64
}

// add indexes a batch that the store has.
func (a *Archive) add(stored snapshot.ReceiptBatch) error {
	b := &receiptBatch{ReceiptBatch: stored}
	p, err := b.unpack()
	if err != nil {
		return fmt.Errorf("decode receipts of %s: %w", a.room, err)
	}
	b.count = len(p.IDs) / idLen
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.batches[b.ID] != nil {
		return nil
	}
	if a.batches == nil {
		a.batches, a.index = map[uint64]*receiptBatch{}, map[wire.Instance]*receiptBatch{}
	}
	a.batches[b.ID] = b
	for id := range slices.Chunk(p.IDs, idLen) {
		if other := a.index[wire.Instance(id)]; other == nil || other.Expires.Before(b.Expires) {
			a.index[wire.Instance(id)] = b
		}
	}
	a.size += b.size()
	a.total.Add(b.size())
	return nil
}

// Find returns a receipt, or nil.
func (a *Archive) Find(id wire.Instance) (*checkpoint.Receipt, error) {
	a.mu.Lock()
	b := a.index[id]
	a.mu.Unlock()
	if b == nil {
		return nil, nil
	}
	found, err := b.receipt(a.room, id)
	if err != nil {
		return nil, fmt.Errorf("decode receipts of %s: %w", a.room, err)
	}
	return found, nil
}

// load ensures that the archive has everything that was stored at the given local time. Concurrent callers share a
// load.
func (a *Archive) load(ctx context.Context, store snapshot.Receipts, since time.Time) error {
	if a.loadedAfter(since) {
		return nil
	}
	select {
	case a.loading <- struct{}{}:
		defer func() { <-a.loading }()
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	if a.loadedAfter(since) {
		return nil
	}
	began := time.Now()
	stored, err := store.LoadReceipts(ctx, a.room, a.hasBatch)
	if err != nil {
		return err
	}
	for _, b := range stored {
		if err := a.add(b); err != nil {
			return err
		}
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	a.loaded = began
	return nil
}

func (a *Archive) loadedAfter(t time.Time) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.loaded.After(t)
}

func (a *Archive) hasBatch(id uint64) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.batches[id] != nil
}

func (a *Archive) bytes() int64 {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.size
}

// repair rewrites the batches that the store has lost.
func (a *Archive) repair(ctx context.Context, store snapshot.Receipts) error {
	lost := map[uint64]snapshot.ReceiptBatch{}
	a.mu.Lock()
	for id, b := range a.batches {
		lost[id] = b.ReceiptBatch
	}
	a.mu.Unlock()
	if len(lost) == 0 {
		return nil
	}
	_, err := store.LoadReceipts(ctx, a.room, func(id uint64) bool {
		delete(lost, id)
		return true
	})
	if err != nil {
		return err
	}
	for _, b := range lost {
		if err := store.AddReceipts(ctx, a.room, b); err != nil {
			return err
		}
	}
	return nil
}

// expire drops the batches that have expired by now, on the cluster's clock.
func (a *Archive) expire(now time.Time) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, b := range a.batches {
		if b.Expires.After(now) {
			continue
		}
		p, _ := b.unpack() // add has decoded it before
		for id := range slices.Chunk(p.IDs, idLen) {
			if a.index[wire.Instance(id)] == b {
				delete(a.index, wire.Instance(id))
			}
		}
		delete(a.batches, b.ID)
		a.size -= b.size()
		a.total.Add(-b.size())
	}
	if len(a.batches) == 0 {
		a.batches, a.index = nil, nil // maps don't shrink
	}
}
