package socket

import (
	"crypto/tls"
	"net"
	"sync"

	"github.com/limpet-games/limpet/gateway/internal/metrics"
)

// Outbox is the ordered queue of frames for one socket. The goroutine that queues a frame also flushes: a link's reader
// at the end of its batch, any other immediately. A flush is one non-blocking write. Only a full socket gets a writer
// goroutine, until the queue is empty.
type Outbox struct {
	mu       sync.Mutex
	flushDue bool // a flush is scheduled; guarded by mu, as are the fields through backlog
	writing  bool // the writer goroutine is running
	sealed   bool // a close frame is last; no more frames are accepted
	dead     bool // the socket is broken or closed
	direct   bool // fd is the socket's descriptor; static
	owned    bool // fd belongs to the outbox, which closes it
	asks     bool // deltas were dropped: request the state once the queue is empty
	*backlog      // nil while the queue is empty

	// Guarded by mu; see outbox_flow.go.
	unreported uint16 // bytes of output that the path has not learned of
	pace       pace
	owedSent   bool // the Owed frame for asks has left the queue, which need not become empty then

	// Static.
	fd        int32 // open until the outbox is closed, or freed if it owns fd
	c         *Conn
	transport *transport // nil if fd is all that is needed
}

// backlog holds the queued frames. Most sockets accept frames immediately, so a few pooled backlogs serve all outboxes.
type backlog struct {
	queue  []*Frame  // nil entries were dropped
	few    [4]*Frame // the queue's array while it is short
	off    int32     // bytes of queue[0] already written
	frames int32     // unsent
	bytes  int32     // total weight; at most MaxOutbox plus maxOverflow plus one frame

	overflow int32 // memory used beyond the limits; see outbox_overflow.go
}

var backlogs = sync.Pool{New: func() any {
	b := new(backlog)
	b.queue = b.few[:0]
	return b
}}

// keepSlots is the largest queue capacity that a pooled backlog keeps.
const keepSlots = 16

// openBacklogLocked gives the outbox a backlog if it has none.
func (o *Outbox) openBacklogLocked() {
	if o.backlog == nil {
		o.backlog = backlogs.Get().(*backlog)
	}
}

// dropBacklogLocked returns the backlog to the pool. Its frames must have been released.
func (o *Outbox) dropBacklogLocked() {
	o.endOverflowLocked()
	b := o.backlog
	o.backlog = nil
	if cap(b.queue) <= keepSlots {
		clear(b.queue)
		b.queue, b.off, b.frames, b.bytes = b.queue[:0], 0, 0, 0
		backlogs.Put(b)
	}
}

// MaxOutbox is the maximum of Limits.OutboxBytes.
const MaxOutbox = 1 << 30

// transport holds what an outbox needs in addition to, or instead of, a descriptor.
type transport struct {
	conn   net.Conn  // to write to; nil if the outbox has a descriptor
	tls    *tls.Conn // nil: plain
	cipher *cipherConn
}

func (o *Outbox) limits() *Limits { return &o.c.srv.limits }

func (o *Outbox) drops() *metrics.Drops { return &o.c.srv.metrics.Drops }

// put queues and retains a frame. first reports that no flush is scheduled yet, so the caller must flush. over reports
// that the outbox is full and the connection must be closed.
func (o *Outbox) put(f *Frame) (first, over bool) {
	return o.enqueue(f, o.limits().OutboxBytes, o.limits().OutboxFrames, false)
}

// Room output leaves 1/reserved of an outbox free. A lagging client must still receive its own frames, such as
// responses, pongs and acks of other rooms, or it would be disconnected before it could catch up.
const reserved = 8

// offer is put for room output, which may be part of a Sync. over reports that the frame was not queued.
func (o *Outbox) offer(f *Frame, sync bool) (first, over bool) {
	l := o.limits()
	return o.enqueue(f, l.OutboxBytes-l.OutboxBytes/reserved, l.OutboxFrames-l.OutboxFrames/reserved, sync)
}

