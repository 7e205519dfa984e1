package socket

import (
	"sync"

	sys "github.com/limpet-games/limpet/internal/base/sys/socket"
)

// writeBatch collects outboxes whose sockets are written with one system call. It holds their locks until then.
type writeBatch struct {
	n         int
	outboxes  [sys.MaxBatch]*Outbox
	scratches [sys.MaxBatch]*scratch
	transfers [sys.MaxBatch]sys.Transfer
}

var writeBatches = sync.Pool{New: func() any { return new(writeBatch) }}

// flushAll is Outbox.flush for many connections.
func flushAll(conns []*Conn) {
	if len(conns) == 1 {
		conns[0].Out.flush()
		return
	}
	b := writeBatches.Get().(*writeBatch)
	for _, c := range conns {
		b.add(&c.Out)
	}
	b.write()
	writeBatches.Put(b)
}

// add schedules an outbox to be flushed, at the latest by the next write.
func (b *writeBatch) add(o *Outbox) {
	if !o.mu.TryLock() { // the holder may be another batch: never wait for a lock while holding others
		b.write()
		o.mu.Lock()
	}
	if o.flushDue = false; !o.direct || !o.mayWriteLocked() {
		o.writeLocked()
		o.mu.Unlock()
		return
	}
	p, s, err := o.nextLocked()
	if err != nil {
		o.failLocked()
		o.mu.Unlock()
		return
	}
	b.outboxes[b.n], b.scratches[b.n], b.transfers[b.n] = o, s, sys.Transfer{FD: uintptr(o.fd), P: p}
	if b.n++; b.n == sys.MaxBatch {
		b.write()
	}
}

// write writes the sockets, and empties the batch.
func (b *writeBatch) write() {
	if b.n == 0 {
		return
	}
	srv := b.outboxes[0].c.srv
	srv.cfg.Batcher.Write(b.transfers[:b.n])
	srv.metrics.Drops.Writes.Add(float64(b.n))
	for i, o := range b.outboxes[:b.n] {
		b.scratches[i].drop()
		if o.wroteLocked(&b.transfers[i]) {
			o.awaitRoomLocked()
		} else {
			o.writeLocked() // the data that did not fit in one write
		}
		o.mu.Unlock()
	}
	*b = writeBatch{}
}
