package snapshot

import (
	"container/heap"
	"errors"
	"sync"
	"time"

	"github.com/limpet-games/limpet/internal/base/sys/retry"

	"github.com/limpet-games/limpet/wire"
)

// save is one submitted checkpoint.
type save struct {
	req  SaveRequest
	done func(SaveRequest, error)
	at   time.Time // when it was submitted
}

func (s *save) size() int {
	if s == nil {
		return 0
	}
	return len(s.req.Data)
}

// Saves and entries are pooled, because each room submits a save about once per second.
var (
	savePool  = sync.Pool{New: func() any { return new(save) }}
	entryPool = sync.Pool{New: func() any { return new(entry) }}
)

// tell reports the save's result and releases it.
func (s *save) tell(err error) {
	done, req := s.done, s.req
	*s = save{}
	savePool.Put(s)
	done(req, err)
}

func (s *save) olderThan(o *save) bool {
	if o == nil {
		return false
	}
	a, b := s.req, o.req
	if a.Claim.Epoch != b.Claim.Epoch {
		return a.Claim.Epoch < b.Claim.Epoch
	}
	return a.Seq < b.Seq
}

// entry is a room with a pending save. It is in exactly one of the ready list, the resting heap, or a batch in flight,
// in which case sent is set. The writer's mutex guards it.
type entry struct {
	room wire.RoomID
	next *save // the newest unsent save
	sent *save // the save in flight; owned by its call

	links   [lists]link
	resting int // index in the heap, or -1
	until   time.Time

	triedSince time.Time
	failures   int // consecutive failures for this room only
}

// take removes one batch from the ready list. It returns nil if nothing may be sent now. mu must be held.
func (w *Writer) take(now time.Time) (batch []*entry) {
	limit := w.cfg.InFlight
	if w.failed > 0 {
		limit = 1 // probe the store with one call at a time
	}
	if w.stopped || w.calls >= limit || now.Before(w.pause) {
		return nil
	}
	for len(w.resting) > 0 && !now.Before(w.resting[0].until) {
		w.makeReady(heap.Pop(&w.resting).(*entry))
		w.hurry(now)
	}
	if w.ready.n == 0 || now.Before(w.due) && w.ready.n < w.cfg.BatchRooms {
		return nil
	}
	batch = make([]*entry, 0, min(w.ready.n, w.cfg.BatchRooms))
	bytes := 0
	for w.ready.n > 0 && len(batch) < w.cfg.BatchRooms {
		e := w.ready.first
		if len(batch) > 0 && bytes+e.next.size() > w.cfg.BatchBytes {
			break
		}
		bytes += e.next.size()
		w.ready.remove(e)
		e.sent, e.next = e.next, nil
		if !w.unanswered.has(e) {
			w.unanswered.pushBack(e)
			e.triedSince = now
		}
		batch = append(batch, e)
	}
	w.calls++
	return batch
}

// answer is a save's result, to be reported after the lock is released.
type answer struct {
	save *save
	err  error
}

// settle records the outcome of a batch, and returns the results to report. It acquires mu.
func (w *Writer) settle(batch []*entry, errs []error, callErr error) (answers []answer) {
	w.mu.Lock()
	defer w.mu.Unlock()
	defer w.measure()
	now := time.Now()
	w.calls--
	if callErr != nil {
		w.failed++
		w.pause = now.Add(backoff.Delay(w.failed - 1))
	} else {
		w.failed, w.pause = 0, time.Time{}
	}
	for i := len(batch) - 1; i >= 0; i-- { // in reverse, so that requeued entries keep their order
		e, err := batch[i], callErr
		if callErr == nil {
			err = errs[i]
		}
		if a, told := w.settleOne(e, err, callErr != nil, now); told {
			answers = append(answers, a)
		}
	}
	if len(w.rooms) == 0 && w.idle != nil {
		close(w.idle)
		w.idle = nil
	}
	return answers
}

// settleOne completes one attempt. The save gets its result, or is requeued unless a newer save has replaced it.
func (w *Writer) settleOne(e *entry, err error, call bool, now time.Time) (answer, bool) {
	s := e.sent
	e.sent = nil
	if final(err) {
		w.unanswered.remove(e)
		e.failures = 0
		w.bytes -= s.size()
		if e.next == nil {
			delete(w.rooms, e.room)
			*e = entry{}
			entryPool.Put(e)
		} else {
			w.makeReady(e)
			w.hurry(now)
		}
		return answer{s, err}, true
	}
	superseded := e.next != nil
	if superseded {
		w.bytes -= s.size()
	} else {
		e.next = s
	}
	if call {
		w.ready.pushFront(e)
		w.hurry(now)
	} else {
		w.m.answer(ErrUnknown)
		e.failures++
		e.until = now.Add(backoff.Delay(e.failures - 1))
		heap.Push(&w.resting, e)
	}
	return answer{s, ErrSuperseded}, superseded
}

// final reports whether err is a definitive result, which a retry cannot change.
func final(err error) bool {
	return err == nil || errors.Is(err, ErrFenced) || errors.Is(err, ErrMissing) || errors.Is(err, ErrGap) ||
		errors.Is(err, ErrTooBig) || errors.Is(err, ErrBadRequest)
}

// backoff is the delay before a failed save is retried.
var backoff = retry.Backoff{Initial: 50 * time.Millisecond, Max: time.Second, Jitter: 0.5}

// restHeap orders entries by their next retry time.
type restHeap []*entry

func (h restHeap) Len() int           { return len(h) }
func (h restHeap) Less(i, j int) bool { return h[i].until.Before(h[j].until) }
func (h restHeap) Swap(i, j int) {
	h[i], h[j] = h[j], h[i]
	h[i].resting, h[j].resting = i, j
}

// Push implements heap.Interface.
func (h *restHeap) Push(x any) {
	e := x.(*entry)
	e.resting = len(*h)
	*h = append(*h, e)
}

// Pop implements heap.Interface.
func (h *restHeap) Pop() any {
	old := *h
	e := old[len(old)-1]
	old[len(old)-1] = nil
	*h = old[:len(old)-1]
	e.resting = -1
	return e
}
