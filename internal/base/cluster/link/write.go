package link

import (
	"errors"
	"math"
	"os"
	"runtime"
	"slices"
	"sync"
	"time"

	"github.com/limpet-games/limpet/internal/base/sys/socket"
	"github.com/limpet-games/limpet/internal/base/sys/timer"
)

// keepBuffer is the size of the largest buffer that is reused for the next write.
const keepBuffer = 256 << 10

// pieceBytes is the maximum written before waiting for the socket to accept it.
const pieceBytes = 64 << 10

// writer writes a link's queued frames and its heartbeats.
type writer struct {
	link *Link

	// Owned by the link's goroutine.
	beat, pause *timer.Timer
	heard       uint64 // frames received as of the last heartbeat
	silent      int    // heartbeats since the last frame from the peer

	mu        sync.Mutex // held during a write, including its delay
	coalescer coalescer  // guarded by mu
	spare     []byte     // buffer for the next frames; guarded by mu
}

// write runs the link's writer until the link is closed.
func (l *Link) write() {
	w := &l.writer
	w.beat, w.pause = l.mesh.cfg.Alarms.New(), l.mesh.cfg.Alarms.New()
	defer w.beat.Stop()
	defer w.pause.Stop()
	w.beat.Set(time.Now(), l.mesh.cfg.Heartbeat)
	if _, tells := l.mesh.clock.Tells(time.Now()); tells {
		l.ping() // later frames may carry timestamps from that clock
	}
	for {
		var err error
		select {
		case <-l.done:
			return
		case now := <-w.beat.C:
			err = w.heartbeat(now)
		case <-l.wake:
			err = w.writeQueued()
		}
		if err != nil {
			l.Close(err)
			return
		}
	}
}

// heartbeat sends a heartbeat, unless the peer has been silent for too long.
func (w *writer) heartbeat(now time.Time) error {
	w.beat.Set(now, timer.Aligned(now, w.link.mesh.cfg.Heartbeat))
	if heard := w.link.heard.Load(); heard != w.heard {
		w.heard, w.silent = heard, 0
	} else if w.silent++; w.silent >= 4 {
		return errSilent
	}
	w.link.ping()
	return nil
}

// writeQueued writes all queued frames, after a brief delay if traffic is high. Frames queued during the write go with
// the next one.
func (w *writer) writeQueued() error {
	runtime.Gosched() // let other runnable goroutines add frames first, such as rooms that tick together
	w.mu.Lock()
	defer w.mu.Unlock()
	l := w.link
	if err := w.drain(); err != nil {
		return err
	}
	now := time.Now()
	waits := w.waitsLocked(now)
	if waits {
		w.pause.Set(now, coalesceFor)
		select {
		case <-l.done:
			return ErrClosed
		case now = <-w.pause.C:
		}
	}
	batch, frames, _ := w.takeLocked(now, math.MaxInt)
	if waits {
		w.coalescer.judge(now, frames)
	}
	for piece := range slices.Chunk(batch, pieceBytes) {
		if _, err := l.conn.Write(piece); err != nil {
			return err
		}
		if err := w.drain(); err != nil {
			return err
		}
	}
	return nil
}

// drain waits until the socket has accepted all that was written. Heartbeats continue meanwhile, because a peer that
// hangs fills a local link's buffer before it has missed four.
func (w *writer) drain() error {
	c := w.link.socket
	if len(c.unsent()) == 0 || !socket.IsDirect(c.Conn) { // otherwise every write would need a timer
		return c.drain()
	}
	for {
		if err := c.SetWriteDeadline(time.Now().Add(w.link.mesh.cfg.Heartbeat)); err != nil {
			return err
		}
		switch err := c.drain(); {
		case err == nil:
			return c.SetWriteDeadline(time.Time{})
		case !errors.Is(err, os.ErrDeadlineExceeded):
			return err
		}
		if err := w.heartbeat(time.Now()); err != nil {
			return err
		}
	}
}

// writeNow is a non-blocking writeQueued. It returns false if work remains for the link's goroutine.
func (w *writer) writeNow() (done bool, err error) {
	if !w.mu.TryLock() {
		return false, nil
	}
	defer w.mu.Unlock()
	l, now := w.link, time.Now()
	if w.waitsLocked(now) || len(l.socket.unsent()) > 0 {
		return false, nil
	}
	batch, _, ok := w.takeLocked(now, pieceBytes)
	if len(batch) > 0 {
		_, err = l.conn.Write(batch)
	}
	return ok && len(l.socket.unsent()) == 0, err
}

// waitsLocked reports whether to delay the next write to batch more frames.
func (w *writer) waitsLocked(now time.Time) bool {
	l := w.link
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.frames > 0 && !l.urgent && w.coalescer.shouldWait(now, l.frames, len(l.out))
}

// takeLocked removes the queued frames and counts them as written. The batch is valid until the next call. If it would
// exceed most bytes, takeLocked takes nothing and returns false.
func (w *writer) takeLocked(now time.Time, most int) (batch []byte, frames int, ok bool) {
	l := w.link
	l.mu.Lock()
	batch, frames = l.out, l.frames
	if frames == 0 || len(batch) > most {
		l.mu.Unlock()
		return nil, 0, frames == 0
	}
	l.out, l.frames, l.urgent = w.spare[:0], 0, false
	l.mu.Unlock()
	if w.spare = batch; cap(batch) > keepBuffer {
		w.spare = nil
	}
	w.coalescer.count(now, frames)
	l.mesh.metrics.sent.Add(float64(len(batch)))
	l.mesh.metrics.writes.Inc()
	return batch, frames, true
}
