package engine

import (
	"container/list"
	"sync"
	"time"

	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

// Limits on the retained writes. The oldest is evicted.
const (
	recentWritesFor     = 10 * time.Second // after a write was verified
	recentWritesBytes   = 64 << 20
	recentWriteOverhead = 256 // bytes counted per write in addition to its data
)

// recentWrites retains the last writes of unloaded rooms, because the store may still roll back. Live rooms need no
// entry: they are saved again from memory.
//
// A heartbeat reveals a rollback only if the previous heartbeat was lost too. So each write is verified once after the
// next heartbeat, and again after every rollback.
type recentWrites struct {
	wake chan struct{} // capacity 1: some are due

	mu     sync.Mutex
	order  list.List                     // of *recentWrite, oldest first; guarded by mu
	byRoom map[wire.RoomID]*list.Element // guarded by mu
	bytes  int                           // guarded by mu
	// evicted is when a write was last evicted for space; zero if it would have expired by now. Guarded by mu.
	evicted time.Time
}

// recentWrite is a checkpoint, or a tombstone if its Seq is 0. All fields but req are guarded by recentWrites.mu.
type recentWrite struct {
	req      snapshot.SaveRequest
	marker   *snapshot.ReceiptBatch // of a tombstone whose room was never used
	at       time.Time
	due      bool      // it has to be verified
	verified time.Time // zero if it is not
}

func newRecentWrites() *recentWrites {
	return &recentWrites{wake: make(chan struct{}, 1), byRoom: map[wire.RoomID]*list.Element{}}
}

// add keeps a write, unless one of the same room with a higher epoch is kept.
func (k *recentWrites) add(now time.Time, req snapshot.SaveRequest) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if e := k.byRoom[req.Claim.Room]; e != nil {
		if e.Value.(*recentWrite).req.Claim.Epoch > req.Claim.Epoch {
			return
		}
		k.removeLocked(e)
	}
	k.byRoom[req.Claim.Room] = k.order.PushBack(&recentWrite{req: req, at: now})
	k.bytes += len(req.Data) + recentWriteOverhead
	for k.bytes > recentWritesBytes {
		k.removeLocked(k.order.Front())
		k.evicted = now
	}
}

// covers reports whether all writes of the given time before a rollback are still kept.
func (k *recentWrites) covers(lost time.Duration) bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	return lost <= recentWritesFor && k.evicted.IsZero()
}

func (k *recentWrites) removeLocked(e *list.Element) {
	req := k.order.Remove(e).(*recentWrite).req
	delete(k.byRoom, req.Claim.Room)
	k.bytes -= len(req.Data) + recentWriteOverhead
}

// of returns the write that is kept of a room.
func (k *recentWrites) of(room wire.RoomID) (snapshot.SaveRequest, bool) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if e := k.byRoom[room]; e != nil {
		return e.Value.(*recentWrite).req, true
	}
	return snapshot.SaveRequest{}, false
}

// setMarker adds a marker to the tombstone of a claim, if that is kept.
func (k *recentWrites) setMarker(c snapshot.Claim, marker *snapshot.ReceiptBatch) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if w := k.underLocked(c); w != nil {
		w.marker = marker
	}
}

// markerOf returns the marker of a claim's tombstone, or nil.
func (k *recentWrites) markerOf(c snapshot.Claim) *snapshot.ReceiptBatch {
	k.mu.Lock()
	defer k.mu.Unlock()
	if w := k.underLocked(c); w != nil {
		return w.marker
	}
	return nil
}

func (k *recentWrites) underLocked(c snapshot.Claim) *recentWrite {
	if e := k.byRoom[c.Room]; e != nil && e.Value.(*recentWrite).req.Claim == c {
		return e.Value.(*recentWrite)
	}
	return nil
}

// beat handles the result of a heartbeat that was sent at the given time. Writes expire only here, so they survive an
// outage of any length.
func (k *recentWrites) beat(sent time.Time, rollback bool) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if !rollback && sent.Sub(k.evicted) > recentWritesFor {
		k.evicted = time.Time{}
	}
	for e, next := k.order.Front(), (*list.Element)(nil); e != nil; e = next {
		next = e.Next()
		switch w := e.Value.(*recentWrite); {
		case rollback || w.verified.IsZero() && w.at.Before(sent):
			k.markDueLocked(w)
		case !w.verified.IsZero() && sent.Sub(w.verified) > recentWritesFor:
			k.removeLocked(e)
		}
	}
}

// verifyAgain makes a room's write due, if one is kept.
func (k *recentWrites) verifyAgain(room wire.RoomID) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if e := k.byRoom[room]; e != nil {
		k.markDueLocked(e.Value.(*recentWrite))
	}
}

func (k *recentWrites) markDueLocked(w *recentWrite) {
	w.due, w.verified = true, time.Time{}
	select {
	case k.wake <- struct{}{}:
	default:
	}
}

// takeDue returns the writes to verify. Any that remain unverified are due again after the next heartbeat.
func (k *recentWrites) takeDue() (due []*recentWrite) {
	k.mu.Lock()
	defer k.mu.Unlock()
	for e := k.order.Front(); e != nil; e = e.Next() {
		if w := e.Value.(*recentWrite); w.due {
			w.due = false
			due = append(due, w)
		}
	}
	return due
}

// markVerified records that the store has writes, or later ones. Writes that have become due again stay so.
func (k *recentWrites) markVerified(now time.Time, writes []*recentWrite) {
	k.mu.Lock()
	defer k.mu.Unlock()
	for _, w := range writes {
		if !w.due {
			w.verified = now
		}
	}
}