// enqueue queues a frame unless the outbox would exceed the given limits.
func (o *Outbox) enqueue(f *Frame, mostBytes, mostFrames int, sync bool) (first, over bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.crowdedLocked() {
		o.writeLocked()
	}
	if o.sealed || o.dead {
		o.drops().Closed.Inc()
		return false, false
	}
	if o.overtakeLocked(f) {
		return o.claimFlushLocked(), false
	}
	if f.class == ephemeral && o.pace == pathFull {
		o.drops().Ephemeral.Inc()
		return false, false
	}
	o.openBacklogLocked()
	if sync && o.crowdedLocked() {
		o.beginOverflowLocked()
	}
	overflows := sync || o.overflow > 0
	if f.class == latest {
		most := mostBytes
		if overflows {
			most += maxOverflow
		}
		if replaced, over := o.replaceLocked(f, most); replaced || over {
			return !over && o.claimFlushLocked(), over
		}
	}
	bytes, frames := int(o.bytes+f.weight(len(f.b))), int(o.frames)+1
	if f.class == ephemeral && (bytes > o.limits().OutboxBytes/2 || frames > o.limits().OutboxFrames/2) {
		o.drops().Ephemeral.Inc()
		return false, false
	}
	if bytes > mostBytes || frames > mostFrames {
		// An empty outbox accepts one frame of any length.
		if o.frames > 0 {
			if overflows && o.overflowLocked(f) {
				return o.claimFlushLocked(), false
			}
			o.drops().Slow.Inc()
			return false, true
		}
	}
	o.pushLocked(f)
	return o.claimFlushLocked(), false
}

// emptyLocked reports whether no frame is queued.
func (o *Outbox) emptyLocked() bool { return o.backlog == nil || o.frames == 0 }

// crowdedLocked reports whether the queue must be written before the batch ends. Otherwise the client would count as
// slow although its socket has space.
func (o *Outbox) crowdedLocked() bool {
	return o.backlog != nil && (int(o.frames) > o.limits().OutboxFrames/4 || int(o.bytes) > o.limits().OutboxBytes/4)
}

func (o *Outbox) claimFlushLocked() bool {
	first := !o.flushDue
	o.flushDue = true
	return first
}

func (o *Outbox) pushLocked(f *Frame) {
	f.retain()
	o.queue = append(o.queue, f)
	o.bytes += f.weight(len(f.b))
	o.frames++
}

// replaceLocked replaces the unsent frame that has f's id. If a frame that f may not overtake follows it, the older
// frame is dropped and the caller must still queue f. over reports that f does not fit; the older frame then stays.
func (o *Outbox) replaceLocked(f *Frame, mostBytes int) (replaced, over bool) {
	i, passes := o.findOlderLocked(f)
	if i < 0 {
		return false, false
	}
	if int(o.bytes)-len(o.queue[i].b)+len(f.b) > mostBytes && o.frames > 1 {
		o.drops().Slow.Inc()
		return false, true
	}
	o.drops().Latest.Inc()
	o.dropLocked(i)
	if !passes {
		return false, false
	}
	f.retain()
	o.queue[i] = f
	o.bytes += int32(len(f.b))
	o.frames++
	return true, false
}

// findOlderLocked returns the index of the entirely unsent frame with f's id, or -1. passes reports that f may overtake
// all frames behind it.
func (o *Outbox) findOlderLocked(f *Frame) (i int, passes bool) {
	passes = true
	oldest := 0
	if o.overflow > 0 {
		oldest = max(0, len(o.queue)-overflowScan)
	}
	for i := len(o.queue) - 1; i >= oldest; i-- {
		switch old := o.queue[i]; {
		case old == nil:
		case old.class == latest && old.id == f.id:
			if i == 0 && o.off > 0 { // partly written
				return -1, false
			}
			return i, passes
		case !old.class.mayBePassed() && old.id.handle == f.id.handle:
			passes = false
		}
	}
	return -1, false
}

// dropLocked drops the unsent frame at i.
func (o *Outbox) dropLocked(i int) {
	f := o.queue[i]
	o.queue[i] = nil
	o.bytes -= f.weight(len(f.b))
	o.frames--
	f.Release()
}

// flush writes as much as the socket accepts without blocking.
func (o *Outbox) flush() {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.flushDue = false
	o.writeLocked()
}

