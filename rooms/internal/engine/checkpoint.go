package engine

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/limpet-games/limpet/internal/sys/fault"
	"github.com/limpet-games/limpet/internal/sys/retry"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor"
	"github.com/limpet-games/limpet/rooms/internal/rewrite"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

// checkpointState is the state of an instance's checkpoints. The loop owns it. "It" below is the latest checkpoint.
type checkpointState struct {
	seq uint64
	due time.Time // earliest time of the next, unless that is urgent
	// stale is when to save a room that is unchanged since it started. It is zero unless the store has that state.
	stale time.Time

	cut     actor.CheckpointMark // what it covers
	encoded time.Time            // when it was encoded
	safeAt  time.Duration        // the store's uptime from which no rollback loses the last one that it has accepted
	changed time.Time            // time of the oldest unsaved change; zero if there is none

	encoder *snapshot.Encoder // nil unless it was large
	bytes   int32             // size of the room in it

	busy       bool // it is in flight
	again      bool // it did not reach the store
	refused    bool // it was rejected, so durable acks pause
	reclaiming bool // a new claim is in flight
	postponed  bool // stale was set by postponeFirstSave
	repeat     bool // it only repeats the previous one
	early      bool // the last one that was not urgent for another reason was for messages

	compression compression
}

// refusedRetry is the delay before a rejected checkpoint is retried, in case the state has become acceptable.
const refusedRetry = 10 * time.Second

func (r *room) durable() bool { return r.kind.Durability != rooms.None() }

// wantsSave reports whether there is something to save and nothing prevents it.
func (r *room) wantsSave() bool {
	s := &r.save
	return r.durable() && !s.busy && !s.reclaiming && !r.close.asked && (s.again || r.actor.Dirty() || r.wantsCut()) &&
		!r.holdsCut() && !r.awaitsReminder()
}

// saveAt returns when the next checkpoint is due, or zero if none is wanted.
func (r *room) saveAt() time.Time {
	if !r.wantsSave() {
		return time.Time{}
	}
	if r.wantsCut() && !r.save.again {
		if r.owes() {
			return r.save.encoded
		}
		return r.save.encoded.Add(cutPause)
	}
	due := r.save.due
	if r.asStored() {
		due = r.save.stale
	}
	if !r.save.again && r.actor.UrgentForMessages() {
		return earliest(due, r.earlyAt())
	}
	return due
}

// asStored reports whether the room started from the stored state, and only the start itself can have changed it.
func (r *room) asStored() bool {
	return !r.save.stale.IsZero() && !r.save.again && !r.actor.Changed()
}

const (
	massFailover  = 4 // rooms that start concurrently
	failoverPause = 3 * time.Second
)

// postponeFirstSave is for a room that is restored along with many others, which its checkpoint would delay. While it
// is unchanged, the checkpoint would add only the new epoch. A change is saved within the interval as usual.
func (r *room) postponeFirstSave() {
	if !r.journaled() && !r.actor.HasStart() { // what Start changes may differ next time
		r.save.stale = later(r.save.due, r.began.Add(failoverPause+r.host.spread(r.id, failoverPause)))
		r.save.postponed = true
	}
}

// awaitsFailover reports whether the room's first checkpoint is postponed, and nothing has happened in it since.
func (r *room) awaitsFailover() bool { return r.save.postponed && r.asStored() }

// cutPause is the minimum time between checkpoints that truncate the journal.
const cutPause = 100 * time.Millisecond

