package engine

import (
	"context"
	"errors"
	"time"

	"github.com/limpet-games/limpet/internal/base/sys/fault"
	"github.com/limpet-games/limpet/rooms/internal/save/batch"
	"github.com/limpet-games/limpet/rooms/internal/save/saving"
	"github.com/limpet-games/limpet/snapshot"
)

const (
	// freezeAfter is the journal lag at which the room pauses.
	freezeAfter = 250 * time.Millisecond
	// degradeAfter is the journal lag at which a degrading kind continues without its journal.
	degradeAfter = time.Second
	// Limits on unacknowledged data. Beyond them the room pauses.
	maxLagEntries = 16 << 10
	maxLagBytes   = 1 << 20
	maxGated      = 2 << 20 // bytes of output
	// A longer journal is truncated by an early checkpoint, unless the last checkpoint has more bytes.
	cutEntries = 8 << 10
	cutBytes   = 1 << 20
)

// journalState is the state of a room's journal. The loop owns it.
type journalState struct {
	tail            *batch.Tail
	seen            uint64 // last durable entry that the actor knows of
	needsCheckpoint bool   // the store accepts no entries before a checkpoint
	frozen          bool
	entries         int // recorded since the last whole checkpoint, also as deltas
	bytes           int
	wakeAt          time.Time // when to freeze, degrade or write
	writes          saving.Writes
	size            int       // of the room in the store, checkpoint and entries, once that has all entries
	overflow        *overflow // nil unless the entries must wait for a checkpoint of the room as it is now
}

func (r *room) journaled() bool { return r.journal.tail != nil }

// journalIsStored reports whether the room has a journal that the store can continue without a checkpoint.
func (r *room) journalIsStored() bool {
	return r.journaled() && r.actor.Journaled() && !r.journal.needsCheckpoint
}

// readJournalAnswers handles the store's responses to journal appends. An error ends the instance.
func (r *room) readJournalAnswers(now time.Time) error {
	j := &r.journal
	if j.tail == nil {
		return nil
	}
	if stored := j.tail.Stored(); stored > j.seen || r.actor.Waiting() > 0 {
		j.seen = stored
		r.actor.Appended(now, stored)
		fault.Point("journal.heard")
	}
	if err := j.tail.TakeErr(); err != nil {
		switch {
		case errors.Is(err, snapshot.ErrFenced):
			return r.fenced()
		case errors.Is(err, snapshot.ErrMissing):
			r.reclaim(0)
		default:
			r.log().Warn().Err(err).Msg("journal append rejected: saving a checkpoint instead")
			j.needsCheckpoint = true
		}
	}
	r.checkJournalLag(now)
	r.settleResult(now)
	return nil
}

// checkJournalLag decides whether the room pauses until the store catches up, or continues without a journal.
func (r *room) checkJournalLag(now time.Time) {
	j := &r.journal
	j.wakeAt = time.Time{}
	n, bytes, since := j.tail.Lag()
	if asked, writing := r.reminded.WritingSince(); writing && !r.reminded.write.done() && r.awaitsReminder() {
		since = earliest(since, r.began.Add(asked))
	}
	if j.overflow != nil {
		since = earliest(since, j.overflow.since)
	}
	if !r.actor.Journaled() { // nothing waits for the store
		since = time.Time{}
	}
	frozen := n > maxLagEntries || bytes > maxLagBytes || len(r.out.bytes) > maxGated
	if !since.IsZero() {
		late := now.Sub(since)
		frozen = frozen || late >= freezeAfter
		j.wakeAt = since.Add(freezeAfter)
		if r.kind.Durability.Degrades() {
			if late >= degradeAfter {
				r.degrade(now)
				frozen, j.wakeAt = false, time.Time{}
			} else if late >= freezeAfter {
				j.wakeAt = since.Add(degradeAfter)
			}
		} else if frozen {
			j.wakeAt = time.Time{} // the store's response wakes it
		}
	}
	if frozen != j.frozen {
		j.frozen = frozen
		r.metrics.froze(frozen)
		text := "room resumed"
		if frozen {
			text = "room paused: journal is lagging"
		}
		r.log().Debug().Bool("frozen", frozen).Msg(text)
	}
	r.noteJournalLag(since, now)
	r.noteSuspension(now, frozen && !since.IsZero() && now.Sub(since) >= freezeAfter)
}

