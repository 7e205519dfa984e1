package save

import (
	"errors"
	"sync/atomic"
	"time"

	"github.com/limpet-games/limpet/internal/base/sys/fault"
	"github.com/limpet-games/limpet/internal/base/sys/timer"
	"github.com/limpet-games/limpet/rooms/internal/save/batch"
	"github.com/limpet-games/limpet/snapshot"
)

// A longer journal is truncated by an early checkpoint, unless the last checkpoint has more bytes.
const (
	cutEntries = 8 << 10
	cutBytes   = 1 << 20
)

// journal is the state of what follows a room's checkpoint in the store.
type journal struct {
	entries int // recorded since the last whole checkpoint, also as deltas
	bytes   int

	// The other fields are for journaled kinds.
	tail   *batch.Tail // constant; nil for other kinds
	seen   uint64      // last durable entry that the room knows of
	size   int         // of the room in the store, checkpoint and entries, once that has all entries
	writes writes
	wakeAt time.Time // when to pause, degrade or write

	overflow        *overflow     // nil unless the entries must wait for a checkpoint of the room as it is now
	needsCheckpoint bool          // the store accepts no entries before a checkpoint; always set with an overflow
	flow            atomic.Uint32 // a flow; also read by other goroutines
}

// HasJournal reports whether the room's kind is journaled. Any goroutine may call it.
func (s *Saver) HasJournal() bool { return s.journal.tail != nil }

// Journaling reports whether the room has a journal, and has not degraded to checkpoints alone. Then none of its output
// goes beyond what the store has.
func (s *Saver) Journaling() bool { return s.HasJournal() && s.room.Commit().Journaling() }

// JournalIsStored reports whether the room has a journal that the store can continue without a checkpoint.
func (s *Saver) JournalIsStored() bool { return s.Journaling() && !s.journal.needsCheckpoint }

func (s *Saver) journalKeepsUp() bool { return s.JournalIsStored() && !s.Paused() }

// Released returns the last journal entry that output need not wait for.
func (s *Saver) Released() uint64 {
	if !s.HasJournal() {
		return 0
	}
	return s.room.Encoder().Releases(s.journal.tail.Stored())
}

// Unacknowledged returns the number of journal entries that wait for the store. Any goroutine may call it.
func (s *Saver) Unacknowledged() (entries int) {
	if s.HasJournal() {
		entries, _, _ = s.journal.tail.Lag()
	}
	return entries
}

// JournalIsDrained reports whether the room knows that all its entries are durable, and has run their Durable callbacks.
func (s *Saver) JournalIsDrained() bool {
	return s.journal.seen == s.room.Commit().LastEntry() && s.room.Waiting() == 0
}

// ReadJournal handles the store's responses to the journal's writes, and decides whether the room pauses. It also returns
// since when the store has owed the room a response, or zero.
func (s *Saver) ReadJournal(now time.Time, out Output) (v Verdict, owedSince time.Time) {
	j := &s.journal
	if j.tail == nil {
		return Stands, time.Time{}
	}
	if stored := j.tail.Stored(); stored > j.seen || s.room.Waiting() > 0 {
		j.seen = stored
		s.room.Appended(now, stored)
		fault.Point("journal.heard")
	}
	switch err := j.tail.TakeErr(); {
	case err == nil:
	case errors.Is(err, snapshot.ErrFenced):
		return Fenced, time.Time{}
	case errors.Is(err, snapshot.ErrMissing):
		v = Lost
	default:
		s.log().Warn().Err(err).Msg("journal append rejected: saving a checkpoint instead")
		j.needsCheckpoint = true
	}
	owedSince = s.checkLag(now, out)
	s.settleResult(now)
	return v, owedSince
}

// WriteJournal is like FlushJournal, but lets a room rest after an expensive result, and lets inputs wait that have
// changed nothing.
func (s *Saver) WriteJournal() {
	j := &s.journal
	if j.tail == nil {
		return
	}
	origin := s.kind.origin
	began, relayed := time.Since(origin), s.room.Encoder().Relayed()
	if next := j.writes.Next(); began < next {
		j.wakeAt = timer.Earliest(j.wakeAt, origin.Add(next))
		return
	}
	if s.writeEntries(false) || s.room.Encoder().Relayed() > relayed {
		j.writes.Made(began, time.Since(origin))
	}
}

// FlushJournal queues all of the room's new entries for the store. It runs the room's code, which may fail.
func (s *Saver) FlushJournal() { s.writeEntries(true) }

// writeEntries queues the result of record.Encoder.TakeWrite for the store, and reports whether there were entries.
func (s *Saver) writeEntries(all bool) bool {
	j := &s.journal
	if j.tail == nil || s.owner.AwaitsReminder() {
		return false
	}
	w, err := s.room.Encoder().TakeWrite(all)
	if err != nil { // the checkpoint fails in the same way, which is reported
		j.hold(w.Cause, s.room.Commit().LastEntry())
		return false
	}
	bytes := 0
	for i, e := range w.Entries {
		bytes += len(e)
		if w.First+uint64(i) > s.cut.Journal() || s.form == asResult {
			j.bytes += len(e)
		}
	}
	j.entries += len(w.Entries)
	j.size += bytes
	if bytes > 0 && (j.size > s.limit() || j.overflow != nil) {
		j.hold(w.Cause, w.First)
	}
	j.tail.Add(w.First, w.Entries)
	return bytes > 0
}

// truncateJournal records that a checkpoint with the entries up to n is durable.
func (s *Saver) truncateJournal(n uint64) {
	if !s.Journaling() {
		return
	}
	j := &s.journal
	j.size = s.StoredBytes() + j.bytes
	if j.overflow != nil && j.bytes > 0 && j.size > s.limit() { // later entries do not fit either
		j.overflow.saved(n)
		j.tail.PauseAfter(n)
		return
	}
	j.needsCheckpoint, j.overflow = false, nil
	j.tail.ResumeAfter(n)
}

// PauseJournal keeps further entries from the store, while the claim is being replaced.
func (s *Saver) PauseJournal() {
	if s.HasJournal() {
		s.journal.tail.Pause()
	}
}

// ResumeJournal undoes PauseJournal, if the old claim stays.
func (s *Saver) ResumeJournal() {
	if s.JournalIsStored() {
		s.journal.tail.Resume()
	}
}

// CloseJournal drops the entries that the store has not acknowledged, when the instance ends. Call it once.
func (s *Saver) CloseJournal() {
	if s.HasJournal() {
		s.journal.tail.Close()
	}
	if s.Paused() {
		s.kind.metrics.paused.Dec()
	}
}