// checkpoint encodes the room if a checkpoint is due, and submits it to the writer. It never waits for the store.
func (r *room) checkpoint(now time.Time) {
	s := &r.save
	if s.changed.IsZero() && r.actor.Dirty() && !r.asStored() {
		s.changed = now
	}
	if !r.wantsSave() || r.savesBy(now).Before(r.saveAt()) && (s.again || !r.urgent(now)) {
		return
	}
	fault.Point("save.before-encode")
	r.rejournal()
	s.early = r.actor.UrgentForMessages() || s.early && r.actor.Urgent()
	later := !s.again && !r.actor.Urgent() && gathers(r.kind.Durability.Interval())
	sub := takeSubmission(r)
	sub.later = later
	aside, stored := false, false
	_, err := r.actor.EncodeFor(func(body []byte, cut actor.CheckpointMark) error {
		if stored = r.storeHas(now, body, cut.StateVersion()); stored {
			s.cut, s.encoded, s.due = cut, now, r.nextSave(now)
			return nil
		}
		sub.rest = r.beginSave(now, r.claim, body, cut)
		if aside = len(body) >= sealAside && len(*sub.rest.state) <= snapshot.MaxState; aside {
			return nil
		}
		return r.sealSmall(sub)
	})
	if err != nil {
		sub.giveBack()
		r.checkpointRefused(now, err)
		return
	}
	fault.Point("save.encoded")
	s.busy = true
	switch {
	case stored:
		sub.answered(sub.req, nil)
	case aside:
		r.host.table.running.Go(sub.sealAndSubmit)
	default:
		sub.submit()
	}
}

// gather is how long a checkpoint waits to share a store call with other rooms. It is encoded that much early.
const gather = 50 * time.Millisecond

// gathers reports whether checkpoints are infrequent enough to be batched.
func gathers(interval time.Duration) bool { return interval >= 20*gather }

// nextSave returns when to encode the room next, so that it is stored one interval after now.
func (r *room) nextSave(now time.Time) time.Time {
	interval := r.kind.Durability.Interval()
	if r.actor.Journaled() && !r.actor.Ticks() {
		interval = r.host.table.stretch(interval, maxJournalInterval)
	}
	if gathers(interval) {
		interval -= gather
	}
	return now.Add(interval)
}

// encode creates the next checkpoint under the given claim.
func (r *room) encode(now time.Time, c snapshot.Claim) (req snapshot.SaveRequest, err error) {
	_, err = r.actor.EncodeFor(func(body []byte, cut actor.CheckpointMark) (err error) {
		req, err = r.seal(now, c, body, cut)
		return err
	})
	return req, err
}

// seal creates a checkpoint from an encoded room.
func (r *room) seal(now time.Time, c snapshot.Claim, body []byte, cut actor.CheckpointMark) (snapshot.SaveRequest, error) {
	u := r.beginSave(now, c, body, cut)
	return u.seal(nil)
}

// saved handles the writer's result. An error ends the instance.
func (r *room) saved(now time.Time, err error) error {
	s := &r.save
	s.busy = false
	if r.close.asked { // the tombstone follows and decides
		return nil
	}
	switch {
	case err == nil:
		if !s.changed.IsZero() {
			r.metrics.checkpointAge.Observe(now.Sub(s.changed).Seconds())
		}
		if (!s.repeat || s.again) && !r.actor.Dirty() { // a retry can contain new changes
			r.host.checkpoints.Add(s.encoded, r.id, r.id)
		}
		s.repeat, s.again, s.refused, s.changed = false, false, false, time.Time{}
		if r.actor.Dirty() {
			s.changed = s.encoded
		}
		s.safeAt = r.host.rewrites.Uptime() + rewrite.Window
		fault.Point("save.before-ack")
		r.checkpointStored(s.cut.Journal())
		r.actor.Saved(now, s.cut)
		fault.Point("save.acked")
		r.updateStoreState(now)
	case errors.Is(err, snapshot.ErrFenced):
		s.again = true
		return r.fenced()
	case errors.Is(err, snapshot.ErrMissing):
		s.again = true
		r.reclaim(0)
	case errors.Is(err, snapshot.ErrTooBig), errors.Is(err, snapshot.ErrBadRequest):
		r.checkpointRefused(now, err)
	default: // the writer is full or stopping
		s.again = true
		s.due = now.Add(max(r.kind.Durability.Interval(), time.Second))
	}
	return nil
}

