package engine

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/limpet-games/limpet/internal/base/sys/fault"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor"
	"github.com/limpet-games/limpet/rooms/internal/save/recentwrites"
	"github.com/limpet-games/limpet/rooms/internal/save/saving"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

// A scheduled save has one path. checkpoint asks package saving whether one is due; startSave encodes the room and hands that
// to the store; and saved, or settleResult for what travels in the journal, ends it in confirmSave. Only the encoding has
// three forms: see encodeSave.

// saveForm is the form in which a save reaches the store.
type saveForm uint8

const (
	asCheckpoint saveForm = iota // whole
	asDelta                      // as entries that the writer appends
	asResult                     // as the entries that a journaled room writes anyway
)

// checkpointState is the state of an instance's checkpoints. The loop owns it.
type checkpointState struct {
	saving.Schedule

	seq     uint64               // of the latest checkpoint
	cut     actor.CheckpointMark // what it covers
	safeAt  time.Duration        // the store's uptime from which no rollback loses the last one that it has accepted
	changed time.Time            // time of the oldest unsaved change; zero if there is none

	base          saving.Base
	form          saveForm // of the latest
	becomesBase   bool     // the latest is whole, and changes may follow it once it is stored
	compression   compression
	afterFailover bool // constant: postponeFirstSave has postponed the first
}

func (r *room) durable() bool { return r.kind.Durability != rooms.None() }

// checkpoint starts a checkpoint if one is due.
func (r *room) checkpoint(now time.Time) {
	r.expireBase(now)
	repeats := r.takeRepeat(now)
	switch {
	case r.journalSuffices(now):
		r.save.changed = time.Time{}
	case r.save.changed.IsZero() && r.actor.Dirty() && !r.asStored():
		r.save.changed = now
	}
	f, wanted := r.saveFacts(now)
	if !wanted {
		return
	}
	f.Repeats = repeats
	if at, why := r.save.Next(now, f, r.host.budget.get()); why != saving.None && !at.After(now) {
		r.startSave(now, f, why)
	}
}

// startSave encodes the room, and submits that. It never waits for the store.
func (r *room) startSave(now time.Time, f saving.Facts, why saving.Reason) {
	r.checkSubmission()
	fault.Point("save.before-encode")
	r.rejournal()
	sub := takeSubmission(r)
	sub.later = f.MayGather(why)
	if err := r.encodeSave(now, why, sub); err != nil {
		sub.giveBack()
		r.checkpointRefused(now, err)
		return
	}
	fault.Point("save.encoded")
	r.save.Submitted(why, f.Waiter)
	r.metrics.checkpoints[why].Inc()
	switch {
	case r.save.form == asResult:
		sub.giveBack()
		r.writeJournal()
		r.settleResult(now)
	case sub.sealsAside:
		r.host.table.running.Go(sub.sealAndSubmit)
	default:
		sub.submit()
	}
}

// encodeSave encodes only the room's changes if the store can build on what it has, and otherwise the whole room.
func (r *room) encodeSave(now time.Time, why saving.Reason, sub *submission) error {
	switch {
	case !r.mayBuildOnBase(now):
	case r.actor.HasDeltas():
		if fits, err := r.encodeDelta(now, sub); fits || err != nil {
			return err
		}
	case r.journalKeepsUp() && r.actor.RecordsResults() && (why == saving.Periodic || why == saving.Repeat):
		return r.encodeResult(now, why)
	}
	return r.encodeWhole(now, sub)
}

// encodeWhole puts a checkpoint into sub.
func (r *room) encodeWhole(now time.Time, sub *submission) error {
	_, err := r.actor.EncodeFor(func(body []byte, cut actor.CheckpointMark) (err error) {
		if !r.journaled() && r.save.base.TryDeltas(len(body)) {
			if cut, err = r.actor.StartDeltas(body, cut); err != nil {
				return err
			}
		}
		r.noteCheckpoint(now, body, cut)
		sub.rest = r.newCheckpoint(now, r.claim, body, cut)
		r.save.becomesBase = true
		if sub.sealsAside = len(body) >= sealAside && len(*sub.rest.state) <= snapshot.MaxState; sub.sealsAside {
			return nil
		}
		return r.sealSmall(sub)
	})
	return err
}