// degrade makes the room continue with checkpoints only.
func (r *room) degrade(now time.Time) {
	r.log().Warn().Msg("journal writes are failing: going on with checkpoints alone")
	r.metrics.degraded.Inc()
	r.journal.tail.PauseAndDiscard()
	r.actor.Degrade(now)
	r.out.open()
	r.journal.needsCheckpoint, r.journal.overflow = false, nil
	r.save.SetDue(now)
}

// writeJournalInTurn is like writeJournal, but lets a room rest after an expensive result, and lets inputs wait that have
// changed nothing.
func (r *room) writeJournalInTurn() {
	j := &r.journal
	if j.tail == nil {
		return
	}
	began, relayed := time.Since(r.began), r.actor.Relayed()
	if next := j.writes.Next(); began < next {
		j.wakeAt = earliest(j.wakeAt, r.began.Add(next))
		return
	}
	if r.writeEntries(false) || r.actor.Relayed() > relayed {
		j.writes.Made(began, time.Since(r.began))
	}
}

// writeJournal queues all of the room's new entries for the store.
func (r *room) writeJournal() { r.writeEntries(true) }

// writeEntries queues the result of actor.Room.TakeWrite for the store, and reports whether there were entries.
func (r *room) writeEntries(all bool) bool {
	j := &r.journal
	if j.tail == nil || r.awaitsReminder() {
		return false
	}
	w, err := r.actor.TakeWrite(all)
	if err != nil { // the checkpoint fails in the same way, which is reported
		r.holdEntries(w.Cause, r.actor.Recorded())
		return false
	}
	bytes := 0
	for i, e := range w.Entries {
		if bytes += len(e); w.First+uint64(i) > r.save.cut.Journal() || r.save.form == asResult {
			j.bytes += len(e)
		}
	}
	j.entries += len(w.Entries)
	if j.size += bytes; bytes > 0 && (j.size > r.checkpointLimit() || j.overflow != nil) {
		r.holdEntries(w.Cause, w.First)
	}
	j.tail.Add(w.First, w.Entries)
	return bytes > 0
}

// releasedEntry returns the last entry that output need not wait for.
func (r *room) releasedEntry() uint64 {
	if r.journal.tail == nil {
		return 0
	}
	return r.actor.Releases(r.journal.tail.Stored())
}

// wantsCut reports whether the journal needs a checkpoint.
func (r *room) wantsCut() bool {
	j := &r.journal
	return j.tail != nil && (j.needsCheckpoint || j.entries > cutEntries || j.bytes > max(cutBytes, r.save.base.Bytes()))
}

// rejournal ends degraded mode with the next checkpoint. Later entries are sent once that is stored.
func (r *room) rejournal() {
	if !r.journaled() || r.actor.Journaled() || r.storeDown() || r.save.IsRejected() {
		return
	}
	if r.actor.Rejournal() {
		r.save.dropBase()
		r.log().Info().Msg("journal resumes with the next checkpoint")
	}
}

// journalTimeout is how long a room waits for its journal before a migration or handover.
const journalTimeout = time.Second

// awaitJournal pauses the room until all entries are durable, so that none is in flight when the claim is transferred,
// and until their Durable callbacks have run, because a checkpoint cannot contain them. An error in stays prevents the
// migration; an error in over ends the instance.
func (r *room) awaitJournal() (stays, over error) {
	if !r.journaled() {
		return nil, nil
	}
	defer r.box.wake() // other wake-ups are handled later
	late := time.NewTimer(journalTimeout)
	defer late.Stop()
	for {
		if err := r.readJournalAnswers(time.Now()); err != nil {
			return nil, err
		}
		r.writeJournal()
		switch {
		case r.failed() != nil:
			return nil, r.failed()
		case !r.journalIsStored() || !r.holdsClaim():
			return errors.New("room's journal is not in the store"), nil
		case r.journal.seen == r.actor.Recorded() && r.actor.Waiting() == 0:
			return nil, nil
		}
		select {
		case <-r.box.ready():
		case <-late.C:
			return errors.New("timed out writing the room's journal"), nil
		case <-r.ctx.Done():
			return nil, context.Cause(r.ctx)
		}
	}
}

// checkpointStored records that a checkpoint with the entries up to n is durable.
func (r *room) checkpointStored(n uint64) {
	j := &r.journal
	if !r.journaled() || !r.actor.Journaled() {
		return
	}
	j.size = int(r.calls.cost.stored.Load()) + j.bytes
	if j.overflow != nil && j.bytes > 0 && j.size > r.checkpointLimit() { // later entries do not fit either
		j.overflow.saved(n)
		j.tail.PauseAfter(n)
		return
	}
	j.needsCheckpoint, j.overflow = false, nil
	j.tail.ResumeAfter(n)
}
