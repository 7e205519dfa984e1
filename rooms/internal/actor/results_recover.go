package actor

import (
	"slices"

	"github.com/limpet-games/limpet/rooms/internal/save/result"
)

// recorded is a result in a journal.
type recorded struct {
	data []byte
	end  int // the number of the journal's entries up to its last piece
}

func (s recorded) has(f result.Flags) bool { return result.FlagsOf(s.data)&f != 0 }

// resultsIn returns a journal's results. It ends at an entry that this build cannot decode, which a replay reports.
func resultsIn(journal [][]byte) (all []recorded) {
	var data []byte
	for i, b := range journal {
		e, err := DecodeEntry(0, b)
		switch {
		case err != nil:
			return all
		case e.Kind != EntryResult || len(e.Data) == 0:
			data = nil
		case e.Flag:
			data = append(data, e.Data...)
		default:
			all, data = append(all, recorded{append(data, e.Data...), i + 1}), nil
		}
	}
	return all
}

// fold replaces the checkpoint and the start of the journal with the checkpoint that the journal's first results lead to.
// After an error, c is unchanged.
func (c *Config) fold(results []recorded) error {
	if len(results) == 0 {
		return nil
	}
	for i, s := range slices.Backward(results) {
		if s.has(result.Whole) {
			results = results[i:]
			break
		}
	}
	chain, err := result.NewChain(c.Saved, c.StateVersion)
	for i := 0; err == nil && i < len(results); i++ {
		err = chain.Apply(results[i].data)
		c.progress()
	}
	if err != nil {
		return err
	}
	body, err := chain.Body()
	if err != nil {
		return err
	}
	n := results[len(results)-1].end
	c.Saved, c.StateVersion, c.Journal, c.JournalBase = body, chain.Version, c.Journal[n:], c.JournalBase+uint64(n)
	c.folded, c.closing, c.callbacks = true, chain.Flags&result.Closing != 0, chain.Flags&result.Callbacks != 0
	return nil
}

func (c *Config) progress() {
	if c.Progress != nil {
		c.Progress()
	}
}

// Fold applies a journal's results to the body of its checkpoint, which may be nil, without the game's code. It returns
// the new body, its state version, and the entries that follow it. Those have no result, and need a replay. If the
// results do not fit the checkpoint, that is true of all entries.
//
// Results apply only to the exact bytes of their checkpoint, so call Fold or Amend to change that.
func Fold(body []byte, version uint32, journal [][]byte) ([]byte, uint32, [][]byte) {
	c := Config{Saved: body, StateVersion: version, Journal: journal}
	_ = c.fold(resultsIn(journal)) // the room reports the error when it starts
	return c.Saved, c.StateVersion, c.Journal
}

// Amend changes a stored room whose journal must stay. It applies edit to the body of its checkpoint, which may be nil,
// and to its last result.
func Amend(body []byte, journal [][]byte, edit func(body []byte) ([]byte, error)) (_ []byte, _ [][]byte, err error) {
	c, results := Config{Saved: body, Journal: journal}, resultsIn(journal)
	if body != nil {
		body, err = edit(body)
	}
	if err != nil || len(results) == 0 || c.fold(results) != nil {
		return body, journal, err
	}
	last := results[len(results)-1]
	edited, err := edit(c.Saved)
	if err != nil {
		return nil, nil, err
	}
	whole, err := result.Of(edited, c.StateVersion, result.FlagsOf(last.data))
	if err != nil {
		return nil, nil, err
	}
	e, err := DecodeEntry(0, journal[last.end-1])
	amended := slices.Clone(journal[:last.end])
	for e.Data, e.Flag = range pieces(whole) {
		amended = append(amended, e.append(nil))
	}
	return body, append(amended, c.Journal...), err
}

// recovery is how a room starts from its journal.
type recovery struct {
	folded    bool  // Saved is made of results
	closing   bool  // see result.Closing
	unfit     error // why the results cannot be used
	callbacks bool  // see result.Callbacks
}

// planRecovery applies the journal's results, unless the caller wants to see its events.
func (c *Config) planRecovery() {
	if showsEvents := c.Offline && c.Trace != nil; !showsEvents {
		c.unfit = c.fold(resultsIn(c.Journal))
	}
}

// resumeRecording continues the results of a room that was just loaded.
func (r *Room) resumeRecording() error {
	c := r.from
	if c.closing {
		r.ending = ending{on: true, saved: r.commit.Unjournaled()}
	}
	if c.unfit != nil {
		r.journaled.diverge(false, "from its start: the recorded results are unusable: %v", c.unfit)
	}
	if c.callbacks {
		r.log.Warn("pending Durable callbacks dropped: the room's previous host has crashed before it called them")
	}
	maybeUnsaved := r.origin == moved // a build without a journal has handed it over
	return r.openResults(c.unfit == nil && !maybeUnsaved)
}

// needsReplay reports whether the handler must handle recorded events or ticks again, because they have no result.
func (r *Room) needsReplay() bool {
	return len(r.from.Journal) > 0 || r.journal.reserved > r.ticks.run
}
