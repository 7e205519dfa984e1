package actor

import (
	"cmp"
	"encoding/binary"
	"fmt"

	"github.com/limpet-games/limpet/rooms/internal/effect"
	"github.com/limpet-games/limpet/wire"
)

// step is an entry of a journal, or a tick that has a record.
type step struct {
	Entry                   // of kind EntryEffects for a tick
	record *effect.Record   // nil if it has none
	writer string           // the build that has written it; "" if that writes no records
	copied wire.Incarnation // if it is the last of an original, the incarnation that it was copied from
}

// planReplay decodes a journal that follows entry base, and gives each event its record. writer is the
// build of the checkpoint.
func planReplay(journal [][]byte, base uint64, writer string) (steps []step, err error) {
	var pieces []byte
	for i, b := range journal {
		e, err := DecodeEntry(base+uint64(i)+1, b)
		if err != nil {
			return nil, err
		}
		if e.Kind == EntryCopied && len(e.Data) == 8 {
			if len(steps) == 0 {
				steps = append(steps, step{Entry: Entry{Kind: EntryEffects, Tick: e.Tick}, writer: writer})
			}
			last := &steps[len(steps)-1]
			last.copied = cmp.Or(last.copied, wire.Incarnation(binary.BigEndian.Uint64(e.Data)))
			continue
		}
		if e.Kind != EntryEffects {
			if pieces = nil; e.startsInstance() {
				writer = ""
			}
			steps = append(steps, step{Entry: e, writer: writer})
			continue
		}
		if pieces = append(pieces, e.Data...); e.Flag {
			continue
		}
		record, err := effect.Decode(pieces)
		if err != nil {
			return nil, fmt.Errorf("decode journal entry %d: %w", e.Number, err)
		}
		pieces, writer = nil, cmp.Or(record.Build, writer)
		at := len(steps) - 1
		for at >= 0 && steps[at].Kind == EntryDrop && steps[at].Flag { // it may have been written during the event
			at--
		}
		if at < 0 || steps[at].record != nil || steps[at].Tick != e.Tick {
			steps, at = append(steps, step{Entry: e}), len(steps)
		}
		steps[at].record, steps[at].writer = record, writer
	}
	return steps, nil
}

// replayer replays a room's journal.
type replayer struct{ r *Room }

func (p replayer) run() error {
	r, s := p.r, p.r.effects
	steps, err := planReplay(r.from.Journal, r.from.JournalBase, s.writer)
	if err != nil {
		return err
	}
	for range r.from.Journal {
		r.commit.Append()
	}
	s.replay = effect.NewReplay(func(e *effect.Effect) {
		if err := (effectPart{r}).carryOut(e); err != nil {
			s.diverge(false, "%s cannot be issued: %v", e, err)
		}
	})
	defer func() { s.replay, s.closed = nil, false }()
	results, err := newResultCheck(r.from)
	if err != nil {
		return err
	}
	s.state.begin(r)
	var event Entry // the last one
	for i := range steps {
		r.from.progress()
		// A record follows its event at once. So if the same instance has written anything else, it has none.
		followed := i+1 < len(steps) && !steps[i+1].startsInstance()
		// Otherwise the store may lack the record, whose effects have then not left the room. The same build issues them
		// again. For another build they are additional ones.
		followed = followed || steps[i].writer != s.build && (s.build != "" || r.from.Offline)
		if err := p.step(&steps[i], followed); err != nil {
			return fmt.Errorf("replay %s: %w", steps[i].Entry, err)
		}
		if k := steps[i].Kind; k != EntryResult && k != EntryEffects && k != EntryReserve {
			event = steps[i].Entry
		} else if steps[i].Tick > event.Tick {
			event = Entry{Kind: EntryTick, Tick: steps[i].Tick - 1}
		}
		differs, isResult := results.at(r, steps[i].Number)
		if differs != "" {
			s.diverge(false, "at or before %s: this build reaches %s", event, differs)
		}
		if i+1 == len(steps) && !isResult {
			s.state.end(r)
		}
		if from := steps[i].copied; from != 0 {
			p.endCopy(from)
		}
	}
	s.closed, s.unrecorded = false, false
	s.replay.Finish()
	if !r.from.Offline {
		r.outages().runReserved()
	}
	return nil
}

// step replays the ticks before st, and st itself.
func (p replayer) step(st *step, followed bool) (err error) {
	r, s := p.r, p.r.effects
	isTick := st.Kind == EntryEffects
	records := s.build != "" || r.from.Offline // tests write none
	s.unrecorded = records && s.writer == "" && !st.startsInstance()
	s.closed = s.writer != "" && !st.startsInstance() // the ticks before a new instance were only reserved
	for r.game.ticker != nil && r.runs() && r.ticks.run+uint64(flag(isTick)) < st.Tick {
		tick := Entry{Kind: EntryTick, Tick: r.ticks.run}
		s.replay.Begin(nil)
		r.runTick()
		r.from.progress()
		p.end(&tick, nil)
	}
	if r.failure != nil {
		return r.failure
	}
	s.unrecorded = records && st.writer == ""
	s.writer, s.closed = st.writer, st.record != nil || st.writer != "" && followed
	if st.record != nil {
		s.replay.Begin(st.record.Effects)
	} else {
		s.replay.Begin(nil)
	}
	e := st.Entry
	if isTick {
		e = Entry{Kind: EntryTick, Tick: max(st.Tick, 1) - 1}
		r.runTo(st.Tick)
	} else {
		err = r.replayEntry(&e)
	}
	if err == nil && r.failure == nil {
		p.end(&e, st.record)
	}
	return cmp.Or(err, r.failure)
}

// end compares an event with its record, which may be nil.
func (p replayer) end(e *Entry, record *effect.Record) {
	r, s := p.r, p.r.effects
	if differs := s.replay.End(); differs != "" {
		s.diverge(false, "at %s: this build %s", *e, differs)
	}
	if record == nil {
		return
	}
	if r.mail != nil {
		r.mail.box.SkipTo(record.LastNumber)
	}
	if record.Build == "" && record.Checksum != s.Checksum {
		s.diverge(true, "at or before %s: this build sends other messages or responses", *e)
	}
	if s.Checksum = record.Checksum; s.diverged == "" && s.state.differs(r, record.State) {
		s.diverge(false, "at or before %s: this build reaches another state", *e)
	}
}

// endCopy ends the entries of an original. Its room, of incarnation from, has run on: it has delivered the messages, and
// has run the tasks under their keys.
func (p replayer) endCopy(from wire.Incarnation) {
	r := p.r
	if r.effects.closed = false; !r.from.Offline {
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
func (s *effects) diverge(rewinds bool, format string, args ...any) {
	if s.rewinds = s.rewinds || rewinds; s.diverged == "" {
		s.diverged = fmt.Sprintf(format, args...)
	}
}
