package save

import (
	"errors"
	"time"

	"github.com/limpet-games/limpet/internal/base/sys/fault"
	"github.com/limpet-games/limpet/internal/base/sys/invariant"
	"github.com/limpet-games/limpet/rooms/internal/save/recentwrites"
	"github.com/limpet-games/limpet/snapshot"
)

// This file has the life of a scheduled save. Checkpoint asks the schedule whether one is due, and start encodes and
// submits it. Answered, or settleResult for what travels in the journal, ends it in confirm.

// Checkpoint starts a save if one is due. It runs the room's code, which may fail.
func (s *Saver) Checkpoint(now time.Time) {
	s.expireBase(now)
	repeats := s.takeRepeat(now)
	suffices := s.journalSuffices(now)
	switch {
	case suffices:
		s.changed = time.Time{}
	case s.changed.IsZero() && s.room.Dirty() && !s.asStored():
		s.changed = now
	}
	f, wanted := s.facts(suffices)
	if !wanted {
		return
	}
	f.Repeats = repeats
	if at, why := s.schedule.Next(now, f, s.kind.Budget()); why != noReason && !at.After(now) {
		s.start(now, f, why)
	}
}

// start encodes the room, and submits that.
func (s *Saver) start(now time.Time, f facts, why reason) {
	s.checkStart()
	fault.Point("save.before-encode")
	s.rejournal()
	sub := takeSubmission(s)
	sub.later = f.MayGather(why)
	if err := s.encode(now, why, sub); err != nil {
		sub.giveBack()
		s.Reject(now, err)
		return
	}
	fault.Point("save.encoded")
	s.schedule.Submitted(why, f.Waiter)
	s.kind.metrics.scheduled[why].Inc()
	switch {
	case s.form == asResult:
		sub.giveBack()
		s.FlushJournal()
		s.settleResult(now)
	case sub.sealsAside:
		s.kind.cfg.Go(sub.sealAndSubmit)
	default:
		sub.submit()
	}
}

// checkStart reports to the simulation if a save starts that must not.
func (s *Saver) checkStart() {
	switch {
	case !invariant.Observed():
	case !s.owner.HoldsClaim():
		invariant.Violated(string(s.claim.Room), "a checkpoint is submitted while a request for the claim is in flight")
	case s.InFlight():
		invariant.Violated(string(s.claim.Room), "a checkpoint is submitted while another is in flight")
	}
}

// Answered handles the result that was passed to [Owner.PostSaved].
func (s *Saver) Answered(now time.Time, err error) Verdict {
	why := s.schedule.Answered()
	switch {
	case s.owner.Closes():
	case err == nil:
		s.confirm(now, why)
	case errors.Is(err, snapshot.ErrFenced):
		s.schedule.Missing()
		return Fenced
	case errors.Is(err, snapshot.ErrMissing):
		s.schedule.Missing()
		return Lost
	case s.form == asDelta && isRejection(err): // only a checkpoint shows whether the room itself is the reason
		s.retryWhole(now)
	case errors.Is(err, snapshot.ErrTooBig), errors.Is(err, snapshot.ErrBadRequest):
		s.Reject(now, err)
	default: // the writer is full or stopping
		s.schedule.Failed(now, s.interval())
	}
	return Stands
}

// isRejection reports whether the store has refused a write for its contents.
func isRejection(err error) bool {
	return errors.Is(err, snapshot.ErrGap) || errors.Is(err, snapshot.ErrTooBig) || errors.Is(err, snapshot.ErrBadRequest)
}

// settleResult ends a save of the form asResult, once the journal is stored or lags.
func (s *Saver) settleResult(now time.Time) {
	switch {
	case s.form != asResult || !s.InFlight():
	case s.owner.Closes():
		s.schedule.Answered()
	case !s.journalKeepsUp(): // the writer then finds out whether this is an outage
		s.schedule.Answered()
		s.retryWhole(now)
	case s.journal.tail.Stored() >= s.cut.Journal():
		s.confirm(now, s.schedule.Answered())
	}
}

// confirm confirms what the latest save covers, which the store has.
func (s *Saver) confirm(now time.Time, why reason) {
	if !s.changed.IsZero() {
		s.kind.metrics.age.Observe(now.Sub(s.changed).Seconds())
	}
	if why != repeat && !s.room.Dirty() {
		s.kind.checkpoints.Add(s.schedule.EncodedAt(), s.claim.Room, s.claim.Room)
	}
	s.schedule.Stored()
	s.changed = time.Time{}
	if s.room.Dirty() {
		s.changed = s.schedule.EncodedAt()
	}
	s.safeAt = s.kind.cfg.Rewrites.Uptime() + recentwrites.Window
	fault.Point("save.before-ack")
	if s.form == asBase {
		s.base.Stored(now.Sub(s.kind.origin), s.StoredBytes(), s.cut.StateVersion())
	}
	if s.form != asResult {
		s.truncateJournal(s.cut.Journal())
	}
	s.room.Saved(now, s.cut)
	fault.Point("save.acked")
	s.UpdateAcks(now)
}

// retryWhole replaces what was not stored with a checkpoint, at once.
func (s *Saver) retryWhole(now time.Time) {
	s.schedule.Missing()
	s.schedule.SetDue(now)
}

// Reject handles a checkpoint that cannot be encoded, or that the store does not accept. The room then behaves as in a
// store outage: it confirms nothing more, and members and operators are notified.
func (s *Saver) Reject(now time.Time, err error) {
	if !s.schedule.IsRejected() {
		s.kind.cfg.Rejected(s.claim.Room, err)
		s.log().Error().Err(err).Msg("checkpoint rejected: the room confirms nothing that it cannot save")
	}
	s.kind.metrics.refused.Inc()
	s.schedule.Rejected(now, s.interval())
	s.stopConfirming(err)
	s.UpdateAcks(now)
}
