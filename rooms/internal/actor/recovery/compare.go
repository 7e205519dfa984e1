package recovery

import (
	"bytes"
	"maps"
	"slices"

	"github.com/limpet-games/limpet/rooms/internal/actor/checkpoint"
	"github.com/limpet-games/limpet/rooms/internal/actor/game"
	"github.com/limpet-games/limpet/rooms/internal/actor/journal"
	"github.com/limpet-games/limpet/rooms/internal/save/result"
	"github.com/limpet-games/limpet/wire"
)

// maxCheckedState is the size of the largest state that a replay compares after each write.
const maxCheckedState = 8 << 10

// Decided is what a handler decides, besides its state.
type Decided struct {
	checkpoint.Body // only Timers, Labels, Locked, Private and Seating
	Members         int
	Receipt         func(wire.Instance) *checkpoint.Receipt
}

// Check compares a replay with the results in its journal.
type Check struct {
	part  *Part
	game  *game.Game
	lost  *game.Losses
	from  journal.Stored
	chain *result.Chain
	ahead []journal.Recorded
}

// NewCheck returns the check for the replay of from. lost, which may be nil, receives what g has no place for.
func (p *Part) NewCheck(from journal.Stored, g *game.Game, lost *game.Losses) (k *Check, err error) {
	k = &Check{part: p, game: g, lost: lost, from: from, ahead: journal.Results(from.Entries)}
	if len(k.ahead) > 0 {
		k.chain, err = result.NewChain(from.Body, from.Version)
	}
	return k, err
}

// At returns what the room has that differs from the result that ends with an entry, if there is one. Of a large state, only
// the last result is compared.
func (k *Check) At(entry uint64, room func() *Decided) (differs string) {
	if len(k.ahead) == 0 || k.from.Base+uint64(k.ahead[0].End) != entry {
		return ""
	}
	err := k.chain.Apply(k.ahead[0].Data)
	k.ahead = k.ahead[1:]
	costly := len(k.ahead) > 0 && k.chain.StateBytes() > maxCheckedState
	if err == nil && !costly && k.part.diverged == "" {
		differs, err = k.compare(room)
	}
	if err != nil {
		return "a state that cannot be compared: " + err.Error()
	}
	return differs
}

func (k *Check) compare(room func() *Decided) (differs string, err error) {
	body, err := k.chain.Body()
	if err != nil {
		return "", err
	}
	was, err := checkpoint.Decode(body)
	if err != nil {
		return "", err
	}
	e := k.part.env
	state, version, missed := game.StateIn(was, e.Kind.StateVersion, k.chain.Version)
	k.lost.Add(e.Kind, missed...)
	same, err := k.game.Equals(state, version, k.lost)
	is := room()
	random, _ := e.Source.MarshalBinary() // never fails
	otherResponse := func(was checkpoint.Receipt) bool {
		var id wire.Instance
		copy(id[:], was.ID)
		is := is.Receipt(id)
		return is == nil || is.Refused != was.Refused || !bytes.Equal(is.Answer, was.Answer)
	}
	knowsAccess := k.from.Body != nil // no entry says whom a new room is for
	switch {
	case !same:
		return "another state", err
	case len(was.Members) != is.Members:
		return "other members", nil
	case !bytes.Equal(was.Rand, random):
		return "other random numbers", nil
	case !slices.Equal(was.Timers, is.Timers):
		return "other timers", nil
	case !maps.Equal(was.Labels, is.Labels), was.Locked != is.Locked, knowsAccess && was.Private != is.Private, was.Seating.Max != is.Seating.Max:
		return "another listing", nil
	case slices.ContainsFunc(was.Commands, otherResponse):
		return "other responses to commands", nil
	}
	return "", nil
}
