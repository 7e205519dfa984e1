package link

import (
	"runtime"
	"time"

	"github.com/limpet-games/limpet/internal/alarm"
)

// keepBuffer is the largest buffer that is kept for the next write.
const keepBuffer = 256 << 10

// writer writes what is queued on a link, and sends its heartbeats.
type writer struct {
	link        *Link
	beat, pause *alarm.Alarm
	heard       uint64 // frames from the peer until the last heartbeat
	silent      int    // heartbeats since the last frame from the peer
	coalescer   coalescer
	spare       []byte // the buffer for frames to come
}

// write runs the link's writer until the link is closed.
func (l *Link) write() {
	w := writer{link: l, beat: l.mesh.cfg.Alarms.New(), pause: l.mesh.cfg.Alarms.New()}
	defer w.beat.Stop()
	defer w.pause.Stop()
	w.beat.Set(time.Now(), l.mesh.cfg.Heartbeat)
	if _, tells := l.mesh.clock.Tells(time.Now()); tells {
		l.ping() // what follows may have dates by that clock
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
	w.beat.Set(now, w.link.mesh.cfg.Heartbeat)
	if heard := w.link.heard.Load(); heard != w.heard {
		w.heard, w.silent = heard, 0
	} else if w.silent++; w.silent >= 4 {
		return errSilent
	}
	w.link.ping()
	return nil
}

// writeQueued writes all that is queued in one system call. Frames that are queued meanwhile go with the next, and if
// many come it waits a little for more.
func (w *writer) writeQueued() error {
	l := w.link
	l.mu.Lock()
	queued, frames, urgent := len(l.out), l.frames, l.urgent
	l.mu.Unlock()
	now := time.Now()
	waits := queued > 0 && !urgent && w.coalescer.shouldWait(now, frames, queued)
	if urgent {
		runtime.Gosched() // other goroutines that are ready may have calls to make, too
	}
	if waits {
		w.pause.Set(now, coalesceFor)
		select {
		case <-l.done:
			return ErrClosed
		case <-w.pause.C:
		}
	}
	l.mu.Lock()
	batch, frames := l.out, l.frames
	l.out, l.frames, l.urgent = w.spare[:0], 0, false
	l.mu.Unlock()
	if w.spare = batch; len(batch) == 0 { // the last write has taken all
		return nil
	}
	now = time.Now()
	if w.coalescer.count(now, frames); waits {
		w.coalescer.judge(now, frames)
	}
	if _, err := l.conn.Write(batch); err != nil {
		return err
	}
	l.mesh.metrics.sent.Add(float64(len(batch)))
	l.mesh.metrics.writes.Inc()
	if cap(batch) > keepBuffer {
		w.spare = nil
	}
	return nil
}
