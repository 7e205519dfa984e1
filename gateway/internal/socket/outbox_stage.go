package socket

import (
	"slices"
	"time"

	"github.com/limpet-games/limpet/gateway/internal/flow"
	"github.com/limpet-games/limpet/gateway/internal/ws"
	"github.com/limpet-games/limpet/wire"
)

// Queued frames are shared between connections, but marks and the size of fragments depend on one client's path. A write
// that needs either is staged: its bytes are copied into a frame of the class staged.
//
//  1. Only the first frame of a queue can be staged, and only its outbox refers to it.
//  2. It is written regardless of the window, which has counted it already.
//  3. It is never dropped, because it may begin with the rest of a partly written frame.

// maxStaged is the size of a staged frame from which no more frames overtake the queue.
const maxStaged = 2 * maxGather

// isStagedLocked reports whether the queue begins with a staged frame.
func (o *Outbox) isStagedLocked() bool {
	if o.backlog == nil || len(o.queue) == 0 {
		return false
	}
	return o.queue[0] != nil && o.queue[0].class == staged
}

// committedLocked reports whether the first frame must be written before anything else.
func (o *Outbox) committedLocked() bool { return o.off > 0 || o.isStagedLocked() }

// releaseLocked is gatherLocked for as much as the client's path can take, which is at least one frame or fragment.
func (o *Outbox) releaseLocked() (p []byte, s *scratch) {
	if o.committedLocked() {
		return o.queue[0].b[o.off:], nil
	}
	p, s = o.gatherLocked()
	if o.pace == unwatched && int(o.unreported)+len(p) <= flow.Fragment {
		o.unreported += uint16(len(p))
		return p, s
	}
	now := o.clock()
	path := o.reportLocked(now)
	if path.Watched() || path.MarkDue(now) || len(p) > path.FragmentSize() {
		s.drop()
		p, s = o.stageLocked(path, now, len(p)), nil
	} else {
		path.Sent(now, len(p))
	}
	o.followLocked(path)
	return p, s
}

// stagedFrameLocked returns the staged frame. If there is none, it creates one with space for about n bytes.
func (o *Outbox) stagedFrameLocked(n int) *Frame {
	if o.isStagedLocked() {
		return o.queue[0]
	}
	o.openBacklogLocked()
	f := newFrame(n)
	f.class, f.Common = staged, true
	if o.off > 0 {
		begun := o.queue[0]
		f.b = append(f.b, begun.b[o.off:]...)
		o.bytes += begun.weight(int(o.off)) // dropLocked subtracts the whole frame
		o.off = 0
		o.dropLocked(0)
	}
	o.queue = slices.Insert(o.queue, 0, f)
	o.frames++
	return f
}

// stageLocked stages about n bytes of the queue, or less if that fills the window, and returns them.
func (o *Outbox) stageLocked(path *flow.Path, now time.Duration, n int) []byte {
	space := min(n+(2+n/flow.Fragment)*partOverhead, maxGather)
	w := stagedWrite{Frame: o.stagedFrameLocked(space), path: path, now: now}
	for i := 1; i < len(o.queue); i++ {
		if o.queue[i] != nil && !o.stageFrameLocked(&w, i) {
			break
		}
	}
	return w.b
}

// stageFrameLocked moves as much as fits of the frame at i to w, and reports whether that was all.
func (o *Outbox) stageFrameLocked(w *stagedWrite, i int) bool {
	f := o.queue[i]
	if f.isDownload() || o.overflow > 0 {
		w.path.StartDownload(w.now)
	}
	w.ignoresWindow = o.ignoresWindowLocked()
	fragment := min(w.path.FragmentSize(), wire.MaxPayload)
	if f.isState() && len(f.payload()) > maxStateHeader+fragment {
		if rest := w.addFragments(f, fragment); len(rest) > 0 {
			o.keepRestLocked(i, rest)
			return false
		}
	} else if !w.add(f) {
		return false
	}
	if o.asks && f.typ() == wire.TypeOwed {
		o.owedSent = true
	}
	o.dropLocked(i)
	return true
}

// partOverhead is an upper limit for the headers of a fragment and two marks.
const partOverhead = 64

// stagedWrite fills a staged frame with parts, which are frames or fragments, and with the marks between them.
type stagedWrite struct {
	*Frame
	path          *flow.Path
	now           time.Duration
	ignoresWindow bool
	ended         bool
}

// begin reports whether a part of n bytes fits, as the first always does. If so, the caller appends it and calls end.
func (w *stagedWrite) begin(n int) bool {
	isFull := w.ended || len(w.b)+n+partOverhead > cap(w.b) || (w.path.Full() && !w.ignoresWindow)
	if isFull && len(w.b) > 0 {
		return false
	}
	w.b = appendDueMark(w.b, w.path, w.now)
	return true
}

func (w *stagedWrite) end(n int) {
	w.path.Sent(w.now, n)
	// A mark that shared its packet or TLS record with later output would arrive late, which looks like a queue.
	w.ended = w.path.Narrow() && w.path.MarkDue(w.now)
	w.b = appendDueMark(w.b, w.path, w.now)
}

// add adds a whole frame, and reports whether it fit.
func (w *stagedWrite) add(f *Frame) bool {
	if !w.begin(len(f.b)) {
		return false
	}
	w.b = append(w.b, f.b...)
	w.end(len(f.b))
	return true
}

// addFragments adds a piece of state in fragments of the given size. It returns the end of the body that did not fit.
func (w *stagedWrite) addFragments(f *Frame, size int) (rest []byte) {
	rest = f.stateBody()
	for len(rest) > 0 {
		n := min(len(rest), size)
		if !w.begin(n) {
			break
		}
		w.b = f.appendFragment(w.b, rest[:n], n == len(rest))
		w.end(n)
		rest = rest[n:]
	}
	return rest
}

// keepRestLocked replaces the piece of state at i by one with the end of its body.
func (o *Outbox) keepRestLocked(i int, body []byte) {
	f := o.queue[i]
	if len(body) == len(f.stateBody()) {
		return
	}
	rest := newFrame(maxStateHeader + len(body))
	rest.class, rest.Common, rest.id = f.class, f.Common, f.id
	rest.b = f.appendFragment(rest.b, body, true)
	o.queue[i] = rest
	o.bytes -= f.weight(len(f.b) - len(rest.b))
	f.Release()
}

// appendDueMark appends a ping if the path needs a mark.
func appendDueMark(b []byte, path *flow.Path, now time.Duration) []byte {
	if !path.MarkDue(now) {
		return b
	}
	return path.AppendMark(ws.AppendHeader(b, ws.Ping, flow.MarkSize), now)
}

// stageMarkLocked stages a mark without output, if the path needs one.
func (o *Outbox) stageMarkLocked(path *flow.Path, now time.Duration) {
	if path.MarkDue(now) && o.mayOvertakeLocked() {
		to := o.stagedFrameLocked(flow.MarkSize)
		to.b = appendDueMark(to.b, path, now)
	}
}

func (o *Outbox) mayOvertakeLocked() bool {
	return !o.isStagedLocked() || len(o.queue[0].b) < maxStaged
}

// overtakeLocked stages f if it is urgent and might have to wait for the window, and reports whether it did.
func (o *Outbox) overtakeLocked(f *Frame) bool {
	if !o.pace.hasWindow() || !f.isUrgent() || !o.mayOvertakeLocked() {
		return false
	}
	to := o.stagedFrameLocked(len(f.b))
	to.b = append(to.b, f.b...)
	return true
}
