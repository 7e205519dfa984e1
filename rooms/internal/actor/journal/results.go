package journal

import (
	"slices"
	"sort"

	"github.com/limpet-games/limpet/rooms/internal/save/result"
)

// Recorded is a result in a journal.
type Recorded struct {
	Data []byte
	End  int // the number of the journal's entries up to its last piece
}

func (s Recorded) has(f result.Flags) bool { return result.FlagsOf(s.Data)&f != 0 }

// Results returns a journal's results. It ends at an entry that this build cannot decode, which a replay reports.
func Results(journal [][]byte) (all []Recorded) {
	var data []byte
	for i, b := range journal {
		e, err := Decode(0, b)
		switch {
		case err != nil:
			return all
		case e.Kind != Result || len(e.Data) == 0:
			data = nil
		case e.Flag:
			data = append(data, e.Data...)
		default:
			all, data = append(all, Recorded{append(data, e.Data...), i + 1}), nil
		}
	}
	return all
}

// Stored is a room as the store has it.
type Stored struct {
	Body    []byte   // of its checkpoint, or nil
	Version uint32   // of that one's state
	Entries [][]byte // after it
	Base    uint64   // the number of the entry before the first

	Folded bool         // Body is made of results
	Flags  result.Flags // of the last of those
}

// Fold replaces the checkpoint and the start of the journal with the checkpoint that the journal's results lead to. It
// calls progress, which may be nil, after each of them. After an error, s is unchanged.
func (s *Stored) Fold(progress func()) error { return s.fold(Results(s.Entries), progress) }

// fold is like Fold, for the journal's first results.
func (s *Stored) fold(results []Recorded, progress func()) error {
	if len(results) == 0 {
		return nil
	}
	for i, r := range slices.Backward(results) {
		if r.has(result.Whole) {
			results = results[i:]
			break
		}
	}
	chain, err := result.NewChain(s.Body, s.Version)
	for i := 0; err == nil && i < len(results); i++ {
		err = chain.Apply(results[i].Data)
		if progress != nil {
			progress()
		}
	}
	if err != nil {
		return err
	}
	body, err := chain.Body()
	if err != nil {
		return err
	}
	n := results[len(results)-1].End
	*s = Stored{Body: body, Version: chain.Version, Entries: s.Entries[n:], Base: s.Base + uint64(n), Folded: true, Flags: chain.Flags}
	return nil
}

// Fold applies a journal's results to the body of its checkpoint, which may be nil, without the game's code. It returns
// the new body, its state version, and the entries that follow it. Those have no result, and need a replay. If the
// results do not fit the checkpoint, that is true of all entries.
//
// Results apply only to the exact bytes of their checkpoint, so call Fold or Amend to change that.
func Fold(body []byte, version uint32, journal [][]byte) ([]byte, uint32, [][]byte) {
	c := Stored{Body: body, Version: version, Entries: journal}
	_ = c.Fold(nil) // the room reports the error when it starts
	return c.Body, c.Version, c.Entries
}

// Amend changes a stored room whose journal must stay. It applies edit to the body of its checkpoint, which may be nil,
// and to its last result.
func Amend(body []byte, journal [][]byte, edit func(body []byte) ([]byte, error)) (_ []byte, _ [][]byte, err error) {
	c, results := Stored{Body: body, Entries: journal}, Results(journal)
	if body != nil {
		body, err = edit(body)
	}
	if err != nil || len(results) == 0 || c.fold(results, nil) != nil {
		return body, journal, err
	}
	last := results[len(results)-1]
	edited, err := edit(c.Body)
	if err != nil {
		return nil, nil, err
	}
	whole, err := result.Of(edited, c.Version, result.FlagsOf(last.Data))
	if err != nil {
		return nil, nil, err
	}
	e, err := Decode(0, journal[last.End-1])
	amended := slices.Clone(journal[:last.End])
	for e.Data, e.Flag = range Pieces(whole) {
		amended = append(amended, e.Append(nil))
	}
	return body, append(amended, c.Entries...), err
}

// ApplyDeltas applies the deltas at the start of a journal, which follows entry number base, to the body of its checkpoint.
// It returns the new body and the number of the last entry that this covers. If a delta does not fit, it returns an error
// and the number of the last entry before that delta.
func ApplyDeltas(body []byte, base uint64, journal [][]byte) (_ []byte, covered uint64, _ error) {
	if !startsWithDelta(journal) {
		return body, base, nil
	}
	deltas := Results(journal)
	n := 0
	for n < len(deltas) && deltas[n].has(result.Delta) {
		n++
	}
	apply := func(n int) (Stored, error) {
		c := Stored{Body: body, Entries: journal, Base: base}
		err := c.fold(deltas[:n], nil)
		return c, err
	}
	c, err := apply(n)
	if err == nil {
		return c.Body, c.Base, nil
	}
	// Only the end of a chain is checked against its checksum, so the first bad delta takes a search.
	good := sort.Search(n, func(i int) bool {
		_, err := apply(i + 1)
		return err != nil
	})
	if good == 0 {
		return nil, base, err
	}
	return nil, base + uint64(deltas[good-1].End), err
}

func startsWithDelta(journal [][]byte) bool {
	if len(journal) == 0 {
		return false
	}
	e, err := Decode(0, journal[0])
	return err == nil && e.Kind == Result && len(e.Data) > 0 && result.FlagsOf(e.Data)&result.Delta != 0
}
