package journal

import (
	"encoding/binary"
	"math"
	"slices"

	"github.com/limpet-games/limpet/wire"
)

// DecodeAll decodes a journal that follows entry base.
func DecodeAll(journal [][]byte, base uint64) (entries []Entry, err error) {
	entries = make([]Entry, len(journal))
	for i, b := range journal {
		if entries[i], err = Decode(base+uint64(i)+1, b); err != nil {
			return nil, err
		}
	}
	return entries, nil
}

// Has reports whether a journal has an entry of the given kind, or one that looks like it and is damaged.
func Has(journal [][]byte, kind Kind) bool {
	return slices.ContainsFunc(journal, func(b []byte) bool {
		e, _ := Decode(0, b)
		return e.Kind == kind
	})
}

// WriterOf looks at entries up to the start of the next instance. It returns the build that they name, or "", and reports
// whether they are of release 0.10.0 or later. Such a release keeps failed calls.
//
// Releases from 0.10.0 to 0.14.0 have recorded the effects of each event. An instance's first record begins with its build, as a str8.
func WriterOf(entries []Entry) (build string, keepsFailed bool) {
	for i := range entries {
		switch e := &entries[i]; {
		case e.StartsInstance():
			return "", false
		case e.Kind == Result:
			return "", true
		case e.Kind == Effects:
			record := wire.NewReader(e.Data)
			return record.Str8("build", math.MaxUint8), true
		}
	}
	return "", false
}

// Settle returns the entries with which a copy returns. The replay may need the pending messages, so it drops
// them at its end.
func Settle(entries [][]byte, from wire.Incarnation) ([][]byte, error) {
	last, err := Decode(0, entries[len(entries)-1])
	if err != nil {
		return nil, err
	}
	e := Entry{Kind: Copied, Now: last.Now, Tick: last.Tick, Seq: last.Seq, Data: binary.BigEndian.AppendUint64(nil, uint64(from))}
	return append(slices.Clip(entries), e.Append(nil)), nil
}
