package game

import (
	"slices"
	"sync"

	"github.com/limpet-games/limpet/rooms/internal/kind/gamedata"
	"github.com/limpet-games/limpet/rooms/internal/save/codec"
)

// This file has what the trials of Upgrade and Downgrade have in common.

// baseline is the encoded result of a conversion, with which those of trials are compared.
type baseline struct {
	form    codec.Form
	encoded []byte
	// unsteady returns the paths that differ even without an alteration, such as a random seed or the time of day.
	unsteady func() []string
}

// newBaseline returns a baseline. repeat converts the same state again. A result is nil if the conversion fails.
func newBaseline(form codec.Form, encoded []byte, repeat func() []byte) baseline {
	return baseline{form, encoded, sync.OnceValue(func() []string {
		if again := repeat(); again != nil {
			return form.Changes(encoded, again)
		}
		return nil
	})}
}

// differs reports whether an alteration has had an effect.
func (b baseline) differs(trial []byte) bool {
	return b.encoded == nil || trial == nil ||
		slices.ContainsFunc(b.form.Changes(b.encoded, trial), func(path string) bool { return !gamedata.Covers(b.unsteady(), path) })
}

func hasPart(parts []codec.Part, p codec.Part) bool {
	return slices.ContainsFunc(parts, func(q codec.Part) bool { return q.Path == p.Path })
}

func pathsOf(parts []codec.Part) (paths []string) {
	for _, p := range parts {
		paths = append(paths, p.Path)
	}
	return paths
}

// passing returns the parts that pass a test. It tries many at once, since most pass.
func passing(parts []codec.Part, test func([]codec.Part) bool) []codec.Part {
	switch {
	case len(parts) == 0 || test(parts):
		return parts
	case len(parts) == 1:
		return nil
	}
	half := len(parts) / 2
	return slices.Concat(passing(parts[:half], test), passing(parts[half:], test))
}