// noteEncoded records that the next result from the store is for this encoding of a room of the given size.
func (r *room) noteEncoded(now time.Time, form saveForm, size int, cut actor.CheckpointMark) {
	r.save.cut, r.save.form, r.save.becomesBase = cut, form, false
	r.save.Encoded(now, size, r.saveInterval())
}

// noteCheckpoint is noteEncoded for a checkpoint, which replaces the journal.
func (r *room) noteCheckpoint(now time.Time, body []byte, cut actor.CheckpointMark) {
	r.noteEncoded(now, asCheckpoint, len(body), cut)
	r.journal.entries, r.journal.bytes = 0, 0
}

// encode creates the next checkpoint under the given claim.
func (r *room) encode(now time.Time, c snapshot.Claim) (req snapshot.SaveRequest, err error) {
	_, err = r.actor.EncodeFor(func(body []byte, cut actor.CheckpointMark) (err error) {
		r.noteCheckpoint(now, body, cut)
		u := r.newCheckpoint(now, c, body, cut)
		req, err = u.seal(nil)
		return err
	})
	return req, err
}

// saved handles the writer's result. An error ends the instance.
func (r *room) saved(now time.Time, err error) error {
	s := &r.save
	why := s.Answered()
	if r.claimState().Closes() { // the tombstone follows and decides
		return nil
	}
	switch {
	case err == nil:
		r.confirmSave(now, why)
	case errors.Is(err, snapshot.ErrFenced):
		s.Missing()
		return r.fenced()
	case errors.Is(err, snapshot.ErrMissing):
		s.Missing()
		r.reclaim(0)
	case s.form == asDelta && isRejection(err): // only a checkpoint shows whether the room itself is the reason
		r.retryWhole(now)
	case errors.Is(err, snapshot.ErrTooBig), errors.Is(err, snapshot.ErrBadRequest):
		r.checkpointRefused(now, err)
	default: // the writer is full or stopping
		s.Failed(now, r.kind.Durability.Interval())
	}
	return nil
}

// confirmSave confirms what the last save covers, which the store has.
func (r *room) confirmSave(now time.Time, why saving.Reason) {
	s := &r.save
	if !s.changed.IsZero() {
		r.metrics.checkpointAge.Observe(now.Sub(s.changed).Seconds())
	}
	if why != saving.Repeat && !r.actor.Dirty() {
		r.host.checkpoints.Add(s.EncodedAt(), r.id, r.id)
	}
	s.Stored()
	s.changed = time.Time{}
	if r.actor.Dirty() {
		s.changed = s.EncodedAt()
	}
	s.safeAt = r.host.rewrites.Uptime() + recentwrites.Window
	fault.Point("save.before-ack")
	if s.becomesBase {
		s.base.Stored(now.Sub(r.began), int(r.calls.cost.stored.Load()), s.cut.StateVersion())
	}
	if s.form != asResult {
		r.checkpointStored(s.cut.Journal())
	}
	r.actor.Saved(now, s.cut)
	fault.Point("save.acked")
	r.updateStoreState(now)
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
	r.save.Submitted(saving.Awaited, saving.Confirmation)
	r.post(event{kind: evSaved, eventData: savedWell})
	return nil
}

// checkpointRefused makes the room behave as in a store outage: it confirms nothing more, and members and operators are
// notified.
func (r *room) checkpointRefused(now time.Time, err error) {
	if !r.save.IsRejected() {
		countFailure(r.host.Calls, r.id, "could not be saved", err)
		r.host.Supervisor.failures.refused.Add(1)
		r.log().Error().Err(err).Msg("checkpoint rejected: the room confirms nothing that it cannot save")
	}
	r.metrics.checkpointRefused.Inc()
	r.save.Rejected(now, r.kind.Durability.Interval())
	r.stopConfirming(err)
	r.updateStoreState(now)
}