// storeNow stores a checkpoint synchronously.
func (r *room) storeNow(req snapshot.SaveRequest, within time.Duration) error {
	done := make(chan error, 1)
	r.host.writer.Submit(req, func(_ snapshot.SaveRequest, err error) { done <- err })
	late := time.NewTimer(within)
	defer late.Stop()
	select {
	case err := <-done:
		return err
	case <-late.C:
		return fmt.Errorf("no response within %s", within)
	}
}

// storeFirst stores a new room before it goes live. The result is the first event that its loop handles.
func (r *room) storeFirst(req snapshot.SaveRequest) error {
	ctx, cancel := context.WithTimeout(r.host.table.runCtx(), storeTimeout)
	defer cancel()
	r.remind(time.Now()) // for what Start and Configure have begun
	err := r.reminded.write.wait(ctx)
	if err == nil {
		err = r.storeNow(req, storeTimeout)
	}
	if err != nil {
		r.log().Warn().Err(err).Msg("failed to store new room")
		return &wire.Error{Code: wire.CodeUnavailable, RetryMS: 500, Text: "failed to store the new room"}
	}
	r.save.busy = true
	r.post(event{kind: evSaved, eventData: savedWell})
	return nil
}

// checkpointRefused makes the room behave as in a store outage: it keeps running, durable acks pause, and members and
// operators are notified.
func (r *room) checkpointRefused(now time.Time, err error) {
	s := &r.save
	if !s.refused {
		r.host.Supervisor.failures.refused.Add(1)
		r.log().Error().Err(err).Msg("checkpoint rejected: durable acks pause, and a crash would roll the room back to " +
			"its last checkpoint")
	}
	r.metrics.checkpointRefused.Inc()
	s.again, s.refused = true, true
	s.due = now.Add(max(r.kind.Durability.Interval(), refusedRetry))
	r.updateStoreState(now)
}

// reclaim claims the room again above floor, because the store has lost it or has only an older epoch. The room keeps
// running in the meantime.
func (r *room) reclaim(floor wire.Epoch) {
	if r.save.reclaiming || r.close.asked {
		return
	}
	r.save.reclaiming = true
	if r.pacing != nil {
		r.pacing.written = lastWrite{}
	}
	r.restoring.Store(true)
	r.log().Warn().Msg("store lost the room: claiming it again")
	r.host.table.running.Go(func() {
		if err := r.host.lease.AwaitConfirmed(r.ctx); err != nil {
			return // the instance has ended
		}
		req := restoreOf(r.claim)
		if floor > req.Floor { // a later instance has run, and wins if it or its last write still exists
			retry.Sleep(r.ctx, restoreTimeout)
			req.Floor = floor
			if r.host.claims.storeHas(r.ctx, r.id, floor) {
				r.post(event{kind: evReclaimed, eventData: &eventData{err: snapshot.ErrFenced}})
				return
			}
		}
		g, err := r.host.claims.claim(r.ctx, req)
		r.post(event{kind: evReclaimed, eventData: &eventData{grant: &g, err: err}})
	})
}

// fenced ends the instance because another claim holds the room. During a reclaim or a close, that claim may be the
// room's own new claim or tombstone, so the response to that request decides instead.
func (r *room) fenced() error {
	if r.save.reclaiming || r.close.asked {
		return nil
	}
	return errFenced
}

// reclaimed replaces this instance with one under the new claim.
func (r *room) reclaimed(g *grant, err error) error {
	r.save.reclaiming = false
	var held *snapshot.HeldError
	switch {
	case errors.As(err, &held), errors.Is(err, snapshot.ErrFenced):
		return errFenced
	case errors.Is(err, snapshot.ErrNoRoom):
		return &endedError{code: wire.CodeEnded, text: "the room has ended"}
	case err == nil && r.close.asked:
		r.writeTombstone(g.Claim)
		return nil
	case err == nil:
		r.runCallbacks(g.ClaimResult, r.host.cfg.SaveTimeout)
		if err := r.failed(); err != nil {
			return err
		}
		return &reclaimedError{*g}
	case r.close.asked:
		r.writeTombstone(r.claim)
		return nil
	}
	r.restoring.Store(false)
	if r.journaled() {
		r.journal.tail.Resume()
	}
	return nil
}
