package actor

import (
	"cmp"
	"encoding/binary"
	"fmt"

	"github.com/limpet-games/limpet/wire"
)

// replayer passes a journal's events to the handler again. It serves limpet replay, and the entries that have no result.
//
// A deterministic handler issues the same messages and tasks as before, with the same numbers and keys, so none takes
// effect twice.
type replayer struct{ r *Room }

func (p replayer) run() error {
	r, s := p.r, p.r.journaled
	entries, err := decodeJournal(r.from.Journal, r.from.JournalBase)
	if err != nil {
		return err
	}
	results, err := newResultCheck(r.from)
	if err != nil {
		return err
	}
	for range entries {
		r.commit.Append()
	}
	p.beginInstance(s.writer, entries)
	var event Entry // the last one
	for i := range entries {
		e := &entries[i]
		r.from.progress()
		if e.Kind == EntryCopied && len(e.Data) == 8 {
			p.endCopy(wire.Incarnation(binary.BigEndian.Uint64(e.Data)))
			continue
		}
		r.runTo(e.Tick)
		if e.startsInstance() {
			p.beginInstance("", entries[i+1:])
		}
		if r.failure == nil {
			err = r.replayEntry(e)
		}
		if err = cmp.Or(err, r.failure); err != nil {
			return fmt.Errorf("replay %s: %w", e, err)
		}
		if e.Kind != EntryResult && e.Kind != entryEffects && e.Kind != EntryReserve {
			event = *e
		} else if e.Tick > event.Tick {
			event = Entry{Kind: EntryTick, Tick: e.Tick - 1}
		}
		if differs := results.at(r, e.Number); differs != "" {
			s.diverge(false, "at or before %s: this build reaches %s", event, differs)
		}
	}
	s.skipsFailed = false
	if !r.from.Offline {
		r.outages().runReserved()
	}
	return nil
}

// decodeJournal decodes a journal that follows entry base.
func decodeJournal(journal [][]byte, base uint64) (entries []Entry, err error) {
	entries = make([]Entry, len(journal))
	for i, b := range journal {
		if entries[i], err = DecodeEntry(base+uint64(i)+1, b); err != nil {
			return nil, err
		}
	}
	return entries, nil
}

// beginInstance notes who has written the next entries. writer is that build, if a checkpoint names it.
func (p replayer) beginInstance(writer string, entries []Entry) {
	s := p.r.journaled
	named, keepsFailed := writerOf(entries)
	s.writer = cmp.Or(writer, named)
	inTest := s.build == "" && !p.r.from.Offline // its journal has no results either
	s.skipsFailed = s.writer == "" && !keepsFailed && !inTest
}

// endCopy ends the entries of an original. Its room, of incarnation from, has run on: it has delivered the messages, and
// has run the tasks under their keys.
func (p replayer) endCopy(from wire.Incarnation) {
	r := p.r
	if !r.from.Offline {
		r.runTo(r.journal.reserved)
	}
	if r.mail != nil {
		r.mail.box.DropSent()
	}
	if r.tasks != nil {
		r.tasks.KeepKeys(from)
	}
}

// diverge records a difference. rewinds is set if members may have seen something else.
func (s *journalState) diverge(rewinds bool, format string, args ...any) {
	if s.rewinds = s.rewinds || rewinds; s.diverged == "" {
		s.diverged = fmt.Sprintf(format, args...)
	}
}
