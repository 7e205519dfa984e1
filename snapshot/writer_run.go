package snapshot

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/limpet-games/limpet/internal/base/sys/fault"
	"github.com/limpet-games/limpet/internal/base/sys/stack"
)

// Run sends submitted saves until ctx is done. It then waits for the calls in flight, for at most Timeout, fails the
// remaining saves with ErrWriterStopped, and returns nil. It must be called only once.
func (w *Writer) Run(ctx context.Context) error {
	var calls sync.WaitGroup
	timer := time.NewTimer(time.Hour)
	defer timer.Stop()
	for ctx.Err() == nil {
		now := time.Now()
		w.dispatch(now, &calls)
		w.report(now)
		timer.Reset(w.sleep(now))
		select {
		case <-w.wake:
		case <-timer.C:
		case <-ctx.Done():
		}
	}
	w.mu.Lock()
	w.stopped = true
	w.mu.Unlock()
	calls.Wait()
	w.abandon()
	return nil
}

// dispatch starts as many calls as the limits allow.
func (w *Writer) dispatch(now time.Time, calls *sync.WaitGroup) {
	for {
		w.mu.Lock()
		batch := w.take(now)
		w.mu.Unlock()
		if len(batch) == 0 {
			return
		}
		calls.Go(func() { stack.Grow(); w.send(batch) })
	}
}

// send makes one call and reports its results. Stopping Run does not cancel the call, which would needlessly leave the
// outcome unknown.
func (w *Writer) send(batch []*entry) {
	reqs := make([]SaveRequest, len(batch))
	bytes := 0
	for i, e := range batch {
		reqs[i] = e.sent.req
		bytes += e.sent.size()
	}
	start := time.Now()
	ctx, cancel := context.WithTimeout(context.Background(), w.cfg.Timeout)
	defer cancel()
	fault.Point("save.before-store")
	errs, err := w.cfg.Store.Save(ctx, reqs)
	fault.Point("save.stored")
	if err == nil && len(errs) != len(reqs) {
		err = fmt.Errorf("save checkpoints: %d results for %d requests", len(errs), len(reqs))
	}
	w.m.call(time.Since(start), err)
	if err != nil {
		w.cfg.Log.Debug().Err(err).Int("rooms", len(reqs)).Int("bytes", bytes).Msg("saving checkpoints failed; retrying")
	}
	answers := w.settle(batch, errs, err)
	now := time.Now()
	for _, a := range answers {
		w.m.saved(a, now)
		a.save.tell(a.err)
	}
	w.nudge()
}

// report calls OnState when an outage starts or ends. The store is down if a save has had no result for Patience.
func (w *Writer) report(now time.Time) {
	w.mu.Lock()
	since := w.unansweredSince()
	queued := len(w.rooms)
	w.mu.Unlock()
	down := !since.IsZero() && now.Sub(since) >= w.cfg.Patience
	if down == w.down {
		return
	}
	w.down = down
	w.m.state(!down)
	if down {
		w.cfg.Log.Warn().Dur("without_answer_ms", now.Sub(since)).Int("queued", queued).Msg("checkpoint store does not answer")
	} else {
		w.cfg.Log.Info().Int("queued", queued).Msg("checkpoint store has recovered")
	}
	w.cfg.OnState(!down)
}

// unansweredSince returns the time of the first attempt of the oldest save without a result, or zero. mu must be held.
func (w *Writer) unansweredSince() time.Time {
	if e := w.unanswered.first; e != nil {
		return e.triedSince
	}
	return time.Time{}
}

// sleep returns how long Run may wait if it is not woken.
func (w *Writer) sleep(now time.Time) time.Duration {
	w.mu.Lock()
	defer w.mu.Unlock()
	next := now.Add(time.Hour)
	sooner := func(t time.Time) {
		if t.After(now) && t.Before(next) {
			next = t
		}
	}
	if since := w.unansweredSince(); !since.IsZero() {
		sooner(since.Add(w.cfg.Patience))
	}
	if w.ready.n+len(w.resting) > 0 {
		sooner(w.pause)
	}
	if w.ready.n > 0 {
		sooner(w.due)
	}
	if len(w.resting) > 0 {
		sooner(w.resting[0].until)
	}
	return next.Sub(now)
}

// abandon fails the saves that remain when Run stops.
func (w *Writer) abandon() {
	w.mu.Lock()
	var left []*save
	for room, e := range w.rooms {
		left = append(left, e.next)
		delete(w.rooms, room)
	}
	w.ready, w.unanswered = entryList{which: inReady}, entryList{which: inUnanswered}
	w.resting, w.bytes = nil, 0
	if w.idle != nil {
		close(w.idle)
		w.idle = nil
	}
	w.measure()
	w.mu.Unlock()
	for _, s := range left {
		w.m.answer(ErrWriterStopped)
		s.tell(ErrWriterStopped)
	}
}