// mayWriteLocked reports whether there is data that the caller should write.
func (o *Outbox) mayWriteLocked() bool { return !o.writing && o.unsentLocked() }

func (o *Outbox) writeLocked() {
	if !o.mayWriteLocked() {
		return
	}
	if o.direct {
		if blocked, _ := o.writeSomeLocked(uintptr(o.fd)); !blocked {
			return
		}
	}
	o.awaitRoomLocked()
}

// awaitRoomLocked leaves the queued data to the writer goroutine.
func (o *Outbox) awaitRoomLocked() {
	o.writing = true
	o.c.startWriterLocked()
}

// gatherLocked returns the bytes to write next. If the first frame is alone or large, they are that frame's bytes,
// valid until the outbox is next used. Otherwise several frames are copied into a scratch, which the caller must drop.
func (o *Outbox) gatherLocked() (p []byte, s *scratch) {
	o.trimLocked()
	if first := o.queue[0].b[o.off:]; o.frames == 1 || len(first) >= maxGather {
		return first, nil
	}
	s = scratches.Get().(*scratch)
	p = append((*s)[:0], o.queue[0].b[o.off:]...)
	for _, f := range o.queue[1:] {
		if f == nil {
			continue
		}
		if len(p)+len(f.b) > maxGather {
			break
		}
		p = append(p, f.b...)
	}
	*s = p
	return p, s
}

// trimLocked removes dropped frames from the front.
func (o *Outbox) trimLocked() {
	n := 0
	for n < len(o.queue) && o.queue[n] == nil {
		n++
	}
	o.shiftLocked(n)
}

// forgetLocked removes n written bytes from the queue.
func (o *Outbox) forgetLocked(n int) {
	done := 0
	for n > 0 {
		f := o.queue[done]
		if f == nil {
			done++
			continue
		}
		if left := len(f.b) - int(o.off); n < left {
			o.off += int32(n)
			o.bytes -= f.weight(n)
			break
		} else {
			n -= left
			o.bytes -= f.weight(left)
		}
		o.off = 0
		o.frames--
		f.Release()
		done++
	}
	if o.frames == 0 {
		done = len(o.queue) // the other entries were dropped or staged
	}
	o.shiftLocked(done)
}

func (o *Outbox) shiftLocked(n int) {
	if n == len(o.queue) {
		o.dropBacklogLocked()
		return
	}
	if n == 0 {
		return
	}
	left := copy(o.queue, o.queue[n:])
	clear(o.queue[left:])
	o.queue = o.queue[:left]
}

// seal queues the close frame, after which no frames are accepted. hurry drops all queued frames except a staged or
// partly written one. It returns false if the outbox is already sealed or the socket is broken.
func (o *Outbox) seal(f *Frame, hurry bool) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.sealed || o.dead {
		return false
	}
	o.openBacklogLocked()
	if hurry {
		for i, p := range o.queue {
			if p != nil && (i > 0 || !o.committedLocked()) {
				o.dropLocked(i)
			}
		}
	}
	o.pushLocked(f)
	o.sealed = true
	return true
}

// closing reports whether the connection is closing or closed.
func (o *Outbox) closing() bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.sealed || o.dead
}

// failed reports whether the socket is broken or closed.
func (o *Outbox) failed() bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.dead
}

// failLocked drops everything: the socket is broken or about to be closed.
func (o *Outbox) failLocked() {
	o.dead = true
	if o.backlog == nil {
		return
	}
	for _, f := range o.queue {
		if f != nil {
			f.Release()
		}
	}
	o.dropBacklogLocked()
}

// close drops everything and accepts nothing more.
func (o *Outbox) close() {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.failLocked()
}

// Depth returns the size of the queue.
func (o *Outbox) Depth() (bytes, frames int) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.backlog == nil {
		return 0, 0
	}
	return int(o.bytes), int(o.frames)
}

// CaughtUp reports whether most of a queue that was full has been written.
func (o *Outbox) CaughtUp() bool {
	bytes, frames := o.Depth()
	return bytes <= o.limits().OutboxBytes/4 && frames <= o.limits().OutboxFrames/4
}
