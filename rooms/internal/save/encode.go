package save

import (
	"time"

	"github.com/limpet-games/limpet/internal/base/sys/timer"
	"github.com/limpet-games/limpet/rooms/internal/actor/record"
	"github.com/limpet-games/limpet/rooms/internal/save/batch"
	"github.com/limpet-games/limpet/snapshot"
)

// form is the form in which a save reaches the store. A scheduled save stores only the room's changes, in its journal, for
// as long as its base takes them. Such a save confirms everything that a checkpoint would.
type form uint8

const (
	asCheckpoint form = iota // whole
	asBase                   // whole, and changes may follow it once it is stored
	asDelta                  // as entries that the writer appends
	asResult                 // as the entries that a journaled room writes anyway
)

// encode encodes only the room's changes if the store can build on what it has, and otherwise the whole room.
func (s *Saver) encode(now time.Time, why reason, sub *submission) error {
	switch {
	case !s.mayBuildOnBase(now):
	case s.room.Encoder().HasDeltas():
		if fits, err := s.encodeDelta(now, sub); fits || err != nil {
			return err
		}
	case s.journalKeepsUp() && s.room.Encoder().RecordsResults() && (why == periodic || why == repeat):
		return s.encodeResult(now, why)
	}
	return s.encodeWhole(now, sub)
}

// encodeWhole puts a checkpoint into sub.
func (s *Saver) encodeWhole(now time.Time, sub *submission) error {
	_, err := s.room.Encoder().EncodeFor(func(body []byte, cut record.Mark) (err error) {
		if !s.HasJournal() && s.base.TryDeltas(len(body)) {
			if cut, err = s.room.Encoder().StartDeltas(body, cut); err != nil {
				return err
			}
		}
		sub.rest = s.takeWhole(now, *s.claim, body, cut)
		s.form = asBase
		sub.sealsAside = len(body) >= SealAside && len(*sub.rest.state) <= snapshot.MaxState
		if sub.sealsAside {
			return nil
		}
		return s.sealSmall(sub)
	})
	return err
}

// takeWhole makes an encoded room the latest save, which replaces the journal.
func (s *Saver) takeWhole(now time.Time, c snapshot.Claim, body []byte, cut record.Mark) unsealed {
	s.noteEncoded(now, asCheckpoint, len(body), cut)
	s.journal.entries, s.journal.bytes = 0, 0
	return s.newCheckpoint(now, c, body, cut)
}

// encodeDelta puts a delta into sub, unless it is too large.
func (s *Saver) encodeDelta(now time.Time, sub *submission) (fits bool, err error) {
	d, err := s.room.Encoder().EncodeDelta(s.savedAt(now), s.base.MaxDelta(s.journal.bytes, s.limit()))
	if err != nil {
		return false, err
	}
	if len(d.Entries) == 0 {
		s.base.Wasted()
		return false, nil
	}
	s.base.Saved()
	s.seq++
	sub.data = batch.AppendDelta(sub.data, d.Entries)
	sub.req = snapshot.SaveRequest{Claim: *s.claim, Seq: s.seq, Data: sub.data, Journal: d.Mark.Journal()}
	s.journal.entries += len(d.Entries)
	s.journal.bytes += len(sub.data)
	// Operators are warned of a room that grows, so assume that it compresses as before.
	s.stored.Store(int32(int64(s.stored.Load()) * int64(d.RoomBytes) / int64(s.Bytes())))
	s.noteEncoded(now, asDelta, d.RoomBytes, d.Mark)
	return true, nil
}

// encodeResult brings a room's journal up to date, which usually adds nothing. A repeat always adds an entry, which a store
// that has lost earlier ones rejects.
func (s *Saver) encodeResult(now time.Time, why reason) error {
	cut, err := s.room.Encoder().EncodeResult(why == repeat)
	if err != nil {
		return err
	}
	s.seq++
	s.noteEncoded(now, asResult, s.Bytes(), cut)
	return nil
}

// noteEncoded records that the next result from the store is for this encoding of a room of the given size.
func (s *Saver) noteEncoded(now time.Time, f form, size int, cut record.Mark) {
	s.cut, s.form = cut, f
	s.schedule.Encoded(now, size, s.nextInterval())
}

// savedAt returns the time that is stored with a save.
func (s *Saver) savedAt(now time.Time) time.Time {
	return timer.Later(s.kind.cfg.Clock(now), s.room.Clock(now))
}

// mayBuildOnBase reports whether the store has all earlier saves, and has room for more changes after them.
func (s *Saver) mayBuildOnBase(now time.Time) bool {
	_, _, ended := s.room.Ended()
	if ended || s.base.Bytes() == 0 || !s.schedule.Settled() {
		return false
	}
	takes := s.base.Takes(now.Sub(s.kind.origin), s.kind.cfg.StateVersion(s.kind.rooms), s.journal.bytes, s.limit())
	return takes && s.journal.entries <= cutEntries
}

// baseExpires returns when the changes that follow the room's checkpoint must become a new one, or zero if there are none.
func (s *Saver) baseExpires() time.Time {
	hasChanges := s.base.Bytes() > 0 && (s.form == asDelta || s.form == asResult || s.journal.bytes > 0)
	_, _, ended := s.room.Ended()
	if !hasChanges || ended || !s.owner.HoldsClaim() { // such a room may not reach expireBase, and would be woken without pause
		return time.Time{}
	}
	return s.kind.origin.Add(s.base.Expires())
}

// expireBase requests that checkpoint if it is due, even if the room has been idle since.
func (s *Saver) expireBase(now time.Time) {
	if at := s.baseExpires(); !at.IsZero() && !now.Before(at) {
		s.dropBase()
		s.room.Commit().Changed()
	}
}

// dropBase makes the next save whole, even if a checkpoint is in flight.
func (s *Saver) dropBase() {
	s.base.Drop()
	if s.form == asBase {
		s.form = asCheckpoint
	}
}
